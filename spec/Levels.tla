------------------------------- MODULE Levels -------------------------------
(***************************************************************************)
(* A level adds fields to the lines, and rules that need them.  A `mark`   *)
(* says from which entry on a group has such a level, so that no node      *)
(* escapes these rules by leaving out a field.                             *)
(*                                                                         *)
(* The level holds from entry `since` on, if that is not 0.  `isRaise`:    *)
(* this entry has raised the level.  Otherwise an earlier one may have.    *)
(***************************************************************************)
EXTENDS Quotas

VARIABLES
    evidence,     \* the mark of level 8
    actionMark,   \* the mark of level 9
    argumentMark  \* the mark of level 10

levelVars == <<evidence, actionMark, argumentMark>>

NoMark == [since |-> 0, isRaise |-> FALSE]

RaisedAt(k) == [since |-> k, isRaise |-> TRUE]

(* The state after entry n has the level.                                  *)
IsReached(mark, n) == mark.since \in 1..n

(* A line with the whole state after entry n shows the level, or does not. *)
FitsState(mark, n, isShown) ==
    /\ IsReached(mark, n) => isShown
    /\ isShown => n > 0 /\ (mark.isRaise => IsReached(mark, n))

AfterState(mark, n, isShown) == IF isShown /\ ~IsReached(mark, n) THEN [since |-> n, isRaise |-> FALSE] ELSE mark

(* i applies the entries up to n, of which that at k raises the level.     *)
(* Every node that has applied this entry before has said so, too.         *)
MayRaise(mark, i, n, k) ==
    /\ k \in (applied[i] + 1)..n /\ log[i][k].kind \in {"command", "assumed"}
    /\ IF mark.isRaise THEN k = mark.since ELSE ~IsReached(mark, k - 1) /\ k \notin (diskSpan.from + 1)..diskSpan.upTo

(* No node passes the first entry of the level and says nothing.           *)
SkipsNoRaise(mark, i, n) == mark.since \notin (applied[i] + 1)..n

(* The state after entry n is at level 8 or later.                         *)
HasEvidence(n) == IsReached(evidence, n)

(* The state after entry n is at level 9 or later.                         *)
HasActions(n) == IsReached(actionMark, n)

(* The state after entry n is at level 10 or later.                        *)
HasArguments(n) == IsReached(argumentMark, n)
=============================================================================
