/**
 * Words for a step that the specification does not allow: what the node does, and the invariant that the conditions of
 * this action protect. An event that is missing here is named as it is; see `explanation.ts`.
 */

import type { TraceLine } from "../../../trace/event.ts";

export interface StepWords {
  readonly law: string;
  /** The verb phrase that follows the node's name in a sentence. `{field}` stands for a field of the line. */
  readonly does: string;
}

type Event = TraceLine["event"];

const stepsByInvariant: Readonly<Record<string, Partial<Record<Event, string>>>> = {
  OneLeaderPerTerm: {
    Bootstrap: "founds a cluster",
    BecomePreCandidate: "asks for pre-votes in term {term}",
    HandlePreVoteRequest: "answers a pre-vote request of {from}",
    HandlePreVoteResponse: "counts a pre-vote of {from}",
    Timeout: "starts an election in term {term}",
    HandleRequestVoteRequest: "answers a vote request of {from} for term {messageTerm}",
    HandleRequestVoteResponse: "counts a vote of {from} for term {messageTerm}",
    BecomeLeader: "becomes the leader of term {term}",
    StepDown: "steps down in term {term}",
    TransferLeadership: "hands the leadership to {to}",
    HandleTimeoutNowRequest: "starts an election at the request of {from}",
  },
  CommittedAgrees: {
    Restart: "restarts with {lastLogIndex} entries in term {term}",
    Recover: "begins the group {group} at entry {lastLogIndex}",
    Resume: "states what it has at entry {commitIndex}",
    ClientRequest: "appends entries up to {lastLogIndex} to its log",
    AppendEntries: "sends {to} the entries after {prevLogIndex}",
    HandleAppendEntriesRequest: "receives the entries after {prevLogIndex} from {from}",
    Persist: "writes its log to its disk",
    OfferSnapshot: "offers {to} a snapshot",
    HandleInstallSnapshotRequest: "receives the offer of a snapshot from {from}",
    InstallSnapshot: "installs a snapshot of entry {index}",
    CloseTrace: "closes its trace",
    Trim: "removes its log up to entry {index}",
  },
  LeaderHasCommitted: {
    HandleAppendEntriesResponse: "counts an acknowledgement of {from} for entry {matchIndex}",
    AdvanceCommitIndex: "commits entry {commitIndex}",
  },
  MembershipAgreedAfterRemove: {
    ChangeConfiguration: "changes the members at entry {lastLogIndex}",
    EnterJoint: "begins a joint change of the members at entry {lastLogIndex}",
    LeaveJoint: "ends a joint change of the members at entry {lastLogIndex}",
    Removed: "counts itself as removed by entry {configurationIndex}",
  },
  ReadsAreFresh: {
    ReadIndex: "begins round {round} of heartbeats for a read",
    AcknowledgeRound: "acknowledges round {round} of {from}",
    ServeRead: "answers a read at entry {index}",
    ServeLeaseRead: "answers a read under a read lease",
    AskReadIndex: "asks {to} for a read index",
    ServeForwardedRead: "answers a read at entry {index}, which {from} has named",
  },
  VmsAgree: {
    ApplySnapshot: "takes the state of entry {index} from a snapshot",
    RestoreRows: "reads the state of entry {index} from its disk",
  },
  NoVmChangeWithoutCommit: {
    Apply: "applies the entries up to {index}",
    StopVm: "stops {vm}",
    KillVm: "ends {vm} ({reason})",
    AskDriver: "sends the request {request} to the driver of {vm}",
    DriverDone: "says that the driver of {vm} has carried out {request}",
    ObserveGuest: "finds {vm} in the state {status}",
    ObserveFirewall: "reads the firewall rules of {vm} back",
    PauseVm: "pauses {vm}",
    VmEnded: "sees the end of {vm} ({how})",
    ReportVm: "reports {vm} as {observed}",
    ServeCall: "serves the request {call} by entry {index}",
  },
  AtMostOneOwnerRunning: {
    LaunchVm: "starts {vm}",
    VmReady: "sees {vm} ready",
    AdoptVm: "adopts the process of {vm}",
    FindOverdueVm: "finds {vm} alive {overdueMs} ms after its deadline",
    FreezeVm: "finds {vm} frozen",
    ThawVm: "thaws {vm}",
    FreeVm: "lets {vm} run without a deadline",
    AwaitVm: "waits for the memory of {vm}",
    SuspendVm: "suspends {vm} for a migration",
    ReceiveVm: "has received the memory of {vm}",
    AskHandOver: "asks to become the owner of {vm}",
    ContinueVm: "lets {vm} continue after a migration",
    AskLease: "asks for a new lease",
    HoldLease: "holds the lease of entry {epoch}",
    SetDeadline: "gives its guests a deadline",
    LoseLease: "gives up the lease of entry {epoch}",
    ExpireLease: "calls the lease of {worker} expired after {silentMs} ms",
  },
  AssertionsWereTrue: { EndSurvivor: "ends {vm}, which has left it" },
  RunningIsReserved: { LapseReservation: "takes back the start of {vm} after {waitedMs} ms" },
  AttemptRunsOnce: { TimeOutTask: "ends {vm} because of its time limit" },
  NoStaleStart: { MakeDisk: "creates the disk of {vm}", OpenDisk: "opens the disk of {vm}" },
  InSyncMeansAll: { ReceiveDisk: "has received the disk of {vm}" },
  InSyncHasFlushed: {
    SyncCopy: "has resynced the copy of {vm} on {to}",
    DestroyData: "destroys data in a file of {vm}",
    ObserveLink: "reads from QEMU which files {vm} writes",
    UnlinkCopy: "lets {vm} write without its replica",
  },
  NoLostReplacement: { ReplaceDisk: "replaces the disk of {vm}" },
  NeverDeleteLast: {
    DeleteDisk: "deletes its copy of the disk of {vm}",
    DestroyFile: "destroys data in a file of {vm}",
  },
  OneWriter: {
    OpenImage: "starts a process that opens the image of {vm}",
    AdmitWriter: "lets {address} write the image of {vm}",
    WritersFenced: "says that Ceph has blocked writers of {vm}",
    WriterEnded: "says that writer {address} of {vm} has ended",
  },
  OwnerIsNotFenced: { FenceWriters: "blocks writers of {vm}" },
  ImageHasEntry: { MakeImage: "creates the image of {vm}", DeleteImage: "deletes the image of {vm}" },
  OneHome: {
    ClaimShard: "chooses {child} as shard {shard}",
    OpenShard: "opens {child}",
    RecoverShard: "gives up shard {shard}",
    WriteKeys: "writes keys in {group} at entry {index}",
  },
  NothingLost: {
    PartKeys: "gives keys of {group} to shard {shard}",
    DropKeys: "deletes keys of {group} at entry {index}",
  },
  AllOrNothing: {
    BeginBatch: "begins batch {index}",
    LockKeys: "locks keys of {group} for batch {batch}",
    CommitBatch: "commits batch {batch}",
    AbortBatch: "aborts batch {batch}",
    FinishBatch: "finishes batch {batch} in {group}",
    EndBatch: "ends batch {batch}",
  },
};

export const refusedSteps: ReadonlyMap<string, StepWords> = new Map(
  Object.entries(stepsByInvariant).flatMap(([invariant, steps]) =>
    Object.entries(steps).map(([event, does]) => [event, { law: invariant, does }] as const),
  ),
);

/** What it means if a conjunct with this pattern is false. `law` replaces that of the step. */
interface Reason {
  readonly pattern: RegExp;
  readonly but: string;
  readonly law?: string;
}

/** The conditions of `Raft.tla` that require a line in which the received message was sent. */
export const sentCondition = /\b(?:IsSent|WasSent)\(/;

export const reasons: readonly Reason[] = [
  { pattern: sentCondition, but: "no line of {from} sends this message" },
  { pattern: /^IsQuorum\(votes/, but: "no quorum has granted it a pre-vote" },
  { pattern: /^MayCampaign/, but: "it is not a voter" },
  { pattern: /^IsFree\(/, but: "it leads, or has heard a leader within the election timeout" },
  { pattern: /^granted => .*UpToDate/, but: "it grants it to a node whose term or log is behind its own" },
  { pattern: /^e\.epoch > 1/, but: "a recovery must begin a new epoch" },
  { pattern: /^GrantsAsTold/, but: "its term, its log, its vote or the leader that it hears demand another answer" },
  { pattern: /^AnswersAsTold/, but: "its term and its log demand another answer" },
  { pattern: /^IsOneChange/, but: "one entry may change only one member" },
  { pattern: /^configurationIndex\[i\] <= commitIndex/, but: "the previous change is not committed" },
  { pattern: /^votedFor\[i\] = e/, but: "its earlier lines have another vote", law: "DurableVoteIsKept" },
  { pattern: /^e\.index \\in 1\.\.applied|^applied >= /, but: "it has not applied that entry" },
  { pattern: /^IsLater\(grant/, but: "this index is older than its question" },
  {
    pattern: /^ExpiriesAreFresh/,
    but: "one of them is an expiry that was decided in another term, so the lease may have been renewed since",
    law: "AtMostOneOwnerRunning",
  },
  {
    pattern: /^ReportsAreMade/,
    but: "one of them has a report or an expiry that no node has made",
    law: "NoVmChangeWithoutCommit",
  },
  {
    pattern: /^AreRecordsAsTold/,
    but: "the entries up to there give it other VMs, leases or reservations",
    law: "VmsAgree",
  },
  { pattern: /^WaitedLongEnough/, but: "the VMs of that worker may run for longer" },
  { pattern: /^NothingIsLeased/, but: "it still runs a VM that needs this lease" },
  { pattern: /^ownLease\[i\]/, but: "it has applied the end of this lease" },
  { pattern: /^IsOwn\(/, but: "the entries that it has applied do not give it this generation of the VM" },
  { pattern: /^MoveOf\(/, but: "no entry that it has applied begins this migration" },
  { pattern: /launches\[/, but: "the time limit of this attempt has not passed" },
  { pattern: /^timedOut =>/, but: "no line has called this attempt late", law: "AttemptRunsOnce" },
  { pattern: /\\in locks\[Home/, but: "one of its keys is not locked" },
  { pattern: /\\in over\[Home/, but: "one of its shards has not finished it" },
  { pattern: /^\\A lock \\in locks/, but: "a batch has locked one of them", law: "AllOrNothing" },
  { pattern: /MayWrite\(g/, but: "these keys have left the group" },
  { pattern: /^IsAfterOpening/, but: "the group is not open" },
  { pattern: /^s <= Count/, but: "their new shard is not open" },
  { pattern: /^g \\in founding/, but: "this group is not founded, or was given up" },
  { pattern: /^parting\.shard/, but: "no earlier entry of its parent gives it the keys", law: "NothingLost" },
  { pattern: /parting\.sessions/, but: "it lacks sessions that its parent had", law: "AppliedOnce" },
];
