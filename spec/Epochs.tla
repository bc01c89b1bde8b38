------------------------------- MODULE Epochs -------------------------------
(***************************************************************************)
(* A recovery keeps what its node had.  Each epoch is a run of its own, so *)
(* the state here is the last one of the former epoch, and `new` is what   *)
(* the recovery has made of it:                                            *)
(*                                                                         *)
(*   last, term            the index and the term of its last former entry *)
(*   table, held, offers   its VMs, leases and offers                      *)
(*   isWhole               its records have all fields                     *)
(*                                                                         *)
(* A power cut may have taken the last lines of the node.  Its disk then   *)
(* has other entries than the lines say, but never fewer committed ones.   *)
(***************************************************************************)
EXTENDS Members

(* The last committed entry that i is known to have on its disk.           *)
DurablyCommitted(i) ==
    LET l         == durable[i].log
        Shared(n) == LET k == Min(n, Len(l)) IN IF AgreeAt(l, committedLog, k) THEN {k} ELSE {}
    IN  MaxOf({0} \cup Shared(commitIndex[i]) \cup Shared(Len(committedLog)))

KeepsDurableEntries(i, new) ==
    /\ new.last >= DurablyCommitted(i)
    /\ new.last = DurablyCommitted(i) => HasTerm(committedLog, new.last, new.term)

(* The lines show what each entry up to n has done.                        *)
HasOutcomes(n) ==
    /\ n >= DroppedUpTo
    /\ \A k \in (DroppedUpTo + 1)..n :
          committedLog[k].kind # "assumed" /\ (committedLog[k].kind = "vm" => Has(outcomes, k))

(* The commands that may end a record, or give it another name.            *)
EndingOps == {"vm-delete", "vm-report", "vm-reassign", "vm-rename"}

IsSameVm(a, b, isWhole) ==
    IF isWhole THEN Comparable(a) = Comparable(b)
    ELSE \A field \in {"uuid", "owner", "desired", "observed", "generation"} : a[field] = b[field]

(* `later` are the commands that no node has applied.  They may have       *)
(* changed what they name, and nothing else.                               *)
KeepsVms(table, later, new) ==
    LET named  == {c.vm : c \in later} \cup {c.newName : c \in {d \in later : d.op = "vm-rename"}}
        ending == {c.vm : c \in {d \in later : d.op \in EndingOps}}
    IN  /\ DOMAIN new.table \subseteq DOMAIN table \cup named
        /\ \A vm \in DOMAIN table \ ending :
              /\ Has(new.table, vm)
              /\ new.table[vm].uuid = table[vm].uuid /\ new.table[vm].generation >= table[vm].generation
        /\ \A vm \in DOMAIN table \ named : IsSameVm(table[vm], new.table[vm], new.isWhole)

(* A recovery drops the assertions that machines are off.                  *)
KeepsLeases(held, later, new) ==
    \A w \in (DOMAIN held \cup DOMAIN new.held) \ {c.node : c \in {d \in later : d.op \in LeaseOps}} :
        EpochOf(new.held, w) = EpochOf(held, w) /\ IsHeld(new.held, w) = IsHeld(held, w)

KeepsOffers(offered, later, new) ==
    \A w \in (DOMAIN offered \cup DOMAIN new.offers) \ {c.node : c \in {d \in later : d.op \in WorkerOps}} :
        /\ OfferAt(new.offers, w).cpus = OfferAt(offered, w).cpus
        /\ OfferAt(new.offers, w).memoryMib = OfferAt(offered, w).memoryMib

(* If no log in the lines ends like the recovered one, entries that no     *)
(* line shows may have changed anything.                                   *)
KeepsAppliedRows(i, new) ==
    LET known == Min(DurablyCommitted(i), MaxOf({applied[j] : j \in Server}))
        logs  == {l \in {disk.log : disk \in OnDisk(i)} : new.last <= Len(l) /\ TermAt(l, new.last) = new.term}
    IN  logs # {} /\ HasOutcomes(known) =>
            LET l      == CHOOSE one \in logs : TRUE
                rest   == (known + 1)..new.last
                later  == {l[k].command : k \in {n \in rest : l[n].kind = "vm"}}
                tables == TablesAt(known)
            IN  (\A k \in rest : l[k].kind # "assumed") =>
                    /\ KeepsVms(tables.table, later, new)
                    /\ KeepsLeases(tables.held, later, new)
                    /\ new.isWhole => KeepsOffers(tables.offers, later, new)

(* The new leader waits for the former workers by these terms.             *)
KeepsLeaseTerms(i, told) ==
    \A m \in 1..Len(told) : told[m].since <= DurablyCommitted(i) /\ Has(terms, told[m].since) => terms[told[m].since] = told[m]

(* The digest covers keys, users and all other rows.  It is that of the    *)
(* state before the recovery has changed it.                               *)
KeepsAppliedDigest(new, digest) ==
    Has(digests, new.last) /\ new.last <= Len(committedLog) /\ TermAt(committedLog, new.last) = new.term =>
        digests[new.last] = digest
=============================================================================
