----------------------------- MODULE Deadlines -----------------------------
(***************************************************************************)
(* AtMostOneOwnerRunning assumes that a process ends within the kill       *)
(* budget after its deadline.  From level 8 on, a worker says when it has  *)
(* found one alive after that deadline, and how late by its own clock      *)
(* (FindOverdueVm).  Beyond the budget, the verdict has a reservation.     *)
(*                                                                         *)
(* A killed process may wait in the kernel, or for a processor, but its    *)
(* guest does not run again.  From level 10 on, the line also says how     *)
(* late SIGKILL was sent to it, or was seen pending (`mayRunMs`).  That    *)
(* time then counts, and a reservation fails the check.  A write of the    *)
(* guest may still be under way: see Replicas and SharedVolumes.           *)
(*                                                                         *)
(* Only the order of a worker's own lines can show that the guest ran      *)
(* after another worker had started the VM.  Such a step is refused.       *)
(***************************************************************************)
EXTENDS Expiries

VARIABLES
    overdue,   \* processes that the present daemon of their worker has found alive after their deadline
    overtaken  \* processes that their worker first asked to end after it had applied a start on another worker

deadlineVars == <<overdue, overtaken>>

DeadlinesInit == overdue = {} /\ overtaken = {}

IsUp(observed) == observed \in {"starting", "running", "paused"}

(* The rows of a restart may have an earlier lease.                        *)
RowsHaveExpiry(i) == IsExpired(leases[i], i) /\ leases[i][i].epoch = ownLease[i].epoch

IsExpiryKnown(i) == Has(expiries, i) /\ expiries[i].epoch = ownLease[i].epoch /\ expiries[i].index > 0

(* i has applied the expiry of its lease, and the report of a start on     *)
(* another worker.  The VM may have been stopped or deleted since.         *)
HasStartedElsewhere(i, vm, uuid) ==
    /\ RowsHaveExpiry(i)
    /\ \/ IsForeign(i, vm, uuid) /\ IsUp(vms[i][vm].observed)
       \/ /\ IsExpiryKnown(i)
          /\ \E k \in DOMAIN outcomes :
                /\ k \in (expiries[i].index + 1)..applied[i] /\ outcomes[k] # <<>>
                /\ outcomes[k][1].uuid = uuid /\ outcomes[k][1].owner # i /\ IsUp(outcomes[k][1].toObserved)

RunsAlone(i, vm, uuid, runs) == runs => ~HasStartedElsewhere(i, vm, uuid)

HasDeadline(p) == IsFollowed(p) => ~Has(free, p)

IsOwnBudget(i, killBudgetMs) ==
    /\ Has(leases[i], i)
    /\ applied[i] >= DroppedUpTo => killBudgetMs = terms[MaxOf(TermsUpTo(terms, i, applied[i]))].killBudgetMs

(* `runs`: the guest ran after i had applied its last entry about the VM,  *)
(* and nothing was about to end it.                                        *)
FindOverdueVm(i, vm, uuid, killBudgetMs, runs) ==
    /\ HasEvidence(applied[i])
    /\ HasDeadline(Process(i, uuid))
    /\ IsOwnBudget(i, killBudgetMs)
    /\ RunsAlone(i, vm, uuid, runs)
    /\ overdue' = overdue \cup {Process(i, uuid)}
    /\ UNCHANGED overtaken

(* Without a known SIGKILL, `mayRunMs` equals `overdueMs`.                 *)
RunsOnlyUntilKill(overdueMs, mayRunMs, runs) == IF runs THEN mayRunMs = overdueMs ELSE mayRunMs <= overdueMs

(* If an operator has asserted the expiry, the lease may still be valid.   *)
IsOvertaken(i, vm, uuid) ==
    LET p == Process(i, uuid)
    IN  /\ IsFollowed(p) /\ KillsOf(p).reasons = {} /\ p \in running /\ ~Has(free, p)
        /\ IsExpiryKnown(i) /\ ~expiries[i].asserted
        /\ HasStartedElsewhere(i, vm, uuid)

NoteKill(i, vm, uuid) ==
    /\ overtaken' = IF IsOvertaken(i, vm, uuid) THEN overtaken \cup {Process(i, uuid)} ELSE overtaken
    /\ UNCHANGED overdue

(* A guest that shuts down on request has run after that request.  Lines   *)
(* of level 7 show this, too.                                              *)
HasStoppedAlone(p, how) == how = "host-stop" => p \notin overtaken

(* A guest that is suspended for a live migration has run if it shuts      *)
(* down.  Below level 10, the simulator says so of a forced stop, too.     *)
HasStayedSuspended(i, uuid, how) == HasArguments(applied[i]) /\ how = "host-stop" => StandingAt(i, uuid) = {}

EndDeadline(i, uuid, how) ==
    /\ HasStoppedAlone(Process(i, uuid), how)
    /\ HasStayedSuspended(i, uuid, how)
    /\ overdue'   = overdue \ {Process(i, uuid)}
    /\ overtaken' = overtaken \ {Process(i, uuid)}

(* The daemon of i restarts, or its last lines are not known.              *)
ForgetDeadlines(i) ==
    /\ overdue'   = {p \in overdue : p.server # i}
    /\ overtaken' = {p \in overtaken : p.server # i}
=============================================================================
