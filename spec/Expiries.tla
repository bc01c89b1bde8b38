------------------------------ MODULE Expiries ------------------------------
(***************************************************************************)
(* A lease is over for its worker before the leader calls it expired:      *)
(* MCLease shows why.  Lines of two machines have no common time, but a    *)
(* message gives them an order.  A worker that has received a message from *)
(* after the commit of the expiry cannot hold that lease.                  *)
(***************************************************************************)
EXTENDS Kills

VARIABLE expiries  \* expiries[w]: the `epoch` of the last lease of w that a leader has given up, whether an operator
                   \* has `asserted` that w is off, the `index` of the committed entry or 0, and whether w has `heard` of it

ExpiriesInit == expiries = <<>>

NoteExpiry(w, epoch, asserted) ==
    expiries' = IF ~Has(expiries, w) \/ expiries[w].epoch < epoch
                THEN Put(expiries, w, [epoch |-> epoch, asserted |-> asserted, index |-> 0, heard |-> FALSE])
                ELSE IF expiries[w].epoch = epoch /\ asserted THEN [expiries EXCEPT ![w].asserted = TRUE]
                ELSE expiries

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
=============================================================================
