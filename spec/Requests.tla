------------------------------ MODULE Requests ------------------------------
(***************************************************************************)
(* The requests that change a guest.  From level 9 on, the code that sends *)
(* them to the driver writes a line for each (AskDriver), whatever the     *)
(* worker has said of its reasons.  Each needs an entry of the log, or an  *)
(* earlier line with a reason that the other modules have accepted.        *)
(*                                                                         *)
(*   LaunchVm, AwaitVm       launch            pause            PauseVm    *)
(*   ---------> "announced" -------> "runs" -------> "pausing" --------+   *)
(*                                    ^  ^                             v   *)
(*   ---------> "continuing" ---------+  +------------------------ "paused"*)
(*   ContinueVm               resume                resume                 *)
(*                                                                         *)
(* A worker never pauses a guest by itself.  It resumes one by itself only *)
(* after a live migration, or when the guest is admitted to its image.     *)
(***************************************************************************)
EXTENDS Processes

VARIABLE guestState  \* guestState[p]: see above.  Absent: no line of level 9 has shown it

RequestsInit == guestState = <<>>

StateOf(p) == IF Has(guestState, p) THEN guestState[p] ELSE "unknown"

SetState(p, state) == guestState' = IF HasActions(applied[p.server]) THEN Put(guestState, p, state) ELSE guestState

(* The line that gave the reason for a request may be missing.             *)
MayBeUnseen(p) == StateOf(p) = "unknown" /\ HasGap(p.server)

Wants(i, vm, uuid, desired) == Owns(i, vm, uuid) /\ vms[i][vm].desired = desired

IsAnnounced(p, generation, waits) ==
    \/ /\ StateOf(p) = "announced" /\ launchedFor[p] = generation
       /\ waits <=> StandingAt(p.server, p.uuid) # {}
    \/ MayBeUnseen(p)

(* A guest that is suspended for a move may run elsewhere.  After the move *)
(* it continues even if it should be paused: only then can it be paused.   *)
MayResume(i, vm, uuid) ==
    LET p == Process(i, uuid)
    IN  /\ StandingAt(i, uuid) = {}
        /\ HoldsLease(i) \/ Has(free, p)
        /\ \/ Wants(i, vm, uuid, "running")
           \/ Wants(i, vm, uuid, "paused") /\ (StateOf(p) = "continuing" \/ MayBeUnseen(p))

(* Without force, a driver resumes the guest so that it can shut down.     *)
ForcesWhatStands(i, uuid, force) == force \/ StandingAt(i, uuid) = {}

HasReasonToEnd(p) == KillsOf(p).reasons # {} \/ (~IsFollowed(p) /\ UnseenAt(p.server).isSameDaemon)

(* An earlier daemon may have freed the process, and its VM may have left. *)
MayLackDeadline(i, vm, uuid) ==
    LET p == Process(i, uuid)
    IN  Has(free, p) \/ (~IsFollowed(p) /\ (HasGap(i) \/ ~Owns(i, vm, uuid) \/ BondIn(vms[i][vm]) # ""))

(* `generation` is 0 if the line has none.  No line has the disks of a VM, *)
(* or shows that a machine shuts down: see NoteEnd in Kills.               *)
RequestHasReason(i, vm, uuid, request, generation) ==
    LET p == Process(i, uuid)
    IN  /\ generation > 0 <=> request \in {"launch", "launch-waiting"}
        /\ CASE request = "launch"          -> IsAnnounced(p, generation, FALSE)
             [] request = "launch-waiting"  -> IsAnnounced(p, generation, TRUE)
             [] request = "pause"           -> Wants(i, vm, uuid, "paused")
             [] request = "resume"          -> MayResume(i, vm, uuid)
             [] request = "stop"            -> HasReasonToEnd(p)
             [] request = "remove-deadline" -> MayLackDeadline(i, vm, uuid)
             [] request = "send-memory"     -> Owns(i, vm, uuid) /\ vms[i][vm].move.live
             [] request \in {"fetch-memory", "fetch-memory-and-disk"} ->
                                               p \notin running /\ (StandingAt(i, uuid) # {} \/ StateOf(p) = "unknown")
             [] request \in {"fit-disks", "shut-down"} -> TRUE
             [] request \in {"permit-freeze", "forbid-freeze"} -> TRUE  \* see Thaws

(* A driver resumes a paused guest so that it can shut down.               *)
AskDriver(i, vm, uuid, request, generation) ==
    LET p == Process(i, uuid)
    IN  /\ HasActions(applied[i])
        /\ RequestHasReason(i, vm, uuid, request, generation)
        /\ CASE request \in {"launch", "launch-waiting", "resume"} -> SetState(p, "runs")
             [] request = "pause" /\ StateOf(p) # "paused"          -> SetState(p, "pausing")
             [] request \in {"stop", "shut-down"} /\ StateOf(p) = "paused" -> SetState(p, "pausing")
             [] OTHER                                               -> UNCHANGED guestState

(* The driver has confirmed a pause.                                       *)
NotePause(p) ==
    /\ StateOf(p) \in {"unknown", "pausing", "paused"}
    /\ SetState(p, "paused")

(* The worker takes the guest for one that runs.                           *)
WasLetRun(p) == StateOf(p) \notin {"announced", "continuing", "paused"}

(* A guest stays paused when its daemon restarts.  Unless `isWhole`, lines *)
(* of i are missing, and one of them may have resumed it.                  *)
ForgetRequests(i, isWhole) ==
    guestState' = [p \in {q \in DOMAIN guestState : q.server # i \/ (isWhole /\ guestState[q] = "paused")} |-> guestState[p]]
=============================================================================
