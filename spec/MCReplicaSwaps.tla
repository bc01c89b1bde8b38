--------------------------- MODULE MCReplicaSwaps ---------------------------
(* The home, the worker of the replica, and that of its successor.         *)
EXTENDS ReplicaSwaps

CONSTANTS MaxSince, MaxNexts

Bounded == disk.since <= MaxSince /\ nexts <= MaxNexts
=============================================================================
