------------------------------ MODULE Readings ------------------------------
(***************************************************************************)
(* The times on which a lease rests.  The code that decides about leases   *)
(* keeps its own tables of times, and a bug there would also be in a line  *)
(* that repeats them.  So from level 9 on, the code that sends and answers *)
(* the requests reads the clock, and lines have these readings.  Each      *)
(* condition compares readings of one clock, never those of two nodes.     *)
(*                                                                         *)
(*   worker   askedMs ------------- leaseMs ------------> untilMs          *)
(*                \ renewal                                                *)
(*   leader    renewedMs, or ledMs ----- failoverAfterMs -----> localMs    *)
(*                                                                         *)
(* A renewal arrives after it was asked for, and every renewal of a former *)
(* leader was asked for before this one began.  MCLease shows the rest.    *)
(***************************************************************************)
EXTENDS Expiries

(* Leader l calls a lease expired at `localMs`.  It leads since `ledMs`,   *)
(* and the last renewal that it has granted had arrived at `renewedMs`.    *)
WaitedByItsClock(l, e) ==
    IF ~Has(e, "localMs") THEN ~HasActions(applied[l])
    ELSE LET sinceMs == IF Has(e, "renewedMs") THEN Max(e.ledMs, e.renewedMs) ELSE e.ledMs
         IN  e.localMs >= sinceMs + (IF e.asserted = "" THEN e.failoverAfterMs ELSE 0)

(* Worker i gives its watchdogs the deadline `untilMs`.  It has asked for  *)
(* its last granted renewal at `askedMs`.                                  *)
DeadlineFitsLease(i, askedMs, untilMs) ==
    /\ HasActions(applied[i]) /\ Has(leases[i], i)
    /\ applied[i] >= DroppedUpTo => untilMs <= askedMs + terms[MaxOf(TermsUpTo(terms, i, applied[i]))].leaseMs
=============================================================================
