---- MODULE Lock ----
(* A lock with a queue, shared or for one process alone. The benchmark measures the check of liveness. *)
EXTENDS Naturals, Sequences, FiniteSets
CONSTANT N
VARIABLES shared, alone, queue
vars == <<shared, alone, queue>>
Init == shared = {} /\ alone = {} /\ queue = <<>>
Waiting == {queue[i].who : i \in DOMAIN queue}
Ask(p) == \E mode \in {"shared", "alone"} : p \notin Waiting /\ queue' = Append(queue, [who |-> p, mode |-> mode]) /\ UNCHANGED <<shared, alone>>
Grant == /\ queue # <<>> /\ alone = {} /\ queue' = Tail(queue)
         /\ IF Head(queue).mode = "shared" THEN shared' = shared \cup {Head(queue).who} /\ UNCHANGED alone
            ELSE shared = {} /\ alone' = {Head(queue).who} /\ UNCHANGED shared
Release(p) == p \in shared \cup alone /\ shared' = shared \ {p} /\ alone' = alone \ {p} /\ UNCHANGED queue
Next == Grant \/ \E p \in 1..N : Ask(p) \/ Release(p)
Spec == Init /\ [][Next]_vars /\ WF_vars(Grant) /\ \A p \in 1..N : WF_vars(Release(p)) /\ WF_vars(Ask(p))
Exclusive == alone # {} => shared = {} /\ Cardinality(alone) = 1
Served == \A p \in 1..N : p \in Waiting ~> p \in shared \cup alone
====
