------------------------------ MODULE Expiries ------------------------------
(***************************************************************************)
(* A lease is over for its worker before the leader calls it expired:      *)
(* MCLease shows why.  Lines of two machines have no common time, but a    *)
(* message gives them an order.  A worker that has received a message from *)
(* after the commit of the expiry cannot hold that lease.                  *)
(*                                                                         *)
(* From level 7 on, lines have the terms of each lease: the `leaseMs` and  *)
(* `killBudgetMs` that entry `since` has given to a `node`.  The leader    *)
(* must wait by the terms that it has applied: LeaseTerms shows why.       *)
(***************************************************************************)
EXTENDS Kills

VARIABLES
    expiries,  \* expiries[w]: the `epoch` of the last lease of w that a leader has given up, the Raft terms that it was
               \* `decidedIn`, whether an operator has `asserted` that w is off, the `index` of the committed entry
               \* or 0, and whether w has `heard` of it
    terms      \* history: the terms that the entry at an index has set

ExpiriesInit == expiries = <<>> /\ terms = <<>>

NoteExpiry(w, epoch, term, asserted) ==
    expiries' = IF ~Has(expiries, w) \/ expiries[w].epoch < epoch
                THEN Put(expiries, w, [epoch |-> epoch, decidedIn |-> {term}, asserted |-> asserted, index |-> 0, heard |-> FALSE])
                ELSE IF expiries[w].epoch = epoch
                THEN [expiries EXCEPT ![w].decidedIn = @ \cup {term}, ![w].asserted = @ \/ asserted]
                ELSE expiries

(* The command c ends a lease that was given up, but not in this term.     *)
(* A leader in between may have renewed it.                                *)
IsStaleExpiry(c, term) ==
    /\ c.op = "lease-expire" /\ Has(expiries, c.node)
    /\ expiries[c.node].epoch = c.generation /\ term \notin expiries[c.node].decidedIn

(* A node applies these changes of leases.                                 *)
CommitExpiries(changes) ==
    LET Ending(w) == {changes[m].index : m \in {n \in 1..Len(changes) :
                         changes[n].node = w /\ changes[n].epoch = expiries[w].epoch /\ ~changes[n].held}}
    IN  expiries' = [w \in DOMAIN expiries |->
                        IF expiries[w].index = 0 /\ Ending(w) # {} THEN [expiries[w] EXCEPT !.index = MinOf(Ending(w))]
                        ELSE expiries[w]]

(* i receives a message that was sent when `commit` entries were committed.*)
HearCommit(i, commit) ==
    expiries' = IF Has(expiries, i) /\ ~expiries[i].heard /\ expiries[i].index \in 1..commit
                THEN [expiries EXCEPT ![i].heard = TRUE] ELSE expiries

(* If an operator was wrong, the lease is still valid by the worker's clock.*)
MayStillHold(i, epoch) ==
    Has(expiries, i) /\ expiries[i].epoch = epoch /\ expiries[i].heard => expiries[i].asserted

-----------------------------------------------------------------------------
(* The entries up to n that have set terms for w.                          *)
TermsUpTo(history, w, n) == {k \in DOMAIN history : k <= n /\ history[k].node = w}

WaitsByTerms(l, w, leaseMs, killBudgetMs) ==
    HasCauses(applied[l]) /\ applied[l] >= DroppedUpTo =>
        LET latest == terms[MaxOf(TermsUpTo(terms, w, applied[l]))]
        IN  leaseMs = latest.leaseMs /\ killBudgetMs = latest.killBudgetMs

Sinces(told) == {told[m].since : m \in 1..Len(told)}

WithTerms(told) ==
    IF Sinces(told) \subseteq DOMAIN terms THEN terms
    ELSE terms @@ [k \in Sinces(told) |-> told[CHOOSE m \in 1..Len(told) : told[m].since = k]]

(* All nodes list the same terms.                                          *)
TermsAgree(told) ==
    /\ Cardinality(Sinces(told)) = Len(told)
    /\ \A m \in 1..Len(told) :
          LET k == told[m].since
          IN  IF Has(terms, k) THEN terms[k] = told[m]
              ELSE ~(HasCauses(k) /\ k \in (diskSpan.from + 1)..diskSpan.upTo)

(* `told` has the latest terms of each of these leases after entry n.      *)
AreTermsOf(held, n, told) ==
    /\ {told[m].node : m \in 1..Len(told)} = DOMAIN held /\ Len(told) = Cardinality(DOMAIN held)
    /\ \A m \in 1..Len(told) : told[m].since \in held[told[m].node].epoch..n
    /\ \A k \in DOMAIN terms \ Sinces(told) :
          k <= n => \E m \in 1..Len(told) : told[m].node = terms[k].node /\ told[m].since > k

(* A line has the whole state after entry n.                               *)
ReadTerms(held, n, told) == AreTermsOf(held, n, told) /\ TermsAgree(told) /\ terms' = WithTerms(told)

(* Terms come with a lease, or with an entry that is not about VMs.  The   *)
(* entry `raise`, if not 0, lists those of all earlier leases.             *)
TermsFitEntries(i, n, raise, granted, told) ==
    LET first        == IF raise = 0 THEN causes.since ELSE raise
        new          == {<<granted[m].node, granted[m].index>> : m \in {x \in 1..Len(granted) : granted[x].held}}
        Covers(w, k) == \E m \in 1..Len(told) : told[m].node = w /\ told[m].since >= k
    IN  /\ \A m \in 1..Len(told) :
              LET k == told[m].since
                  w == told[m].node
              IN  /\ Has(leases[i], w) \/ \E lease \in new : lease[1] = w
                  /\ \/ k < raise
                     \/ /\ k \in (applied[i] + 1)..n /\ first \in 1..(k - 1)
                        /\ log[i][k].kind \in {"command", "assumed"} \/ <<w, k>> \in new
        /\ first \in 1..n => \A lease \in new : IF lease[2] > first THEN lease[2] \in Sinces(told) ELSE Covers(lease[1], lease[2])
        /\ raise # 0 => \A w \in DOMAIN leases[i] : Covers(w, leases[i][w].epoch)

SkipsNoTerms(i, n, told) == \A k \in (applied[i] + 1)..Min(n, diskSpan.upTo) : Has(terms, k) /\ HasCauses(k) => k \in Sinces(told)

(* i applies the entries up to n.                                          *)
ApplyTerms(i, n, raise, granted, told) ==
    /\ SkipsNoTerms(i, n, told)
    /\ IF told = <<>> /\ granted = <<>> /\ raise = 0 THEN UNCHANGED terms
       ELSE TermsAgree(told) /\ TermsFitEntries(i, n, raise, granted, told) /\ terms' = WithTerms(told)

(* No member refers to the entries up to k.  The last terms before stay.   *)
DropTerms(k) ==
    terms' = [n \in {m \in DOMAIN terms : m > k \/ m = MaxOf(TermsUpTo(terms, terms[m].node, k))} |-> terms[n]]
=============================================================================
