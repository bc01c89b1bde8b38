------------------------------- MODULE Quotas -------------------------------
(***************************************************************************)
(* What the log may give to a VM: a share of its project within the limits *)
(* of that project, and addresses within the ranges of its networks.  Only *)
(* lines of level 6 and later have these facts.                            *)
(*                                                                         *)
(* A change names a `project` and its `limits` after the entry.  If the    *)
(* entry has changed the share of a VM, it has its `uuid` and its `share`. *)
(***************************************************************************)
EXTENDS Gaps

VARIABLE quotas  \* by the entries that any node has applied: the `shares` of VMs, their sums for each project
                 \* (`used`), the `limits` of projects, and the changes `at` each index

Resources == {"cpus", "memoryMib", "diskMib", "vms"}
NoShare   == [r \in Resources |-> 0]

(* Of VMs that have not changed since the history began, no share is       *)
(* known.  So the sums may be too small, but are never too large.          *)
NoQuotas == [shares |-> <<>>, used |-> <<>>, limits |-> <<>>, at |-> <<>>]

UsedBy(book, project) == IF Has(book.used, project) THEN book.used[project] ELSE NoShare

Charged(book, project, share, sign) ==
    LET sum == [r \in Resources |-> UsedBy(book, project)[r] + sign * share[r]]
    IN  [book EXCEPT !.used = IF sum = NoShare THEN Without(@, project) ELSE Put(@, project, sum)]

Discharged(book, uuid) ==
    IF ~Has(book.shares, uuid) THEN book
    ELSE [Charged(book, book.shares[uuid].project, book.shares[uuid].share, -1) EXCEPT !.shares = Drop(@, uuid)]

(* The book after change c.  A VM without a project takes no share.        *)
Entered(book, c) ==
    IF ~Has(c, "uuid") THEN [book EXCEPT !.limits = IF c.limits = <<>> THEN Without(@, c.project) ELSE Put(@, c.project, c.limits)]
    ELSE IF c.project = "" THEN Discharged(book, c.uuid)
    ELSE [Charged(Discharged(book, c.uuid), c.project, c.share, 1) EXCEPT
             !.shares = Put(@, c.uuid, [project |-> c.project, share |-> c.share])]

(* A project may use more than a limit that was lowered, but no VM of it   *)
(* may grow then.  Only an entry about the project changes its limits.     *)
StaysWithinLimits(before, after, c) ==
    Has(c, "uuid") /\ c.project # "" =>
        /\ Agrees(before.limits, c.project, c.limits)
        /\ Has(c, "joins") \/ Has(before.shares, c.uuid) =>
              \A r \in DOMAIN c.limits :
                  UsedBy(after, c.project)[r] > UsedBy(before, c.project)[r] => UsedBy(after, c.project)[r] <= c.limits[r]

(* The book after these changes; `ok` is FALSE if one exceeds a limit.     *)
RECURSIVE Accounted(_, _)
Accounted(account, fresh) ==
    IF fresh = <<>> \/ ~account.ok THEN account
    ELSE IF Len(fresh) > 1
    THEN Accounted(Accounted(account, SubSeq(fresh, 1, Len(fresh) \div 2)), SubSeq(fresh, Len(fresh) \div 2 + 1, Len(fresh)))
    ELSE LET after == Entered(account.book, fresh[1])
         IN  [ok |-> StaysWithinLimits(account.book, after, fresh[1]), book |-> after]

AtIndex(changes, k) == SelectSeq(changes, LAMBDA c : c.index = k)

(* All nodes list the same changes.                                        *)
QuotasAgree(span, changes) ==
    /\ \A m \in 1..Len(changes) :
          LET k == changes[m].index
          IN  k \in span /\ (k \in (diskSpan.from + 1)..diskSpan.upTo => Has(quotas.at, k))
    /\ \A k \in span : Has(quotas.at, k) => AtIndex(changes, k) = quotas.at[k]

(* The share of a VM has the processors and the memory of its record.      *)
SharesFitRecords(book, fresh, table) ==
    \A m \in 1..Len(fresh) :
        LET c == fresh[m]
        IN  Has(c, "uuid") /\ Has(book.shares, c.uuid) /\ Has(table, c.vm) /\ table[c.vm].uuid = c.uuid =>
                LET share == book.shares[c.uuid].share
                IN  share # NoShare => share.cpus = table[c.vm].size.cpus /\ share.memoryMib = table[c.vm].size.memoryMib

(* i applies the entries up to n, after which it has the records `table`.  *)
ApplyToQuotas(i, n, changes, table) ==
    IF changes = <<>> THEN (quotas.at # <<>> => QuotasAgree((applied[i] + 1)..n, changes)) /\ UNCHANGED quotas
    ELSE LET fresh   == SelectSeq(changes, LAMBDA c : c.index > diskSpan.upTo)
             account == Accounted([ok |-> TRUE, book |-> quotas], fresh)
         IN  /\ QuotasAgree((applied[i] + 1)..n, changes)
             /\ account.ok
             /\ SharesFitRecords(account.book, fresh, table)
             /\ quotas' = IF fresh = <<>> THEN quotas
                          ELSE [account.book EXCEPT !.at = [k \in {fresh[m].index : m \in 1..Len(fresh)} |-> AtIndex(fresh, k)] @@ @]

-----------------------------------------------------------------------------
(* An entry that may give a VM addresses has each of them in `ranges`,     *)
(* with the first and the last one that its network has for VMs, all as    *)
(* four numbers.                                                           *)

Dotted(a) == ToString(a[1]) \o "." \o ToString(a[2]) \o "." \o ToString(a[3]) \o "." \o ToString(a[4])

NotAbove(a, b) == a = b \/ \E n \in 1..4 : a[n] < b[n] /\ \A m \in 1..(n - 1) : a[m] = b[m]

AddressesAreInRange(changes) ==
    \A m \in 1..Len(changes) :
        Has(changes[m], "ranges") =>
            \A claim \in KeptAddresses(changes[m]) : \E n \in 1..Len(changes[m].ranges) :
                LET range == changes[m].ranges[n]
                IN  /\ range.network = claim.network /\ Dotted(range.address) = claim.address
                    /\ NotAbove(range.first, range.address) /\ NotAbove(range.address, range.last)
=============================================================================
