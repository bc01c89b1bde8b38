----------------------------- MODULE MCOutages -----------------------------
(***************************************************************************)
(* When a leader that keeps its quorum gives up a lease.  MCLease shows    *)
(* that it may do so at any time after FailoverAfter.  This model shows    *)
(* that it waits long enough to keep frozen guests through an outage, and  *)
(* not so long that a dead worker keeps its VMs for ever.                  *)
(*                                                                         *)
(* Any worker renews at any time, or never.  An outage is a time in which  *)
(* more than half of the workers that hold a lease are overdue.  A worker  *)
(* that is silent in an outage gets a grace of one failover time, once in  *)
(* each silence.  The grace runs only while there is no outage.            *)
(***************************************************************************)
EXTENDS Naturals, FiniteSets

CONSTANTS Workers, OverdueAfter, FailoverAfter,
          Restarting,  \* the workers that have a long lease
          LongLease

ASSUME OverdueAfter < FailoverAfter /\ OverdueAfter < LongLease

VARIABLES
    held,     \* the workers whose lease the leader has not given up
    silence,  \* silence[w]: the time since the last renewal, up to the failover time of w
    grace,    \* grace[w]: the time that is left of the grace, or NoGrace
    waited,   \* history: the time of this silence in which there was no outage
    since     \* history: the same, but from the first outage of this silence on; NoOutage before it

vars == <<held, silence, grace, waited, since>>

NoGrace  == FailoverAfter + 1
NoOutage == 3 * FailoverAfter + LongLease

Min(x, y) == IF x < y THEN x ELSE y
IsMajority(some) == 2 * Cardinality(some) > Cardinality(held)

FailoverOf(w) == IF w \in Restarting THEN LongLease + 1 ELSE FailoverAfter
IsSilent(w)   == silence[w] >= OverdueAfter
IsOverdue(w)  == IF w \in Restarting THEN silence[w] >= LongLease ELSE IsSilent(w)
IsOutage      == IsMajority({w \in held : IsOverdue(w)})

-----------------------------------------------------------------------------
(* The leader.                                                             *)

Suspends == IsOutage
IsDue(w) == silence[w] >= FailoverOf(w) /\ grace[w] \in {0, NoGrace} /\ ~Suspends

GraceAfterTick(w) ==
    IF Suspends THEN (IF IsSilent(w) /\ grace[w] = NoGrace THEN FailoverAfter ELSE grace[w])
    ELSE IF grace[w] \in {0, NoGrace} THEN grace[w] ELSE grace[w] - 1

Init ==
    /\ held    = Workers
    /\ silence = [w \in Workers |-> 0]
    /\ grace   = [w \in Workers |-> NoGrace]
    /\ waited  = [w \in Workers |-> 0]
    /\ since   = [w \in Workers |-> NoOutage]

EndSilence(w) ==
    /\ silence' = [silence EXCEPT ![w] = 0]
    /\ grace'   = [grace EXCEPT ![w] = NoGrace]
    /\ waited'  = [waited EXCEPT ![w] = 0]
    /\ since'   = [since EXCEPT ![w] = NoOutage]

(* A worker renews its lease, or gets a new one.                           *)
Renew(w) == held' = held \cup {w} /\ EndSilence(w)

GiveUp(w) == w \in held /\ IsDue(w) /\ held' = held \ {w} /\ EndSilence(w)

(* No time passes while the leader has a lease to give up.                 *)
Tick ==
    LET Each(f, After(_)) == [w \in Workers |-> IF w \in held THEN After(w) ELSE f[w]]
        Silence(w) == Min(silence[w] + 1, FailoverOf(w))
        Waited(w)  == IF IsOutage THEN waited[w] ELSE waited[w] + 1
        Since(w)   == IF since[w] = NoOutage THEN (IF IsOutage /\ IsSilent(w) THEN 0 ELSE NoOutage)
                      ELSE IF IsOutage THEN since[w] ELSE since[w] + 1
    IN  /\ \A w \in held : ~IsDue(w)
        /\ silence' = Each(silence, Silence)
        /\ grace'   = Each(grace, GraceAfterTick)
        /\ waited'  = Each(waited, Waited)
        /\ since'   = Each(since, Since)
        /\ UNCHANGED held

Next == Tick \/ \E w \in Workers : Renew(w) \/ GiveUp(w)

-----------------------------------------------------------------------------
(* No lease is given up while more than half of the workers are overdue.   *)
OutageKeepsLeases == IsOutage => \A w \in held : ~IsDue(w)

(* When enough of them answer again, the others get a whole failover time. *)
OthersGetWholeTime == \A w \in held : IsDue(w) => since[w] >= FailoverAfter

(* Otherwise a dead worker fails over in bounded time, however the others  *)
(* come and go.                                                            *)
DeadWorkerFailsOver == \A w \in held : waited[w] <= FailoverOf(w) + FailoverAfter

(* Without an outage, it takes just the failover time.                     *)
SingleFailureIsFast == \A w \in held : since[w] = NoOutage => waited[w] <= FailoverOf(w)
=============================================================================
