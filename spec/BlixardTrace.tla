---------------------------- MODULE BlixardTrace ----------------------------
(***************************************************************************)
(* Which line of a trace is which step of the specification.  Each line    *)
(* names its action, the arguments it had, and what the node's state was   *)
(* afterwards; Step(e) holds of two states if line e tells the truth about *)
(* the step between them and the specification allows that step.           *)
(*                                                                         *)
(* Lines of all nodes come merged by their logical clocks, which is an     *)
(* order in which every message is sent before it is received.             *)
(***************************************************************************)
EXTENDS Epochs, Reads, Thaws, Observations, Results, Readings, Calls

VARIABLES
    origin,  \* whether the group is a shard, and how many of its first entries the logs here leave out
    trimmed, \* trimmed[i]: i has removed its log up to this index from its disk, where the rows have what it did
    shardSteps, \* history: what the entry at an index did to shards, and the nodes that have said so
    heard    \* heard[i]: the last time, by i's clock, at which i is known to have heard a leader, how long it then waits, and until
                 \* when it may have promised a leader to do so

causeVars == <<causes, refusals, killVars, expiries, terms>>

vars == <<raftVars, clusterVars, taskVars, fileVars, readVars, causeVars, levelVars, quotas, images, shardSteps, origin, trimmed, heard,
          deadlineVars, processVars, guestState, results, removed, guestWriters, unseen, thawVars, observations>>

Init == RaftInit /\ ClusterInit /\ TasksInit /\ DisksInit /\ ReadsInit /\ origin = [isShard |-> FALSE, skipped |-> 0]
        /\ quotas = NoQuotas /\ images = NoImages /\ shardSteps = <<>> /\ evidence = NoMark /\ actionMark = NoMark
        /\ argumentMark = NoMark /\ ObservationsInit
        /\ EffectsInit /\ KillsInit /\ ExpiriesInit
        /\ DeadlinesInit /\ ProcessesInit /\ RequestsInit /\ ResultsInit /\ ThawsInit /\ GapsInit /\ removed = {} /\ guestWriters = <<>>
        /\ trimmed = [i \in Server |-> 0] /\ heard = [i \in Server |-> [atMs |-> 0, waitMs |-> 0, promisedMs |-> 0]]

-----------------------------------------------------------------------------
(* What the JSON of a line means.                                          *)

ToSet(sequence) == {sequence[k] : k \in 1..Len(sequence)}

(* Told of a joint configuration only.                                     *)
OutgoingIn(told) == IF "outgoing" \in DOMAIN told THEN ToSet(told.outgoing) ELSE {}

EntryOf(run) ==
    CASE run.kind = "configuration" -> Configuration(run.term, ToSet(run.voters), ToSet(run.learners), OutgoingIn(run))
      [] run.kind = "vm"            -> [term |-> run.term, kind |-> "vm", command |-> run.command]
      [] OTHER                      -> [term |-> run.term, kind |-> run.kind]

(* Runs of equal entries are told once, with their count.                  *)
RECURSIVE EntriesFrom(_, _)
EntriesFrom(runs, k) ==
    IF k > Len(runs) THEN <<>>
    ELSE LET entry == EntryOf(runs[k])
         IN  [n \in 1..runs[k].count |-> entry] \o EntriesFrom(runs, k + 1)

Entries(runs) == EntriesFrom(runs, 1)

VoteRequestIn(e, type, transfer) ==
    [type |-> type, from |-> e.from, to |-> e.node, term |-> e.messageTerm,
     lastLogIndex |-> e.lastLogIndexAsked, lastLogTerm |-> e.lastLogTermAsked, transfer |-> transfer]

ResponseIn(e, type) ==
    [type |-> type, from |-> e.from, to |-> e.node, term |-> e.messageTerm, voteGranted |-> e.granted]

ShortIn(e, type) == [type |-> type, from |-> e.from, to |-> e.node, term |-> e.messageTerm]

AppendEntriesIn(e) ==
    [type |-> "AppendEntriesRequest", from |-> e.from, to |-> e.node, term |-> e.messageTerm,
     prevLogIndex |-> e.prevLogIndex, prevLogTerm |-> e.prevLogTerm, entries |-> Entries(e.entries),
     leaderCommit |-> e.leaderCommit]

AppendEntriesReplyIn(e) ==
    [type |-> "AppendEntriesResponse", from |-> e.from, to |-> e.node, term |-> e.messageTerm,
     success |-> e.success, matchIndex |-> e.matchIndex]

Configurations(told) ==
    [k \in 1..Len(told) |-> [index |-> told[k].index, voters |-> ToSet(told[k].voters),
                             learners |-> ToSet(told[k].learners), outgoing |-> OutgoingIn(told[k])]]

TableOf(told) ==
    [vm \in {told[k].vm : k \in 1..Len(told)} |->
        LET v == told[CHOOSE k \in 1..Len(told) : told[k].vm = vm]
        IN  Moving(Claimed(Bonded(Record(v.uuid, v.owner, v.desired, v.observed, v.generation, 0), v), v), MoveIn(v), 0)]

(* Lines of a cluster without leases tell of none.                         *)
ToldIn(e, field) == IF field \in DOMAIN e THEN e[field] ELSE <<>>

LeasesIn(e) ==
    LET told == ToldIn(e, "leases")
    IN  [w \in {told[k].node : k \in 1..Len(told)} |->
            LET lease == told[CHOOSE k \in 1..Len(told) : told[k].node = w] IN LeaseIn(lease)]

-----------------------------------------------------------------------------
(* Consensus.                                                              *)

(* The log is trimmed only as far as the rows on the disk reach.           *)
RestartAs(i, e) ==
    \E found \in OnDisk(i) :
        /\ e.commitIndex >= trimmed[i]
        /\ found.term = e.term /\ found.votedFor = e.votedFor
        /\ Len(found.log) = e.lastLogIndex /\ LastTerm(found.log) = e.lastLogTerm
        /\ Restart(i, found, e.commitIndex)

AppendEntriesAs(i, e) ==
    LET entries == Entries(e.entries)
    IN  /\ e.prevLogIndex + Len(entries) <= Len(log[i])
        /\ e.prevLogTerm = TermAt(log[i], e.prevLogIndex)
        /\ e.leaderCommit = commitIndex[i]
        /\ entries = SubSeq(log[i], e.prevLogIndex + 1, e.prevLogIndex + Len(entries))
        /\ AppendEntries(i, e.to, e.prevLogIndex, Len(entries))

(* A leader may send entries that were committed before it resumed.        *)
AppendAssumed(i, e) ==
    LET entries == Entries(e.entries)
    IN  /\ role[i] = Leader
        /\ e.to \in Members(i) \ {i}
        /\ e.leaderCommit = commitIndex[i]
        /\ e.prevLogIndex + Len(entries) <= Len(log[i])
        /\ HasTerm(log[i], e.prevLogIndex, e.prevLogTerm)
        /\ Agree(entries, SubSeq(log[i], e.prevLogIndex + 1, e.prevLogIndex + Len(entries)))
        /\ Send({[type |-> "AppendEntriesRequest", from |-> i, to |-> e.to, term |-> currentTerm[i],
                  prevLogIndex |-> e.prevLogIndex, prevLogTerm |-> e.prevLogTerm, entries |-> entries,
                  leaderCommit |-> e.leaderCommit]})
        /\ UNCHANGED <<currentTerm, votedFor, role, log, commitIndex, configurationIndex, votes, matchIndex,
                       durable, pending, committedLog, leaders>>

(* What the follower says it answered is what the specification answers.   *)
AnswersAsTold(i, e) ==
    LET stale == e.messageTerm < currentTerm[i]
        fits  == /\ ~stale
                 /\ e.prevLogIndex <= Len(log[i])
                 /\ HasTerm(log[i], e.prevLogIndex, e.prevLogTerm)
    IN  /\ e.success = fits
        /\ fits => e.matchIndex = e.prevLogIndex + Len(Entries(e.entries))
        /\ stale => e.matchIndex = 0

GrantsAsTold(i, e) ==
    e.granted <=> /\ e.messageTerm >= currentTerm[i]
                  /\ e.messageTerm > currentTerm[i] \/ votedFor[i] \in {Nil, e.from}
                  /\ UpToDate(e.lastLogIndexAsked, e.lastLogTermAsked, log[i])

(* Who leads, or heard a leader less than an election timeout ago by its   *)
(* own clock, helps nobody else to lead: it refuses a pre-vote, and does   *)
(* not look at a request of a newer term (dissertation, 4.2.3), unless     *)
(* that leader asked for the election.  Leases count on it.  Somebody who  *)
(* has just started may have heard a leader before.  Who knows that nobody *)
(* listens any more where that leader did has only its promises to keep.   *)
HearsNobody(i, e) ==
    /\ role[i] # Leader
    /\ \/ e.localMs >= e.heardMs + heard[i].waitMs
       \/ "leaderGone" \in DOMAIN e /\ e.localMs >= heard[i].promisedMs

IsFree(i, e) ==
    /\ e.heardMs >= heard[i].atMs
    /\ IF e.event = "HandlePreVoteRequest"
       THEN e.granted => HearsNobody(i, e)
       ELSE e.messageTerm > currentTerm[i] /\ ~e.transfer => HearsNobody(i, e)

(* Nobody promises a leader more time than it gives any.                   *)
KeepsPromise(i, e) == e.promiseMs <= heard[i].waitMs /\ e.localMs >= heard[i].atMs

HeardAsTold(e) ==
    heard' = CASE e.event = "Restart" -> [heard EXCEPT ![e.node] = [atMs |-> e.localMs, waitMs |-> e.electionTimeoutMs,
                                                                               promisedMs |-> e.localMs + e.electionTimeoutMs]]
               [] e.event = "Resume" /\ role[e.node] = Unknown ->
                     [heard EXCEPT ![e.node] = [atMs |-> e.heardMs, waitMs |-> e.electionTimeoutMs, promisedMs |-> e.promisedMs]]
               [] e.event = "AcknowledgeRound" -> [heard EXCEPT ![e.node].atMs = e.localMs,
                                                                ![e.node].promisedMs = IF e.promiseMs > 0 THEN e.localMs + e.promiseMs ELSE @]
               [] e.event \in {"HandlePreVoteRequest", "HandleRequestVoteRequest"} -> [heard EXCEPT ![e.node].atMs = e.heardMs]
               [] OTHER -> heard

(* A shard adds a learner, who may have been a member before.              *)
Readmits(i, e) ==
    /\ origin.isShard /\ ToSet(e.voters) = Voters(i)
    /\ \E j \in Server \ Members(i) : ToSet(e.learners) = Learners(i) \cup {j}

(* From level 10 on, the line has the request, and the new members are the *)
(* former ones with that change.  The entry that is committed is this one. *)
ChangesAsAsked(i, e) ==
    IF ~Has(e, "asked") THEN ~HasArguments(applied[i]) ELSE
        LET kind     == e.asked.kind
            named    == ToSet(e.asked.nodes)
            entering == IF Has(e.asked, "entering") THEN ToSet(e.asked.entering) ELSE {}
            Are(voters, learners) == ToSet(e.voters) = voters /\ ToSet(e.learners) = learners
        IN  /\ kind = "replace" <=> e.event = "EnterJoint"
            /\ kind = "replace" <=> Has(e.asked, "entering")
            /\ kind # "replace" => Cardinality(named) = IF kind = "keep" THEN 0 ELSE 1
            /\ CASE kind = "add-learner" -> named \cap Members(i) = {} /\ Are(Voters(i), Learners(i) \cup named)
                 [] kind = "promote"     -> named \subseteq Learners(i) /\ Are(Voters(i) \cup named, Learners(i) \ named)
                 [] kind = "demote"      -> named \subseteq Voters(i) /\ Are(Voters(i) \ named, Learners(i) \cup named)
                 [] OTHER                -> /\ named \subseteq Members(i) /\ entering \subseteq Learners(i)
                                            /\ Are((Voters(i) \ named) \cup entering, Learners(i) \ (named \cup entering))

(* Below level 8, daemons also passed an expiry on to the next leader.     *)
ExpiriesAreFresh(l, entries) ==
    expiries # <<>> /\ HasEvidence(applied[l]) =>
        \A k \in 1..Len(entries) :
            entries[k].kind = "vm" /\ IsStaleExpiry(entries[k].command, currentTerm[l]) => MayBeEarlierDecision(entries[k].command)

RaftAction(i, e) ==
    CASE e.event = "Restart"                     -> RestartAs(i, e)
      [] e.event = "Bootstrap"                   -> e.voters = <<i>> /\ Bootstrap(i)
      [] e.event = "BecomePreCandidate"          -> BecomePreCandidate(i)
      [] e.event = "HandlePreVoteRequest"        -> /\ IsFree(i, e)
                                                    /\ HandlePreVoteRequest(i, VoteRequestIn(e, "PreVoteRequest", FALSE), e.granted)
      [] e.event = "HandlePreVoteResponse"       -> HandlePreVoteResponse(i, ResponseIn(e, "PreVoteResponse"))
      [] e.event = "Timeout"                     -> Timeout(i)
      [] e.event = "HandleRequestVoteRequest"    -> /\ GrantsAsTold(i, e) /\ IsFree(i, e)
                                                    /\ HandleRequestVoteRequest(i, VoteRequestIn(e, "RequestVoteRequest", e.transfer))
      [] e.event = "HandleRequestVoteResponse"   -> HandleRequestVoteResponse(i, ResponseIn(e, "RequestVoteResponse"))
      [] e.event = "BecomeLeader"                -> BecomeLeader(i)
      [] e.event = "StepDown"                    -> StepDown(i)
      [] e.event = "TransferLeadership"          -> TransferLeadership(i, e.to)
      [] e.event = "HandleTimeoutNowRequest"     -> HandleTimeoutNowRequest(i, ShortIn(e, "TimeoutNowRequest"))
      [] e.event = "ClientRequest"               -> LET entries == Entries(e.entries)
                                                    IN  /\ ReportsAreMade(i, entries)
                                                        /\ ExpiriesAreFresh(i, entries)
                                                        /\ ClientRequest(i, entries)
      [] e.event = "ChangeConfiguration"         -> /\ IF Readmits(i, e) THEN \E j \in ToSet(e.learners) : Readmit(i, j)
                                                       ELSE ChangeConfiguration(i, ToSet(e.voters), ToSet(e.learners))
                                                    /\ ChangesAsAsked(i, e)
      [] e.event = "EnterJoint"                  -> EnterJoint(i, ToSet(e.voters), ToSet(e.learners)) /\ ChangesAsAsked(i, e)
      [] e.event = "LeaveJoint"                  -> LeaveJoint(i)
      [] e.event = "AppendEntries"               -> IF Resumed(i) THEN AppendAssumed(i, e) ELSE AppendEntriesAs(i, e)
      [] e.event = "HandleAppendEntriesRequest"  -> AnswersAsTold(i, e) /\ HandleAppendEntriesRequest(i, AppendEntriesIn(e), e.matchIndex)
      [] e.event = "HandleAppendEntriesResponse" -> HandleAppendEntriesResponse(i, AppendEntriesReplyIn(e))
      [] e.event = "AdvanceCommitIndex"          -> AdvanceCommitIndex(i, e.commitIndex) /\ CommitsAfterGap(i, e.commitIndex)
      [] e.event = "Persist"                     -> Persist(i, e.count)
      [] e.event = "OfferSnapshot"               -> OfferSnapshot(i, e.to)
      [] e.event = "HandleInstallSnapshotRequest" -> HandleInstallSnapshotRequest(i, ShortIn(e, "InstallSnapshotRequest"))
      [] e.event = "InstallSnapshot"             -> /\ e.index <= Len(committedLog)
                                                    /\ HasTerm(committedLog, e.index, e.snapshotTerm)
                                                    /\ InstallSnapshot(i, e.index, e.leader)
      [] e.event = "Removed"                     -> Removed(i, e.configurationIndex)

(* Every line of consensus repeats the node's state after its step.        *)
StateAsTold(i, e) ==
    /\ currentTerm'[i] = e.term
    /\ role'[i] = e.role
    /\ Len(log'[i]) = e.lastLogIndex
    /\ commitIndex'[i] = e.commitIndex

-----------------------------------------------------------------------------
(* The cluster.                                                            *)

ClusterEvents == {"Trim", "Apply", "ApplySnapshot", "RestoreRows", "LaunchVm", "VmReady", "AdoptVm", "PauseVm", "StopVm", "KillVm", "FreeVm", "EndSurvivor",
                  "FindOverdueVm", "CloseTrace", "SetDeadline", "AskDriver", "DriverDone", "FreezeVm", "ThawVm",
                  "ObserveGuest", "ObserveLink", "ObserveFirewall", "ServeCall",
                  "VmEnded", "ReportVm", "TimeOutTask", "AwaitVm", "SuspendVm", "ReceiveVm", "AskHandOver", "ContinueVm", "AskLease", "HoldLease", "LoseLease", "ExpireLease", "LapseReservation"}

DiskEvents == {"MakeDisk", "ReceiveDisk", "SyncCopy", "OpenDisk", "UnlinkCopy", "ReplaceDisk", "DeleteDisk", "DestroyData",
               "DestroyFile"}

ImageEvents == {"MakeImage", "FenceWriters", "WritersFenced", "OpenImage", "AdmitWriter", "WriterEnded", "DeleteImage"}

(* ShardsTrace judges the first line of each.  Here they must be about an  *)
(* entry that the node is applying, and agree with those of other members. *)
ShardEvents == {"ClaimShard", "PartKeys", "OpenShard", "DropKeys", "RecoverShard", "WriteKeys",
                "BeginBatch", "LockKeys", "CommitBatch", "AbortBatch", "FinishBatch", "EndBatch"}

(* No node keeps silent about what it came to: whoever applies tells the   *)
(* digest of all that it has then, and of every state in which a VM        *)
(* changed.                                                                *)
IndicesOf(told) == {told[k].index : k \in 1..Len(told)}

DigestsAreTold(e) ==
    {e.index} \cup {e.vmChanges[k].index : k \in 1..Len(e.vmChanges)}
              \cup IndicesOf(ToldIn(e, "leaseChanges")) \cup IndicesOf(ToldIn(e, "roomChanges")) \cup IndicesOf(ToldIn(e, "diskChanges"))
              \cup IndicesOf(ToldIn(e, "imageChanges"))
        \subseteq {e.digests[k].index : k \in 1..Len(e.digests)}

(* A leader calls a lease expired only after it acknowledged no renewal    *)
(* for longer than the worker can take itself to hold it, by the slowest   *)
(* clock that is allowed for, and needs to end what runs there.  Or an     *)
(* operator has asserted that the machine is off.                          *)
WaitedLongEnough(e) ==
    \/ e.asserted # ""
    \/ /\ e.silentMs >= e.failoverAfterMs
       /\ e.failoverAfterMs * 1000 >= e.leaseMs * (1000 + e.driftPermille) + e.killBudgetMs * 1000

(* A leader takes a start back only after all of its time: at least that   *)
(* which the create has told.                                              *)
WaitedForConfirmation(i, e) ==
    /\ e.waitedMs >= e.ttlMs
    /\ Has(vms[i], e.vm) => e.ttlMs >= vms[i][e.vm].size.ttlMs

(* A process is told by the name that its VM has.                          *)
NameAsTold(i, e) == \A vm \in DOMAIN vms[i] : vms[i][vm].uuid = e.uuid => vm = e.vm

(* A guest that is up cannot stand for one that is paused.                 *)
IsStarted(i, e) == HasCauses(applied[i]) /\ IsOwn(i, e.vm, e.uuid, e.generation) => vms[i][e.vm].desired = "running"

(* Only what i has applied can be in its rows.                             *)
(* After a crash, i may trim its log to the same index again.              *)
TrimmedAsTold(e) ==
    trimmed' = IF e.event = "Trim" /\ e.index > trimmed[e.node] THEN [trimmed EXCEPT ![e.node] = e.index]
               ELSE IF origin' # origin THEN [i \in Server |-> 0] ELSE trimmed

(* The digest is a sum over the rows, and before the first entry there are *)
(* none.  Later digests are compared with those of other lines.            *)
EmptyDigest == "0000000000000000"

ClusterAction(i, e) ==
    CASE e.event = "Trim"          -> e.index \in 1..applied[i] /\ UNCHANGED clusterVars
      \* The reader of the traces refuses any later line of i, in every group.
      [] e.event = "CloseTrace"    -> UNCHANGED clusterVars
      [] e.event = "Apply"         -> DigestsAreTold(e) /\ Apply(i, e.index, e.vmChanges, e.digests, Configurations(e.configurations),
                                                                 ToldIn(e, "leaseChanges"), ToldIn(e, "roomChanges"))
      [] e.event = "ApplySnapshot" -> /\ e.index = 0 => e.digest = EmptyDigest
                                      /\ Restore(i, e.index, e.digest, TableOf(e.vms), LeasesIn(e))
      [] e.event = "RestoreRows"   -> /\ e.index = 0 => e.digest = EmptyDigest
                                      /\ RestoreOwn(i, e.index, e.digest, TableOf(e.vms), LeasesIn(e))
      [] e.event = "LaunchVm"      -> IF "once" \in DOMAIN e THEN LaunchVmOnce(i, e.vm, e.uuid, e.generation)
                                      ELSE LaunchVm(i, e.vm, e.uuid, e.generation)
      [] e.event = "VmReady"       -> NameAsTold(i, e) /\ IsStarted(i, e) /\ VmReady(i, e.vm, e.uuid, e.generation)
      [] e.event = "AdoptVm"       -> /\ NameAsTold(i, e)
                                      /\ IF Process(i, e.uuid) \in overdue \cup frozen THEN Adopt(i, e.uuid)
                                         ELSE AdoptVm(i, e.vm, e.uuid, e.generation)
      [] e.event = "FindOverdueVm" -> NameAsTold(i, e) /\ UNCHANGED clusterVars
      [] e.event \in {"AskDriver", "DriverDone", "FreezeVm", "ThawVm"} -> NameAsTold(i, e) /\ UNCHANGED clusterVars
      \* Firewall rules that differ break no step.  If they stay different, the verifier warns.
      [] e.event \in {"ObserveGuest", "ObserveLink", "ObserveFirewall"} ->
                                      HasArguments(applied[i]) /\ NameAsTold(i, e) /\ UNCHANGED clusterVars
      [] e.event = "FreeVm"        -> FreeVm(i, e.vm, e.uuid)
      [] e.event = "EndSurvivor"   -> EndSurvivor(i, e.vm, e.uuid)
      [] e.event = "PauseVm"       -> PauseVm(i, e.vm, e.uuid, e.generation)
      [] e.event = "StopVm"        -> StopVm(i, e.vm, e.uuid, e.generation)
      [] e.event = "KillVm"        -> NameAsTold(i, e) /\ UNCHANGED clusterVars
      [] e.event = "VmEnded"       -> NameAsTold(i, e) /\ VmEnded(i, e.uuid)
      [] e.event = "ReportVm"      -> NameAsTold(i, e) /\ ("holdsLease" \in DOMAIN e => HoldsLease(i))
                                                       /\ ReportVm(i, e.vm, e.uuid, e.generation, e.observed)
      [] e.event = "TimeOutTask"   -> HoldsLease(i) /\ UNCHANGED clusterVars
      [] e.event = "AwaitVm"       -> AwaitVm(i, e.vm, e.uuid, e.generation, e.move)
      [] e.event = "SuspendVm"     -> SuspendVm(i, e.vm, e.uuid, e.generation, e.move)
      [] e.event = "ReceiveVm"     -> NameAsTold(i, e) /\ ReceiveVm(i, e.vm, e.uuid, e.generation, e.move)
      [] e.event = "AskHandOver"   -> NameAsTold(i, e) /\ AskHandOver(i, e.vm, e.uuid, e.generation, e.move)
      [] e.event = "ContinueVm"    -> ContinueVm(i, e.vm, e.uuid, e.generation)
      [] e.event = "ServeCall"     -> ServeCall(i, e, e.index) /\ UNCHANGED clusterVars
      [] e.event = "AskLease"      -> AskLease(i, e.epoch)
      [] e.event = "HoldLease"     -> HoldLease(i, e.epoch)
      [] e.event = "LoseLease"     -> LoseLeaseBeside(i, e.epoch, frozen)
      [] e.event = "SetDeadline"   -> DeadlineFitsLease(i, e.askedMs, e.untilMs) /\ UNCHANGED clusterVars
      [] e.event = "ExpireLease"   -> /\ WaitedLongEnough(e)
                                      /\ WaitedByItsClock(i, e)
                                      /\ ExpireLease(i, e.worker, e.epoch)
      [] e.event = "LapseReservation" -> WaitedForConfirmation(i, e) /\ LapseReservation(i, e.vm, e.uuid, e.generation)

(* What such a step is to a task. The launch of a task tells when it was.  *)
TaskAction(i, e) ==
    CASE e.event = "Apply"       -> SubmitTasks(i, e.index)
      [] e.event = "LaunchVm"    -> IF "atMs" \in DOMAIN e THEN LaunchTask(i, e.uuid, e.generation, e.atMs)
                                    ELSE ~IsTask(e.uuid) /\ UNCHANGED taskVars
      [] e.event = "VmReady"     -> BeginTask(e.uuid, e.generation)
      [] e.event = "TimeOutTask" -> TimeOutTask(i, e.vm, e.uuid, e.generation, e.atMs)
      [] e.event = "ReportVm"    -> ReportTask(e.uuid, e.generation, "timedOut" \in DOMAIN e /\ ~MayHaveActedOn(i, e.uuid, e.generation))
      [] OTHER                   -> UNCHANGED taskVars

LinkedIn(e) == IF "linkedSince" \in DOMAIN e THEN e.linkedSince ELSE 0

(* What such a step is to a disk.  A guest writes every copy in sync.      *)
ClusterDiskAction(i, e) ==
    CASE e.event = "Apply"      -> ApplyToDisks(i, e.index, ToldIn(e, "diskChanges"), e.vmChanges)
      [] e.event = "LaunchVm"   -> RunGuest(i, e.uuid, LinkedIn(e))
      [] e.event = "ContinueVm" -> ContinueGuest(i, e.uuid)
      [] e.event = "VmEnded" /\ e.how \in {"signal", "host-kill", "lease-expired"} -> GuestIsKilled(i, e.uuid)
      [] OTHER                  -> UNCHANGED fileVars

(* The target has applied the report that the guest has ended, or has its  *)
(* memory.  Unlike SourceIsStill, this holds in every order of the lines.  *)
HasSeenEnd(i, e) ==
    LET vm == vms[i][e.vm]
    IN  /\ Has(vms[i], e.vm) /\ vm.move.index = e.since
        /\ IF vm.move.live THEN Still(i, e.uuid, e.since, "got", vm.generation) \in standing \/ MayHaveHad(i, e.since)
           ELSE vm.desired = "stopped" /\ IsOver(vm)

(* A guest that arrives with its memory continues the run of its stamps.   *)
HeedsStamps(i, e) ==
    CASE "runs" \in DOMAIN e   -> StartHeedsStamp(i, e.uuid, e.runs)
      [] "found" \in DOMAIN e  -> ResyncHeedsStamp(i, e.uuid, e.to, e.found)
      [] e.event = "OpenDisk" -> IsStamped(i, e.uuid) => StandingAt(i, e.uuid) # {} \/ HasProcess(i, e.uuid)
      [] OTHER                -> TRUE

(* From level 10 on, a deletion that rests on another file has its stamp.  *)
NamesWhatStays(i, e) ==
    /\ Has(e, "stays") => HasArguments(applied[i]) /\ e.step \in {"delete", "leave-pool"}
    /\ Has(e, "leaves") <=> Has(e, "stays") /\ e.step = "leave-pool"
    /\ HasArguments(applied[i]) /\ (e.step = "leave-pool" \/ (e.step = "delete" /\ LeavesOwnFile(i, e.vm, e.uuid))) => Has(e, "stays")

KeepsNewestData(i, e) ==
    /\ Has(e, "leaves") => OtherSideIsAsNew(e.stays, e.leaves)
    /\ Has(e, "stays") /\ e.step = "delete" /\ LeavesOwnFile(i, e.vm, e.uuid) => OwnFileIsCurrent(i, e.uuid, e.stays)

DiskAction(i, e) ==
    /\ NameAsTold(i, e)
    /\ CASE e.event = "MakeDisk"    -> MakeDisk(i, e.uuid, e.since)
         [] e.event = "ReceiveDisk" -> HasSeenEnd(i, e) /\ ReceiveDisk(i, e.uuid, e.since)
         [] e.event = "SyncCopy"    -> SyncCopy(i, e.uuid, e.to, e.since)
         [] e.event = "OpenDisk"    -> OpenDisk(i, e.uuid, LinkedIn(e))
         [] e.event = "UnlinkCopy"  -> UnlinkCopy(i, e.uuid)
         [] e.event = "ReplaceDisk" -> ReplaceDisk(i, e.uuid, e.since)
         [] e.event = "DeleteDisk"  -> DeleteDisk(i, e.vm, e.uuid)
         [] e.event = "DestroyData" -> DestroyData(i, e.vm, e.uuid, e.step, e.ground) /\ NamesWhatStays(i, e) /\ KeepsNewestData(i, e)
         [] e.event = "DestroyFile" -> HasArguments(applied[i]) /\ IsFileOfStep(e.step, e.file) /\ UNCHANGED fileVars
    /\ HeedsStamps(i, e)

-----------------------------------------------------------------------------
(* Reads.                                                                  *)

ReadEvents == {"ReadIndex", "AcknowledgeRound", "ServeRead", "ServeLeaseRead", "AskReadIndex", "ServeForwardedRead"}

ReadAction(i, e) ==
    CASE e.event = "ReadIndex"          -> ReadIndex(i, e.round, e.sentMs)
      [] e.event = "AcknowledgeRound"   -> /\ KeepsPromise(i, e)
                                           /\ AcknowledgeRound(i, e.from, e.term, e.round, e.promiseMs)
      [] e.event = "ServeRead"          -> ServeRead(i, e.round, e.index, applied[i])
      [] e.event = "ServeLeaseRead"     -> ServeLeaseRead(i, e.round, e.localMs, e.driftPpm, applied[i])
      [] e.event = "AskReadIndex"       -> AskReadIndex(i, e.to)
      [] e.event = "ServeForwardedRead" -> ServeForwardedRead(i, e.from, e.messageTerm, e.round, e.index, applied[i])

(* A read changes nothing of consensus.                                    *)
StillAsTold(i, e) ==
    currentTerm[i] = e.term /\ role[i] = e.role /\ Len(log[i]) = e.lastLogIndex /\ commitIndex[i] = e.commitIndex

-----------------------------------------------------------------------------
(* The cluster is founded anew after its quorum was lost: the first line   *)
(* of a run.  Or a shard is founded.                                       *)
RecoveredTable(told) ==
    [vm \in {told[k].vm : k \in 1..Len(told)} |->
        LET v == told[CHOOSE k \in 1..Len(told) : told[k].vm = vm]
        IN  [Claimed(Bonded(Record(v.uuid, v.owner, v.desired, v.observed, v.generation, v.seen), v), v) EXCEPT
                !.size = SizeOf(v), !.room = IF "room" \in DOMAIN v THEN v.room ELSE "", !.move = MoveIn(v)]]

(* What workers offer, and what the recovered VMs take of it.              *)
RecoveredOffers(told, table) ==
    [w \in {told[k].node : k \in 1..Len(told)} |->
        LET offer == told[CHOOSE k \in 1..Len(told) : told[k].node = w]
            used  == Reserved(table, DOMAIN table, w)
        IN  [Offer(offer.cpus, offer.memoryMib) EXCEPT !.usedCpus = used[1], !.usedMemoryMib = used[2]]]

RecoverAs(i, e) ==
    /\ e.epoch > 1 \/ "share" \in DOMAIN e
    /\ "former" \in DOMAIN e <=> "level" \in DOMAIN e /\ "share" \notin DOMAIN e
    /\ "former" \in DOMAIN e => e.former.index < e.lastLogIndex /\ "leaseTerms" \in DOMAIN e
    /\ Recover(i, e.lastLogIndex, e.term, e.formerTerm, IF "share" \in DOMAIN e THEN {i} ELSE Server)
    /\ LET table == RecoveredTable(e.vms)
       IN  RecoverRows(i, e.lastLogIndex, e.digest, table, LeasesIn(e), RecoveredOffers(ToldIn(e, "offers"), table))
    /\ UNCHANGED <<readVars, taskVars, fileVars>>

-----------------------------------------------------------------------------
(* The line Recover of the next epoch, which the verifier also gives to    *)
(* this one.  With shards, the recovered log continues above all of them,  *)
(* and only `former` has the last entry of this group.                     *)
LeaveEpoch(i, e) ==
    LET table == RecoveredTable(e.vms)
        new   == [last  |-> IF "former" \in DOMAIN e THEN e.former.index ELSE e.lastLogIndex - 1, term |-> e.formerTerm,
                  table |-> table, held |-> LeasesIn(e), offers |-> RecoveredOffers(ToldIn(e, "offers"), table),
                  isWhole |-> "leaseTerms" \in DOMAIN e]
    IN  /\ KeepsDurableEntries(i, new)
        /\ KeepsAppliedRows(i, new)
        /\ KeepsLeaseTerms(i, ToldIn(e, "leaseTerms"))
        /\ "former" \in DOMAIN e => KeepsAppliedDigest(new, e.former.digest)
        /\ UNCHANGED <<raftVars, clusterVars, taskVars, fileVars, readVars>>

-----------------------------------------------------------------------------
(* Now and then a node tells all that a check needs in order to begin      *)
(* there.  It must be what is known of it.  If its earlier lines were       *)
(* removed unchecked, it is assumed.                                       *)
ToldTables(e) ==
    LET table == RecoveredTable(e.vms)
    IN  [ok |-> TRUE, table |-> table, held |-> LeasesIn(e), offers |-> RecoveredOffers(ToldIn(e, "offers"), table), upTo |-> 0]

ToldConfiguration(e) ==
    Configuration(0, ToSet(e.configuration.voters), ToSet(e.configuration.learners), OutgoingIn(e.configuration))

(* No entry of l after index c sets the members, up to index `commit`.     *)
IsLatestConfiguration(l, c, commit) == \A k \in (c + 1)..Min(commit, Len(l)) : l[k].kind # "configuration"

(* What other nodes have committed is a part of the state of this one.     *)
FitsCommittedMembers(e) ==
    LET c == e.configuration.index
    IN  /\ c <= e.commitIndex
        /\ c \in 1..Len(committedLog) /\ committedLog[c].kind # "assumed" =>
              [committedLog[c] EXCEPT !.term = 0] = ToldConfiguration(e)

ResumeAs(i, e) ==
    /\ FitsCommittedMembers(e) /\ IsLatestConfiguration(committedLog, e.configuration.index, e.commitIndex)
    /\ Resume(i, e.term, e.votedFor, e.role, e.leader, e.commitIndex, e.commitTerm, Entries(e.entries),
              e.configuration.index, ToldConfiguration(e), e.round)
    /\ ResumeRows(i, e.commitIndex, e.digest, ToldTables(e), HasRestarted(i))
    /\ ResumeReads(i, e.term, e.round, e.commitIndex, e.electionTimeoutMs)
    /\ ResumeDisks(i, e.commitIndex)
    /\ UNCHANGED taskVars

TellsWhatIsKnown(i, e) ==
    LET entries == Entries(e.entries)
        told    == ToldTables(e)
        c       == e.configuration.index
    IN  /\ StillAsTold(i, e)
        /\ votedFor[i] = e.votedFor
        /\ e.leader = Nil \/ [term |-> e.term, server |-> e.leader] \in leaders \/ e.leader \in Believed
        /\ pending[i] = <<>>
        /\ HasTerm(log[i], e.commitIndex, e.commitTerm)
        /\ Agree(entries, SubSeq(log[i], e.commitIndex + 1, Len(log[i])))
        /\ c \in 0..e.commitIndex
        /\ c > 0 => [log[i][c] EXCEPT !.term = 0] = ToldConfiguration(e)
        /\ c # configurationIndex[i] => IsLatestConfiguration(log[i], c, e.commitIndex)
        /\ e.role = Leader => e.round = (IF readRound[i].term = e.term THEN readRound[i].number ELSE 0)
        (* The group of a recovered cluster has another name.  A node that joins *)
        (* it has started in the former one.                                     *)
        /\ heard[i].waitMs \in {0, e.electionTimeoutMs}
        /\ heard[i].atMs <= e.heardMs /\ heard[i].promisedMs <= e.promisedMs
        /\ applied[i] = e.commitIndex
        /\ Has(digests, e.commitIndex) /\ digests[e.commitIndex] = e.digest
        /\ AreRecordsAsTold(vms[i], told.table) /\ leases[i] = told.held /\ SameOffers(offers[i], told.offers)
        /\ UNCHANGED <<raftVars, clusterVars, taskVars, fileVars, readVars>>

(* Node i restores rows that do not follow from the known lines.  It stays  *)
(* unknown until it resumes.                                               *)
GoesOnUnknown(e) ==
    /\ e.event \in {"InstallSnapshot", "ApplySnapshot", "RestoreRows"}
    /\ e.index > 0
    /\ \/ SomeAreAssumed /\ \E j \in Server : IsBelieved(j) \/ MayHaveHad(j, e.index)
       \* All members of a shard but its founder begin with a snapshot.
       \/ (\E j \in Lost : IsBelieved(j)) /\ (origin.isShard \/ committedLog = <<>>) /\ e.event # "RestoreRows"
    /\ IF e.event = "InstallSnapshot" THEN e.index > Len(committedLog)
       ELSE \/ ~AreKnownAt(e.index)
            \/ \E k \in (e.index + 1)..Len(log[e.node]) : log[e.node][k].kind = "assumed"

-----------------------------------------------------------------------------
(* The log of a shard begins where that of its parent was, and a recovery  *)
(* leaves out RecoveryGap indices.  No line refers to these entries, so    *)
(* the logs here leave them out: the founding is entry 2.  If its line is  *)
(* missing, only the gaps are left out.                                    *)
RecoveryGap == 1000000000

OriginAfter(line) ==
    IF line.event \notin {"Recover", "Resume"} \/ committedLog # <<>> THEN origin
    ELSE IF "shard" \notin DOMAIN line
    THEN LET first == IF line.event = "Recover" THEN line.lastLogIndex ELSE line.configuration.index
         IN  [origin EXCEPT !.skipped = (Max(first - 1, 0) \div RecoveryGap) * RecoveryGap]
    ELSE [isShard |-> TRUE,
          skipped |-> IF line.event = "Recover" THEN Max(line.lastLogIndex - 2, 0)
                      ELSE ((line.configuration.index - 1) \div RecoveryGap) * RecoveryGap]

IndexFields == {"index", "lastLogIndex", "commitIndex", "lastLogIndexAsked", "prevLogIndex", "leaderCommit",
                "matchIndex", "configurationIndex", "evidenceSince", "actionsSince", "argumentsSince"}

Renumbered(line, skipped) ==
    LET Less(k)     == IF k > skipped THEN k - skipped ELSE Min(k, 1)
        Moved(told) == [told EXCEPT !.index = Less(@)]
    IN  [field \in DOMAIN line |->
            CASE field \in IndexFields                   -> Less(line[field])
              [] field \in {"digests", "configurations"} -> [k \in 1..Len(line[field]) |-> Moved(line[field][k])]
              [] field \in {"configuration", "members"}  -> Moved(line[field])
              [] OTHER                                   -> line[field]]

(* A cluster that is recovered or restored continues above all its shards, *)
(* so meta has their gaps, too.  Its leases, moves and copies are named by *)
(* indices, also by those from before a gap, which keep their order.       *)
RECURSIVE WithoutGaps(_, _, _)
WithoutGaps(told, skipped, isVm) ==
    [field \in DOMAIN told |->
        CASE field \in {"configuration", "members", "former", "command", "before", "after"} \/ (field = "move" /\ isVm) ->
                 WithoutGaps(told[field], skipped, FALSE)
          [] field \in {"digests", "configurations", "entries", "vms", "vmChanges", "leases", "leaseChanges",
                        "roomChanges", "diskChanges", "quotaChanges", "imageChanges", "poolChanges",
                        "copies", "synced", "refusals", "leaseTerms"} ->
                 [k \in 1..Len(told[field]) |-> WithoutGaps(told[field][k], skipped, field \in {"vms", "vmChanges"})]
          [] \/ field \in IndexFields \cup {"generation", "since", "linkedSince", "causesSince"}
             \/ field = "move" /\ ~isVm
             \/ field = "epoch" /\ "formerTerm" \notin DOMAIN told ->
                 IF told[field] > skipped THEN told[field] - skipped ELSE told[field] % RecoveryGap
          [] OTHER -> told[field]]

-----------------------------------------------------------------------------
(* All members say the same about an entry that concerns shards.  Only     *)
(* WriteKeys may be left out, because each member writes it for the first  *)
(* write to a slot since its own start.                                    *)
Unstamped(e) == [field \in DOMAIN e \ {"node", "incarnation", "seq", "clock"} |-> e[field]]

(* A checkpoint of level 5 has no history of these steps.                  *)
MembersAgreeOnStep(e) ==
    IF Has(shardSteps, e.index) THEN shardSteps[e.index].step = Unstamped(e)
    ELSE e.event = "WriteKeys" \/ e.index \notin (diskSpan.from + 1)..diskSpan.upTo \/ \A k \in DOMAIN shardSteps : k > e.index

MembersAgreeOnSpan(i, n) ==
    \A k \in (applied[i] + 1)..n : Has(shardSteps, k) => i \in shardSteps[k].nodes \/ shardSteps[k].step.event = "WriteKeys"

NoteShardStep(i, e) ==
    /\ MembersAgreeOnStep(e)
    /\ shardSteps' = IF Has(shardSteps, e.index) THEN [shardSteps EXCEPT ![e.index].nodes = @ \cup {i}]
                     ELSE IF e.index > diskSpan.upTo THEN Put(shardSteps, e.index, [step |-> Unstamped(e), nodes |-> {i}])
                     ELSE shardSteps

HistoryEvents == ShardEvents \cup {"Apply", "Resume"}

(* If a node resumes beyond the known entries, shares may have changed.    *)
HistoryAction(i, e) ==
    IF e.event = "Resume"
    THEN quotas' = (IF e.commitIndex > diskSpan.upTo /\ role[i] = Unknown THEN NoQuotas ELSE quotas) /\ UNCHANGED shardSteps
    ELSE IF role[i] = Unknown THEN UNCHANGED <<quotas, shardSteps>>
    ELSE IF e.event # "Apply" THEN NoteShardStep(i, e) /\ UNCHANGED quotas
    ELSE /\ shardSteps # <<>> => MembersAgreeOnSpan(i, e.index)
         /\ e.vmChanges # <<>> => AddressesAreInRange(e.vmChanges)
         /\ ApplyToQuotas(i, e.index, ToldIn(e, "quotaChanges"), vms'[i])
         /\ UNCHANGED shardSteps

-----------------------------------------------------------------------------
(* Why a guest or a lease has ended, and why an entry had no effect.       *)

(* Without either field, the rules of a lower level would apply.           *)
StartsOnce(i, e) == HasCauses(applied[i]) => ("once" \in DOMAIN e) # ("atMs" \in DOMAIN e)

KillAction(i, e) ==
    CASE e.event = "LaunchVm"  -> StartsOnce(i, e) /\ FollowProcess(i, e.uuid, e.generation)
      [] e.event = "AwaitVm"   -> FollowProcess(i, e.uuid, e.generation + 1)
      [] e.event = "StopVm"    -> NoteStop(i, e.vm, e.uuid)
      [] e.event = "KillVm"    -> KillVm(i, e.vm, e.uuid, e.reason)
      [] e.event = "VmEnded"   -> NoteEnd(i, e.vm, e.uuid, e.how, IF "reason" \in DOMAIN e THEN e.reason ELSE "")
      [] e.event = "ReportVm"  -> NoteReport(i, e.vm, e.uuid, e.generation, e.observed, "holdsLease" \in DOMAIN e)
      [] e.event = "HoldLease" -> NoteLease(i)
      [] e.event = "Restart"   -> ForgetKills(i)
      [] OTHER                 -> UNCHANGED killVars

(* The worker has looked at its clock for this step.                       *)
UsesLease(e) == (e.event = "ReportVm" /\ "holdsLease" \in DOMAIN e) \/ (e.event = "LaunchVm" /\ "once" \in DOMAIN e)

ExpiryAction(i, e) ==
    CASE e.event = "ExpireLease" -> /\ WaitsByTerms(i, e.worker, e.leaseMs, e.killBudgetMs)
                                    /\ NoteExpiry(e.worker, e.epoch, currentTerm[i], e.asserted # "")
      [] e.event = "HoldLease"   -> MayStillHold(i, e.epoch) /\ UNCHANGED expiries
      [] OTHER                   -> (UsesLease(e) => MayStillHold(i, holding[i])) /\ UNCHANGED expiries

ApplyCauses(i, e) ==
    LET raise   == IF "causesSince" \in DOMAIN e THEN e.causesSince ELSE 0
        granted == ToldIn(e, "leaseChanges")
    IN  /\ IF raise = 0 THEN SkipsNoRaise(causes, i, e.index) /\ UNCHANGED causes
           ELSE MayRaise(causes, i, e.index, raise) /\ causes' = RaisedAt(raise)
        /\ ApplyEffects(i, e.index, [changes |-> e.vmChanges, granted |-> granted, booked |-> ToldIn(e, "roomChanges"),
                                     refused |-> ToldIn(e, "refusals"), since |-> IF raise = 0 THEN causes.since ELSE raise])
        /\ ApplyTerms(i, e.index, raise, granted, ToldIn(e, "leaseTerms"))
        /\ "diskChanges" \in DOMAIN e =>
              \A m \in 1..Len(e.diskChanges) : HasCauses(e.diskChanges[m].index) => KeepsCopyOrder(e.diskChanges[m])
        /\ IF granted = <<>> THEN UNCHANGED expiries ELSE CommitExpiries(granted)
        /\ UNCHANGED killVars

StateEvents == {"Resume", "Recover", "RestoreRows", "ApplySnapshot"}

(* The last entry of the state in such a line.                             *)
StateIndex(e) == IF "index" \in DOMAIN e THEN e.index ELSE e.commitIndex

StateCauses(i, e) ==
    LET n == StateIndex(e)
    IN  /\ FitsState(causes, n, "leaseTerms" \in DOMAIN e)
        /\ causes' = AfterState(causes, n, "leaseTerms" \in DOMAIN e)
        /\ IF "leaseTerms" \in DOMAIN e THEN ReadTerms(LeasesIn(e), n, e.leaseTerms) ELSE UNCHANGED terms
        /\ IF role[i] = Unknown THEN ForgetKills(i) ELSE UNCHANGED killVars
        /\ UNCHANGED <<refusals, expiries>>

WorkerEvents == {"Restart", "LaunchVm", "AwaitVm", "StopVm", "KillVm", "VmEnded", "ReportVm", "HoldLease", "ExpireLease"}

CauseEvents == {"Apply", "HandleAppendEntriesRequest"} \cup StateEvents \cup WorkerEvents

CauseAction(i, e) ==
    IF e.event \notin CauseEvents \/ role'[i] = Unknown THEN UNCHANGED causeVars
    ELSE IF e.event = "HandleAppendEntriesRequest" THEN HearCommit(i, e.leaderCommit) /\ UNCHANGED <<causes, refusals, killVars, terms>>
    ELSE IF e.event = "Apply" THEN ApplyCauses(i, e)
    ELSE IF e.event \in StateEvents THEN StateCauses(i, e)
    ELSE KillAction(i, e) /\ ExpiryAction(i, e) /\ UNCHANGED <<causes, refusals, terms>>

-----------------------------------------------------------------------------
(* From which entry on the group is at the levels 8, 9 and 10.             *)

LevelEvents == StateEvents \cup {"Apply"}

ShowsLevel(e, level) == "level" \in DOMAIN e /\ e.level >= level

(* Line e of i fits the `mark` of a level.  Its `field` names the entry    *)
(* that raises the group to this level.                                    *)
FitsMark(i, e, mark, level, field) ==
    IF e.event # "Apply" THEN FitsState(mark, StateIndex(e), ShowsLevel(e, level))
    ELSE IF field \in DOMAIN e THEN MayRaise(mark, i, e.index, e[field]) ELSE SkipsNoRaise(mark, i, e.index)

MarkAfter(e, mark, level, field) ==
    IF e.event # "Apply" THEN AfterState(mark, StateIndex(e), ShowsLevel(e, level))
    ELSE IF field \in DOMAIN e THEN RaisedAt(e[field]) ELSE mark

LevelAction(i, e) ==
    IF role'[i] = Unknown THEN UNCHANGED levelVars
    ELSE /\ FitsMark(i, e, evidence, 8, "evidenceSince")
         /\ FitsMark(i, e, actionMark, 9, "actionsSince")
         /\ FitsMark(i, e, argumentMark, 10, "argumentsSince")
         /\ evidence'     = MarkAfter(e, evidence, 8, "evidenceSince")
         /\ actionMark'   = MarkAfter(e, actionMark, 9, "actionsSince")
         /\ argumentMark' = MarkAfter(e, argumentMark, 10, "argumentsSince")

-----------------------------------------------------------------------------
(* What a step is to the deadline of a process.                            *)

DeadlineEvents == {"FindOverdueVm", "KillVm", "VmEnded", "Restart", "Resume"}

DeadlineAction(i, e) ==
    IF role[i] = Unknown \/ e.event = "Restart" THEN ForgetDeadlines(i)
    ELSE CASE e.event = "FindOverdueVm" -> /\ FindOverdueVm(i, e.vm, e.uuid, e.killBudgetMs, e.runs)
                                           /\ HasArguments(applied[i]) => Has(e, "mayRunMs")
                                           /\ Has(e, "mayRunMs") => RunsOnlyUntilKill(e.overdueMs, e.mayRunMs, e.runs)
           [] e.event = "KillVm"        -> NoteKill(i, e.vm, e.uuid)
           [] e.event = "VmEnded"       -> EndDeadline(i, e.uuid, e.how)
           [] OTHER                     -> UNCHANGED deadlineVars

-----------------------------------------------------------------------------
(* What a step is to the process of a guest.                               *)

ProcessEvents == {"Apply", "Restart", "Resume", "LoseLines", "LaunchVm", "AwaitVm", "AdoptVm", "VmReady", "ReportVm", "VmEnded"}

SaysItRuns(e) == e.event = "VmReady" \/ (e.event = "ReportVm" /\ e.observed \in {"starting", "running"})

ProcessAction(i, e) ==
    IF role[i] = Unknown \/ e.event \in {"Restart", "LoseLines"} THEN ForgetProcesses(i)
    ELSE CASE e.event = "Apply"                    -> NoteRestarts(i, e.vmChanges)
           [] e.event \in {"LaunchVm", "AdoptVm"}  -> NoteProcess(Process(i, e.uuid), e.generation)
           [] e.event = "AwaitVm"                  -> NoteProcess(Process(i, e.uuid), e.generation + 1)
           [] e.event = "VmEnded"                  -> ForgetProcess(Process(i, e.uuid))
           [] OTHER -> (SaysItRuns(e) => IsNewAfterRestart(Process(i, e.uuid), e.generation)) /\ UNCHANGED processVars

-----------------------------------------------------------------------------
(* What a step is to the requests that a driver gets.                      *)

RequestEvents == (ProcessEvents \ {"Apply", "AdoptVm"}) \cup {"AskDriver", "PauseVm", "ContinueVm"}

ImageIn(e) == IF Has(e, "image") THEN e.image ELSE ""

Launches == {"launch", "launch-waiting"}

(* The fields that the line of a request has from level 10 on.             *)
ArgumentsOf(request) ==
    CASE request = "stop"                           -> {"force"}
      [] request = "permit-freeze"                  -> {"epoch"}
      [] request = "check-volume"                   -> {"hasRun"}
      [] request = "take-equal-mark"                -> {"since"}
      [] request \in {"fence-writers", "let-write"} -> {"addresses"}
      [] request \in {"link-copy", "fill-copy", "fill-successor", "complete-successor"} -> {"to", "since"}
      [] OTHER                                      -> {}

HasItsArguments(i, e) ==
    /\ DOMAIN e \cap {"force", "epoch", "hasRun", "to", "since", "addresses"} = IF HasArguments(applied[i]) THEN ArgumentsOf(e.request) ELSE {}
    /\ Has(e, "linkedSince") => HasArguments(applied[i]) /\ e.request = "launch"

ArgumentsFit(i, e) ==
    CASE e.request = "stop"            -> ForcesWhatStands(i, e.uuid, e.force)
      [] e.request = "permit-freeze"   -> IsUnderOwnLease(i, e.epoch)
      [] e.request = "check-volume"    -> ExpectsItsDisk(i, e.uuid, e.hasRun)
      [] e.request = "take-equal-mark" -> TakesMarkOfReplica(i, e.uuid, e.since)
      [] e.request = "fence-writers"   -> BlocksFormerWriters(i, e, ToSet(e.addresses))
      [] e.request = "let-write"       -> AdmitsCommittedWriters(i, e, ToSet(e.addresses))
      [] e.request = "launch"          -> LaunchesOnItsImage(i, e.uuid, ImageIn(e)) /\ LaunchesWithReplica(i, e.uuid, LinkedIn(e))
      [] e.request = "launch-waiting"  -> LaunchesOnItsImage(i, e.uuid, ImageIn(e))
      [] OTHER                         -> Has(e, "to") => FillsCopyOfLog(i, e.uuid, e.to, e.since)

AskAsTold(i, e) ==
    /\ IF e.request \in DiskRequests
       THEN /\ ~Has(e, "generation")
            /\ AskAboutDisk(i, e.vm, e.uuid, ImageIn(e), e.request)
            /\ UNCHANGED guestState
       ELSE /\ ~Has(e, "image") \/ (HasArguments(applied[i]) /\ e.request \in Launches)
            /\ e.request = "launch" => HasRecordedDisk(i, e.uuid)
            /\ AskDriver(i, e.vm, e.uuid, e.request, IF Has(e, "generation") THEN e.generation ELSE 0)
    /\ HasItsArguments(i, e)
    /\ HasArguments(applied[i]) => ArgumentsFit(i, e) = TRUE

RequestAction(i, e) ==
    IF role[i] = Unknown \/ e.event = "LoseLines" THEN ForgetRequests(i, FALSE)
    ELSE CASE e.event = "Restart"                 -> ForgetRequests(i, TRUE)
           [] e.event \in {"LaunchVm", "AwaitVm"} -> SetState(Process(i, e.uuid), "announced")
           [] e.event = "ContinueVm"              -> SetState(Process(i, e.uuid), "continuing")
           [] e.event = "AskDriver"               -> AskAsTold(i, e)
           [] e.event = "PauseVm"                 -> NotePause(Process(i, e.uuid))
           [] e.event = "VmEnded"                 -> guestState' = Without(guestState, Process(i, e.uuid))
           [] OTHER -> (SaysItRuns(e) => WasLetRun(Process(i, e.uuid))) /\ UNCHANGED guestState

ResultEvents == {"Restart", "Resume", "LoseLines", "AskDriver", "DriverDone", "SuspendVm", "ReceiveVm", "ReceiveDisk", "SyncCopy",
                 "WritersFenced", "KillVm"}

SubjectsIn(e) == IF Has(e, "to") THEN {<<e.to, e.since>>} ELSE ToSet(ToldIn(e, "addresses"))

ResultAction(i, e) ==
    IF role[i] = Unknown \/ e.event \in {"Restart", "LoseLines"} THEN ForgetResults(i)
    ELSE CASE e.event = "AskDriver"     -> AskForResult(i, e.uuid, e.request)
           [] e.event = "DriverDone"    -> HasItsArguments(i, e) /\ DriverDone(i, e.uuid, e.request, SubjectsIn(e))
           [] e.event = "SuspendVm"     -> ClaimResult(i, e.uuid, "memory-sent")
           [] e.event = "ReceiveVm"     -> ClaimResult(i, e.uuid, "memory-received")
           [] e.event = "ReceiveDisk"   -> ClaimDisk(i, e.uuid, e.since)
           [] e.event = "SyncCopy"      -> ClaimResult(i, e.uuid, "replica-filled") /\ IsAboutSame(i, e.uuid, "filled-copy", SubjectsIn(e))
           [] e.event = "WritersFenced" -> ClaimResult(i, e.uuid, "writers-blocked") /\ IsAboutSame(i, e.uuid, "blocked-addresses", SubjectsIn(e))
           [] e.event = "KillVm" /\ e.reason = "unhealthy" ->
                 HasFailedProbe(i, e.uuid, StateOf(Process(i, e.uuid)) # "unknown") /\ UNCHANGED results
           [] OTHER                     -> UNCHANGED results

-----------------------------------------------------------------------------
(* What a step is to the freezer of a guest.                               *)

ThawEvents == {"Restart", "Resume", "LoseLines", "AskDriver", "FreezeVm", "ThawVm", "KillVm", "LaunchVm", "AwaitVm", "VmEnded"}

AskAboutFreezer(i, e) ==
    CASE e.request = "permit-freeze" -> PermitFreeze(i, e.vm, e.uuid)
      [] e.request = "forbid-freeze" -> ForbidFreeze(Process(i, e.uuid))
      [] OTHER -> (e.request = "send-memory" => CannotBeFrozen(Process(i, e.uuid))) /\ UNCHANGED thawVars

ThawAction(i, e) ==
    IF role[i] = Unknown \/ e.event = "LoseLines" THEN ForgetFreezes(i, FALSE)
    ELSE CASE e.event = "Restart"   -> ForgetFreezes(i, TRUE)
           [] e.event = "Resume"    -> UNCHANGED thawVars
           [] e.event = "AskDriver" -> AskAboutFreezer(i, e)
           [] e.event = "KillVm"    -> (e.reason = "frozen" => IsFrozen(Process(i, e.uuid))) /\ UNCHANGED thawVars
           [] e.event = "FreezeVm"  -> FreezeVm(i, e.uuid)
           [] e.event = "ThawVm"    -> ThawVm(i, e.vm, e.uuid, e.askedMs, e.localMs)
           [] OTHER                 -> ForgetFreeze(Process(i, e.uuid))

-----------------------------------------------------------------------------
(* What QEMU has shown of a guest, and the steps by which that is judged.  *)

ObservationEvents == {"Restart", "Resume", "LoseLines", "AskDriver", "DriverDone", "SuspendVm", "ContinueVm", "VmEnded",
                      "ObserveGuest", "ObserveLink"}

AskAboutObserved(p, e) ==
    CASE e.request \in Launches                           -> NoteLaunch(p, e.request = "launch-waiting", Has(e, "image"))
      [] e.request = "let-write"                          -> EndHold(p, "admission")
      [] e.request \in {"link-copy", "complete-successor"} -> NoteFill(p, e.request)
      [] OTHER                                            -> UNCHANGED observations

NamedIn(e, field) == IF Has(e, field) THEN {e[field][k] : k \in DOMAIN e[field]} ELSE {}

ObservationAction(i, e) ==
    IF role[i] = Unknown \/ e.event = "LoseLines" THEN ForgetObservations(i, FALSE)
    ELSE CASE e.event = "Restart"      -> ForgetObservations(i, TRUE)
           [] e.event = "Resume"       -> UNCHANGED observations
           [] e.event = "AskDriver"    -> AskAboutObserved(Process(i, e.uuid), e)
           [] e.event = "DriverDone"   -> /\ HasSentAll(Process(i, e.uuid), e.request)
                                          /\ Has(e, "since") => IsLinkedWith(Process(i, e.uuid), e.request, e.since)
                                          /\ UNCHANGED observations
           [] e.event = "SuspendVm"    -> Hold(Process(i, e.uuid), "migration")
           [] e.event = "ContinueVm"   -> EndHold(Process(i, e.uuid), "migration")
           [] e.event = "VmEnded"      -> observations' = Without(observations, Process(i, e.uuid))
           [] e.event = "ObserveGuest" -> ObserveGuest(i, e.uuid, e.cause, e.status, NamedIn(e, "pauses"), NamedIn(e, "ended"))
           [] e.event = "ObserveLink"  -> ObserveLink(i, e.uuid, e.files, e.threshold, IF Has(e, "since") THEN e.since ELSE 0,
                                                      IF Has(e, "unsentBytes") THEN e.unsentBytes ELSE -1)

-----------------------------------------------------------------------------
(* The members that a node uses, and the steps that only a member takes.   *)

(* From level 8 on, these lines have the configuration in force.  A node   *)
(* that receives entries states it only if they change it.                 *)
MemberEvents == {"Restart", "BecomeLeader", "LeaveJoint", "InstallSnapshot", "HandleAppendEntriesRequest"}

MustStateMembers(i, e) ==
    IF e.event = "HandleAppendEntriesRequest" THEN e.entries # <<>> /\ ~KeepsConfiguration(i) /\ HasEvidence(applied[i])
    ELSE HasEvidence(IF e.event = "Restart" THEN e.commitIndex ELSE applied[i])

StatesItsMembers(i, e) ==
    IF "members" \in DOMAIN e THEN UsesLatestConfiguration(i, Configurations(<<e.members>>)[1]) ELSE ~MustStateMembers(i, e)

(* A leader that leaves still tells the others what it has committed.      *)
LeaderEvents == {"ClientRequest", "AdvanceCommitIndex", "ChangeConfiguration", "EnterJoint", "LeaveJoint", "TransferLeadership",
                 "ReadIndex", "ServeRead", "ServeLeaseRead", "ExpireLease", "LapseReservation", "Removed"}

StartEvents == {"LaunchVm", "AwaitVm", "ContinueVm", "FreeVm", "ThawVm"}

(* From level 8 on, the first line of a process says so.                   *)
MayLackLeases(i, e) ==
    IF e.event = "LaunchVm" /\ HasEvidence(applied[i]) THEN "withoutLeases" \in DOMAIN e ELSE DOMAIN leases[i] = {}

MembershipEvents == MemberEvents \cup LeaderEvents \cup StartEvents \cup {"Apply"}

MembershipAction(i, e) ==
    /\ removed' = IF e.event = "Removed" THEN removed \cup {i} ELSE IF e.event = "Restart" THEN removed \ {i} ELSE removed
    /\ e.event \in LeaderEvents /\ role[i] = Leader => MayLead(i)
    /\ e.event \in MemberEvents /\ role'[i] # Unknown => StatesItsMembers(i, e)
    \* "= TRUE" makes it a value: generated code leaves an action with \A to the slow interpreter.
    /\ e.event = "Apply" /\ role[i] # Unknown => PlacesOnMembers(i, e.vmChanges) = TRUE
    /\ e.event \in StartEvents /\ role[i] # Unknown => IsNotRemoved(i)
    /\ e.event \in StartEvents /\ role[i] # Unknown => HasHadLease(i, MayLackLeases(i, e))

-----------------------------------------------------------------------------
(* What a step is to the images in Ceph.                                   *)

CephEvents == ImageEvents \cup {"Apply", "Resume", "LoseLines", "Recover", "LaunchVm", "AwaitVm", "VmReady", "ContinueVm", "VmEnded"}

(* Only the end of a lease is always a SIGKILL.                            *)
WriterAction(i, e) ==
    /\ role[i] # Unknown /\ e.event = "WriterEnded" /\ e.orderly => HasClosedImage(<<e.image, e.address>>)
    /\ IF e.event = "AdmitWriter" /\ role[i] # Unknown THEN NoteAdmission(i, e)
       ELSE IF guestWriters = <<>> \/ e.event \notin {"LaunchVm", "AwaitVm", "VmEnded"} THEN UNCHANGED guestWriters
       ELSE IF e.event = "VmEnded" /\ e.how = "lease-expired" /\ role[i] # Unknown THEN KillWriters(Process(i, e.uuid))
       ELSE ForgetGuest(Process(i, e.uuid))

CephAction(i, e) ==
    CASE e.event = "Recover" -> images' = [NoImages EXCEPT !.past = "recovered"]
      [] e.event = "Resume"  -> IF role[i] = Unknown THEN ResumeImages(i, e.commitIndex) ELSE UNCHANGED images
      [] e.event = "LoseLines" -> ResumeImages(i, 0)
      [] OTHER ->
            IF role[i] = Unknown \/ e.event = "VmEnded" THEN UNCHANGED images
            ELSE IF e.event = "Apply"
            THEN ApplyToImages(i, e.index, ToldIn(e, "poolChanges") \o ToldIn(e, "imageChanges"), e.vmChanges)
            ELSE IF e.event \in {"LaunchVm", "AwaitVm"} THEN StartOnImage(i, e.uuid)
            ELSE IF e.event \in {"VmReady", "ContinueVm"} THEN GuestIsAdmitted(i, e.uuid) /\ UNCHANGED images
            ELSE ImageAction(i, e, ToSet(ToldIn(e, "addresses")))

-----------------------------------------------------------------------------
(* What a step is to the gap of its node.                                  *)

(* No node writes this line.  The verifier gives it when it finds that i   *)
(* has lost lines, with the disk of the restart if it knows that.          *)
LoseLinesAs(i, e) ==
    /\ IF "term" \in DOMAIN e THEN LoseLines(i, e.term, e.votedFor, e.lastLogIndex)
       ELSE LoseLines(i, durable[i].term, durable[i].votedFor, Len(durable[i].log))
    /\ ResumeDisks(i, 0)
    /\ UNCHANGED <<currentTerm, votedFor, role, log, commitIndex, configurationIndex, votes, matchIndex, diskVars, historyVars,
                   applied, vms, running, ready, standing, reports, finished, outcomes, digests, configurations, leaseVars,
                   taskVars, readVars>>

GapAction(i, e) ==
    IF role'[i] = Unknown THEN NoteUnknown(i, e.event)
    ELSE IF role[i] = Unknown /\ e.event = "Resume" THEN ResumeGap(i, e.commitIndex, vms'[i], Len(log'[i]), e.role = Leader)
    ELSE IF e.event = "LoseLines" THEN TRUE
    ELSE IF unseen = <<>> THEN UNCHANGED unseen
    ELSE IF e.event = "Apply" THEN NoteChanges(e.vmChanges)
    ELSE IF HasGap(i) THEN StepAfterGap(i, e, frozen) ELSE UNCHANGED unseen

-----------------------------------------------------------------------------
Step(line) ==
  LET after == OriginAfter(line)
      e     == IF after.skipped = 0 THEN line
               ELSE IF after.isShard THEN Renumbered(line, after.skipped) ELSE WithoutGaps(line, after.skipped, FALSE)
  IN
    /\ origin' = after
    /\ HeardAsTold(e) /\ TrimmedAsTold(e)
    /\ IF role[e.node] = Unknown /\ e.event \notin {"Resume", "Recover"}
       THEN UNCHANGED <<raftVars, clusterVars, taskVars, fileVars, readVars>>
       ELSE IF e.event = "Resume"
       THEN IF role[e.node] = Unknown THEN ResumeAs(e.node, e)
            ELSE TellsWhatIsKnown(e.node, e)
       ELSE IF GoesOnUnknown(e)
       THEN LoseTrack(e.node) /\ UNCHANGED <<clusterVars, taskVars, fileVars, readVars>>
       ELSE IF e.event = "Recover"
       THEN RecoverAs(e.node, e) /\ StateAsTold(e.node, e)
       ELSE IF e.event \in ReadEvents
       THEN StillAsTold(e.node, e) /\ ReadAction(e.node, e) /\ UNCHANGED <<raftVars, clusterVars, taskVars, fileVars>>
       ELSE IF e.event \in ClusterEvents
       THEN ClusterAction(e.node, e) /\ TaskAction(e.node, e) /\ ClusterDiskAction(e.node, e) /\ UNCHANGED <<raftVars, readVars>>
       ELSE IF e.event \in DiskEvents
       THEN DiskAction(e.node, e) /\ UNCHANGED <<raftVars, clusterVars, taskVars, readVars>>
       ELSE IF e.event \in ImageEvents
       THEN NameAsTold(e.node, e) /\ UNCHANGED <<raftVars, clusterVars, taskVars, fileVars, readVars>>
       ELSE IF e.event \in ShardEvents
       THEN e.index \in (applied[e.node] + 1)..commitIndex[e.node] /\ UNCHANGED <<raftVars, clusterVars, taskVars, fileVars, readVars>>
       ELSE IF e.event = "LeaveEpoch"
       THEN LeaveEpoch(e.node, e)
       ELSE IF e.event = "LoseLines"
       THEN LoseLinesAs(e.node, e)
       ELSE /\ RaftAction(e.node, e)
            /\ StateAsTold(e.node, e)
            /\ UNCHANGED <<taskVars, fileVars>>
            /\ IF e.event = "Restart" THEN Forget(e.node) /\ ForgetReads(e.node) ELSE UNCHANGED <<clusterVars, readVars>>
    /\ IF e.event \in HistoryEvents THEN HistoryAction(e.node, e) ELSE UNCHANGED <<quotas, shardSteps>>
    /\ GapAction(e.node, e)
    /\ CauseAction(e.node, e)
    /\ IF e.event \in LevelEvents THEN LevelAction(e.node, e) ELSE UNCHANGED levelVars
    /\ IF e.event \in DeadlineEvents THEN DeadlineAction(e.node, e) ELSE UNCHANGED deadlineVars
    /\ IF e.event \in ProcessEvents THEN ProcessAction(e.node, e) ELSE UNCHANGED processVars
    /\ IF e.event \in RequestEvents THEN RequestAction(e.node, e) ELSE UNCHANGED guestState
    /\ IF e.event \in ThawEvents THEN ThawAction(e.node, e) ELSE UNCHANGED thawVars
    /\ IF e.event \in ResultEvents THEN ResultAction(e.node, e) ELSE UNCHANGED results
    /\ IF e.event \in ObservationEvents THEN ObservationAction(e.node, e) ELSE UNCHANGED observations
    /\ IF e.event \in CephEvents THEN CephAction(e.node, e) /\ WriterAction(e.node, e) ELSE UNCHANGED <<images, guestWriters>>
    /\ IF e.event \in MembershipEvents THEN MembershipAction(e.node, e) ELSE UNCHANGED removed

(* Every member has removed its log up to some index: no restart begins    *)
(* earlier, no leader sends such entries, and nobody can refer to that     *)
(* history.  Whoever checks a long trace drops it now and then, between    *)
(* two lines.  No verdict depends on it.                                   *)
Newest == CHOOSE i \in Server : \A j \in Server : commitIndex[j] <= commitIndex[i]

TrimmedByAll ==
    IF configurationIndex[Newest] \in 1..commitIndex[Newest] THEN MinOf({trimmed[i] : i \in Members(Newest) \ Believed}) ELSE 0

Later(table, k) == [n \in {m \in DOMAIN table : m > k} |-> table[n]]

(* Log l, of which the commands of entries from..k go.                     *)
WithoutCommands(l, from, k) ==
    IF Len(l) < k \/ \A n \in from..k : l[n].kind # "vm" THEN l
    ELSE LET part == SubSeq(l, from, k)
         IN  SubSeq(l, 1, from - 1)
                \o [n \in 1..Len(part) |-> IF part[n].kind = "vm" THEN Trimmed(part[n].term) ELSE part[n]]
                \o SubSeq(l, k + 1, Len(l))

(* A node that has left a shard holds nothing back.  It may return with    *)
(* the rows that it had, so their digests stay.                            *)
DigestsFrom(k) ==
    IF ~origin.isShard THEN Later(digests, k - 1)
    ELSE [n \in {m \in DOMAIN digests : m >= k \/ \E j \in Server : trimmed[j] <= m /\ m <= commitIndex[j]} |-> digests[n]]

DropUpTo(k) ==
    LET tables  == TablesAt(k)
        first   == [ok |-> TRUE, table |-> tables.table, held |-> tables.held, offers |-> tables.offers, upTo |-> k]
        recent  == Later(outcomes, k)
        named   == NamedVms(first.table, recent)
        Rest(l) == WithoutCommands(l, DroppedUpTo + 1, k)
        OfVms(items) == {item \in items : item.uuid \in named}
    IN  /\ outcomes'     = (0 :> first) @@ recent
        /\ grants'       = Later(grants, k)
        /\ rooms'        = Later(rooms, k)
        /\ digests'      = DigestsFrom(k)
        /\ reports'      = {c \in reports : c.uuid \in named \cup {""}}
        /\ finished'     = [i \in Server |-> OfVms(finished[i])]
        /\ begun'        = OfVms(begun)
        /\ late'         = OfVms(late)
        /\ killed'       = OfVms(killed)
        /\ refusals'     = Later(refusals, k)
        /\ DropTerms(k)
        /\ DropRestarts(named)
        /\ timeouts'     = [uuid \in DOMAIN timeouts \cap named |-> timeouts[uuid]]
        /\ launches'     = [launch \in {l \in DOMAIN launches : l[1] \in named} |-> launches[launch]]
        /\ log'          = [i \in Server |-> Rest(log[i])]
        /\ durable'      = [i \in Server |-> [durable[i] EXCEPT !.log = Rest(@)]]
        /\ pending'      = [i \in Server |-> [n \in 1..Len(pending[i]) |-> [pending[i][n] EXCEPT !.log = Rest(@)]]]
        /\ committedLog' = Rest(committedLog)
        /\ shardSteps'   = Later(shardSteps, k)
        /\ quotas'       = [quotas EXCEPT !.at = Later(@, k)]

(* A follower that waits for the answer to a read may still get it.        *)
MayBeServed(grant) ==
    \E i \in Server : readAsked[i].open /\ readAsked[i].leader = grant.server /\ IsLater(grant, readAsked[i].round)

DropHistory ==
    /\ IF TrimmedByAll > DroppedUpTo /\ (SomeAreAssumed => AreKnownAt(TrimmedByAll))
       THEN DropUpTo(TrimmedByAll) /\ DropDisks(TrimmedByAll) /\ DropImages(TrimmedByAll)
       ELSE UNCHANGED <<outcomes, grants, rooms, digests, reports, finished, taskVars, fileVars, quotas, images, shardSteps,
                        killed, refusals, terms, restartedAt, log, durable, pending, committedLog>>
    /\ readGrants' = {grant \in readGrants : MayBeServed(grant)}
    /\ UNCHANGED deadlineVars
    /\ UNCHANGED <<messages, currentTerm, votedFor, role, commitIndex, configurationIndex, votes, matchIndex, leaders,
                   applied, vms, running, ready, doubtful, standing, configurations, leases, holding, lapsed, ownLease, offers, free,
                   readRound, readAcks, readSaid, readLease, readAsked, lastRead, origin, trimmed, heard, causes, kills, resigned, expiries,
                   removed, guestWriters, levelVars, unseen, launchedFor, guestState, results, thawVars, observations>>

(* What every step must respect besides.                                   *)
StepsAreSound ==
    [][/\ LeaderAppendOnly
       /\ DurableVoteIsKept
       /\ DurableTermNeverFalls
       /\ CommittedOnlyGrows
       /\ VmChangesOnlyByApply]_vars
=============================================================================
