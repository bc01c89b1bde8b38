---------------------------- MODULE Observations ----------------------------
(***************************************************************************)
(* A request says what a worker wants, and a driver may do something else. *)
(* So from level 10 on, lines also have what QEMU itself shows.            *)
(*                                                                         *)
(* ObserveGuest has each of QEMU's events STOP and RESUME, and the run     *)
(* state when a daemon connects, because no event waits for a daemon.  A   *)
(* guest may stop at any time.  It may run only if each pause that an      *)
(* earlier line has begun is ended by a later one:                         *)
(*                                                                         *)
(*   pause              begins with           ends with                    *)
(*   by a user          PauseVm               resume, or a shutdown        *)
(*   live migration     AwaitVm, SuspendVm    ContinueVm                   *)
(*   for Ceph           launch on an image    let-write                    *)
(*   for the replica    ObserveLink without   ObserveLink with it, or the  *)
(*                      it, or a launch       entry that excludes it       *)
(*   for its successor  SyncCopy              ObserveLink with it, or the  *)
(*                                            entry that withdraws it      *)
(*   by the driver      ObserveGuest with it  ObserveGuest with it in      *)
(*                      in `pauses`           `ended`                      *)
(*                                                                         *)
(* A driver pauses a guest by itself after a disk error, before a freeze,  *)
(* and while it changes or compares the copies.  The pause after a failed  *)
(* flush, and that of a writer which Ceph has blocked, never end.          *)
(*                                                                         *)
(* ObserveLink has QEMU's block graph after each change.  At the end of a  *)
(* resync, it also has the bytes that QEMU's bitmap still marks as unsent. *)
(* The driver may confirm the resync only after such a line.               *)
(*                                                                         *)
(* Events and answers come through one socket, so the lines have their     *)
(* order, also among the results that the driver confirms.                 *)
(***************************************************************************)
EXTENDS Requests, DiskRequests

VARIABLE observations  \* observations[p]: what the lines of level 10 have shown of process p; see NoObservation

ObservationsInit == observations = <<>>

(* `runs`: QEMU has last said so.  `link`: the `since` of the replica that *)
(* the guest writes; 0 if it writes none; -1 if no line has shown that.    *)
(* `holds`: the pauses that need a line for their end.  `fill`: the last   *)
(* request for a resync, and `isSent`: nothing of it is left unsent.       *)
NoObservation == [runs |-> FALSE, link |-> -1, holds |-> {}, fill |-> "", isSent |-> FALSE]

Observed(p) == IF Has(observations, p) THEN observations[p] ELSE NoObservation

Observe(p, observation) ==
    observations' = IF HasArguments(applied[p.server]) THEN Put(observations, p, observation) ELSE observations

Hold(p, pause)    == Observe(p, [Observed(p) EXCEPT !.holds = @ \cup {pause}])
EndHold(p, pause) == Observe(p, [Observed(p) EXCEPT !.holds = @ \ {pause}])

(* A new QEMU has only its own file.  One on an image waits for Ceph.      *)
NoteLaunch(p, waits, hasImage) ==
    Observe(p, [NoObservation EXCEPT !.link = 0,
                                     !.holds = (IF waits THEN {"migration"} ELSE {}) \cup (IF hasImage THEN {"admission"} ELSE {})])

NoteFill(p, request) == Observe(p, [Observed(p) EXCEPT !.fill = request, !.isSent = FALSE])

-----------------------------------------------------------------------------
IsNotPausedByUser(p) == StateOf(p) # "paused"

IsNotSuspended(p) == "migration" \notin Observed(p).holds

IsLetWrite(p) == "admission" \notin Observed(p).holds

PassingPauses == {"disk-error", "link-work", "lease-end"}

HasNoLostWrites(holds) == "lost-writes" \notin holds

IsNotFenced(holds) == "fenced" \notin holds

HasNoDiskError(holds) == "disk-error" \notin holds

IsNotHeldForLink(holds) == "link-work" \notin holds

IsNotHeldForFreeze(holds) == "lease-end" \notin holds

(* A report that the file of copy c is complete may still be accepted.     *)
MayBeReported(uuid, c) == Has(filled, <<uuid, c.node>>) /\ filled[<<uuid, c.node>>] = c.since

(* These two take the disk as the log has it: the rows of a daemon that    *)
(* has restarted may be older than what its guest is allowed to do.        *)
IsAtHome(p) == Knows(p.server, p.uuid) /\ Latest(p.uuid).home = p.server

WritesItsReplica(p) ==
    IsAtHome(p) /\ Observed(p).link >= 0 =>
        \A c \in SecondOf(Latest(p.uuid)) : c.state = "in-sync" \/ MayBeReported(p.uuid, c) => Observed(p).link = c.since

IsNotHeldForSwap(p) ==
    IsAtHome(p) => \A c \in NextOf(Latest(p.uuid)), old \in SecondOf(Latest(p.uuid)) : old.since < c.since => ~MayBeReported(p.uuid, c)

(* `status` is QEMU's run state.  The guest does not write a successor, so *)
(* that copy falls behind as soon as the guest runs.                       *)
ObserveGuest(i, uuid, cause, status, pauses, ended) ==
    LET p     == Process(i, uuid)
        runs  == status = "running"
        holds == (Observed(p).holds \ (ended \cap PassingPauses)) \cup pauses
    IN  /\ cause = "RESUME" => runs
        /\ runs => IsNotPausedByUser(p)
        /\ runs => IsNotSuspended(p)
        /\ runs => IsLetWrite(p)
        /\ runs => WritesItsReplica(p)
        /\ runs => IsNotHeldForSwap(p)
        /\ runs => HasNoLostWrites(holds)
        /\ runs => IsNotFenced(holds)
        /\ runs => HasNoDiskError(holds)
        /\ runs => IsNotHeldForLink(holds)
        /\ runs => IsNotHeldForFreeze(holds)
        /\ Observe(p, [Observed(p) EXCEPT !.runs = runs, !.holds = holds,
                                          !.isSent = @ /\ ~(runs /\ Observed(p).fill = "complete-successor")])

-----------------------------------------------------------------------------
(* A write goes to the `files`, and is answered when `threshold` of them   *)
(* have it.  `since` names the replica, and is 0 without one.              *)
WaitsForEachFile(files, threshold, since) ==
    /\ files = IF since = 0 THEN <<"own">> ELSE <<"own", "replica">>
    /\ threshold = Len(files)

(* `unsentBytes` is -1 unless the line ends a resync.                      *)
ObserveLink(i, uuid, files, threshold, since, unsentBytes) ==
    LET p == Process(i, uuid)
    IN  /\ WaitsForEachFile(files, threshold, since)
        /\ Observe(p, [Observed(p) EXCEPT !.link = since, !.isSent = unsentBytes = 0 /\ ~Observed(p).runs])

(* The driver confirms `request`, which has filled the copy of `since`.    *)
(* The request may be older than the level, or than the process.           *)
HasSentAll(p, request) == Observed(p).fill = request => Observed(p).isSent

IsLinkedWith(p, request, since) == Observed(p).fill = request /\ request = "link-copy" => Observed(p).link = since

(* QEMU outlives the daemon, but its events are lost meanwhile.  Unless    *)
(* `isWhole`, lines of i are missing, and nothing is known any more.  The  *)
(* next daemon names the passing pauses again that it still finds.         *)
ForgetObservations(i, isWhole) ==
    observations' = [p \in {q \in DOMAIN observations : q.server # i \/ isWhole} |->
                        IF p.server = i THEN [observations[p] EXCEPT !.runs = FALSE, !.fill = "", !.holds = @ \ PassingPauses]
                                        ELSE observations[p]]
=============================================================================
