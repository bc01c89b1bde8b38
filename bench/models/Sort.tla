---- MODULE Sort ----
(* Sorts by splitting ranges in every possible way. The benchmark measures sets of sequences. *)
EXTENDS Naturals, Sequences, FiniteSets
CONSTANT N
VARIABLES a, first, todo
vars == <<a, first, todo>>
Init == a \in [1..N -> 1..3] /\ first = a /\ todo = {1..N}
Lo(I) == CHOOSE i \in I : \A j \in I : i <= j
Hi(I) == CHOOSE i \in I : \A j \in I : i >= j
Perms(s) == {[i \in 1..N |-> s[p[i]]] : p \in {q \in [1..N -> 1..N] : \A y \in 1..N : \E x \in 1..N : q[x] = y}}
Split(I) == \E m \in Lo(I)..(Hi(I) - 1) : \E b \in Perms(a) :
   /\ \A i \in (1..N) \ I : b[i] = a[i]
   /\ \A i \in Lo(I)..m, j \in (m + 1)..Hi(I) : b[i] <= b[j]
   /\ a' = b /\ todo' = (todo \ {I}) \cup {Lo(I)..m, (m + 1)..Hi(I)}
Next == \E I \in todo : UNCHANGED first /\ IF Cardinality(I) = 1 THEN todo' = todo \ {I} /\ a' = a ELSE Split(I)
Spec == Init /\ [][Next]_vars /\ WF_vars(Next)
Sorted == todo = {} => a \in Perms(first) /\ \A i \in 1..(N - 1) : a[i] <= a[i + 1]
Ends == <>(todo = {})
====
