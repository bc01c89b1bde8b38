/**
 * What each invariant means in plain words, and which steps could break it. An invariant of the specification that is
 * missing here is checked and reported all the same: see `invariant-words.ts` and `coverage.ts`.
 */

import type { TraceLine } from "../../trace/event.ts";
import { shardEvents } from "../../trace/lines/traced-shard.ts";
import {
  appliesRemoval,
  changes,
  comparesState,
  givesClaim,
  inApply,
  repeatsShardStep,
  type StepTest,
  writesTwoCopies,
} from "./step-tests.ts";

export interface InvariantEntry {
  readonly words: string;
  /** What a counted step is called: one, and several. */
  readonly steps: readonly [string, string];
  /** The events of the steps that count. Default: all. */
  readonly events?: readonly TraceLine["event"][];
  /** Which of these steps count. Default: all. */
  readonly counts?: StepTest;
  /** Every accepted verdict has a line about it. */
  readonly isMain?: true;
  /** A rejection names the VMs of the line. */
  readonly isAboutVms?: true;
  /**
   * For an invariant that `BlixardTrace.cfg` does not list: a variable that a specification has if it checks the
   * invariant.
   */
  readonly needs?: string;
  /** The check of all groups together counts its steps. */
  readonly isOfShards?: true;
}

const ofConsensus: Readonly<Record<string, InvariantEntry>> = {
  OneLeaderPerTerm: {
    words: "one leader per term",
    steps: ["election", "elections"],
    events: ["BecomeLeader"],
    isMain: true,
  },
  CommittedAgrees: {
    words: "committed entries never change",
    steps: ["commit", "commits"],
    events: ["AdvanceCommitIndex", "HandleAppendEntriesRequest", "InstallSnapshot"],
    counts: changes("commitIndex"),
    isMain: true,
  },
  MembershipAgreedAfterRemove: {
    words: "all nodes agree on the members after a removal",
    steps: ["applied removal", "applied removals"],
    events: ["Apply"],
    counts: appliesRemoval,
    isMain: true,
  },
  LeaderHasCommitted: {
    words: "the leader has all committed entries",
    steps: ["election or commit", "elections and commits"],
    events: ["BecomeLeader", "AdvanceCommitIndex"],
  },
  ConfigurationInLog: {
    words: "a node takes the members from its own log",
    steps: ["change of members", "changes of members"],
    counts: changes("configurationIndex"),
  },
  DurableVoteIsKept: {
    words: "a restart keeps the vote",
    steps: ["restart after a vote", "restarts after a vote"],
    events: ["Restart"],
    counts: ({ line }) => "votedFor" in line && line.votedFor !== "",
    needs: "durable",
  },
  DurableTermNeverFalls: {
    words: "a restart keeps the term",
    steps: ["restart", "restarts"],
    events: ["Restart"],
    counts: ({ line }) => "term" in line && line.term > 0,
    needs: "durable",
  },
  StepsAreSound: { words: "no step takes back a term, a vote or a commit", steps: ["step", "steps"] },
  // `epoch-overlap.ts` checks and counts it, because no step connects two epochs.
  OneEpochAtATime: {
    words: "the former members stop before a recovery",
    steps: ["recovery", "recoveries"],
    events: [],
    needs: "origin",
  },
  // `former-epoch.ts` counts its comparisons.
  RecoveryKeepsCommitted: {
    words: "a recovery keeps what its node had committed",
    steps: ["recovery", "recoveries"],
    events: [],
    needs: "removed",
  },
};

const ofVms: Readonly<Record<string, InvariantEntry>> = {
  NoVmChangeWithoutCommit: {
    words: "no VM changes without a committed entry",
    steps: ["applied change", "applied changes"],
    ...inApply(({ vmChanges }) => vmChanges.length > 0),
    isMain: true,
  },
  AtMostOneOwnerRunning: {
    words: "no VM runs on two nodes",
    steps: ["start", "starts"],
    events: ["LaunchVm", "AdoptVm", "ContinueVm"],
    isMain: true,
  },
  CommittedEntriesTakeEffect: {
    words: "a committed command takes effect, or has a valid refusal",
    steps: ["applied refusal", "applied refusals"],
    ...inApply(({ refusals }) => refusals !== undefined),
    needs: "refusals",
  },
  AssertionsWereTrue: {
    words: "a machine that was declared dead runs no VM",
    steps: ["applied declaration", "applied declarations"],
    ...inApply(({ leaseChanges = [] }) => leaseChanges.some(({ off }) => off === true)),
  },
  DoubtfulOnesWereLaunched: {
    words: "a process in doubt was started",
    steps: ["restart with such a process", "restarts with such a process"],
    events: ["Restart", "RestoreRows"],
    counts: changes("doubtful"),
  },
  StandingOnesDoNotRun: {
    words: "a suspended guest does not run",
    steps: ["step of a migration", "steps of migrations"],
    events: ["AwaitVm", "SuspendVm", "ReceiveVm", "ContinueVm"],
  },
  RunningIsReserved: {
    words: "a running VM has a reservation",
    steps: ["applied confirmation", "applied confirmations"],
    ...inApply(({ roomChanges = [] }) => roomChanges.some((one) => "state" in one && one.state === "confirmed")),
  },
  OffersAddUp: {
    words: "reservations add up to the used capacity",
    steps: ["applied reservation", "applied reservations"],
    ...inApply(({ roomChanges = [] }) => roomChanges.some(({ vm }) => vm !== "")),
  },
  AddressesAreUnique: {
    words: "no two VMs of a network have the same address",
    steps: ["applied assignment", "applied assignments"],
    events: ["Apply"],
    counts: givesClaim("addresses"),
  },
  AddressesAreInRange: {
    words: "an address is in the range of its network",
    steps: ["applied assignment", "applied assignments"],
    ...inApply(({ vmChanges }) => vmChanges.some(({ ranges = [] }) => ranges.length > 0)),
    needs: "quotas",
  },
  PortsAreUnique: {
    words: "no two VMs publish the same port",
    steps: ["applied assignment", "applied assignments"],
    events: ["Apply"],
    counts: givesClaim("ports"),
  },
  StaysWithinLimits: {
    words: "no project grows beyond its quota",
    steps: ["applied change under a quota", "applied changes under a quota"],
    ...inApply(({ quotaChanges = [] }) =>
      quotaChanges.some(({ uuid, limits }) => uuid !== undefined && Object.keys(limits).length > 0),
    ),
    needs: "quotas",
  },
  AttemptRunsOnce: {
    words: "an attempt of a task runs once",
    steps: ["start of a task", "starts of tasks"],
    events: ["LaunchVm"],
    counts: ({ line }) => "atMs" in line,
    needs: "begun",
  },
};

const ofState: Readonly<Record<string, InvariantEntry>> = {
  VmsAgree: {
    words: "all nodes have the same state after the same entry",
    steps: ["comparison", "comparisons"],
    events: ["Apply", "ApplySnapshot"],
    counts: comparesState,
  },
  ReadsAreFresh: {
    words: "no read is stale",
    steps: ["read", "reads"],
    events: ["ServeRead", "ServeLeaseRead", "ServeForwardedRead"],
    isMain: true,
  },
  MembersAgree: {
    words: "all members of a shard agree on what an entry does",
    steps: ["comparison", "comparisons"],
    events: [...shardEvents] as TraceLine["event"][],
    counts: repeatsShardStep,
    needs: "shardSteps",
  },
};

const ofDisks: Readonly<Record<string, InvariantEntry>> = {
  NoStaleStart: {
    words: "no guest starts from a stale disk",
    steps: ["opening of a disk", "openings of disks"],
    events: ["OpenDisk"],
  },
  InSyncHasFlushed: {
    words: "a copy in sync has every flushed write",
    steps: ["resync or exclusion", "resyncs and exclusions"],
    events: ["SyncCopy", "UnlinkCopy"],
  },
  InSyncMeansAll: {
    words: "a disk that has moved is complete",
    steps: ["move of a disk", "moves of disks"],
    events: ["ReceiveDisk"],
  },
  NothingReturns: {
    words: "a lost write does not return from the replica",
    steps: ["start with two copies", "starts with two copies"],
    events: ["LaunchVm"],
    counts: writesTwoCopies,
  },
  NeverDeleteLast: {
    words: "the last copy of a disk is never deleted",
    steps: ["deletion", "deletions"],
    events: ["DeleteDisk", "DestroyData"],
  },
  NoLostReplacement: {
    words: "a rollback or restore of a disk is never undone",
    steps: ["replacement", "replacements"],
    events: ["ReplaceDisk"],
  },
  NoFillOfNewer: {
    words: "no resync overwrites a newer copy",
    steps: ["applied change of copies", "applied changes of copies"],
    ...inApply(({ diskChanges = [] }) => diskChanges.some(({ after }) => after.synced !== undefined)),
  },
};

const ofImages: Readonly<Record<string, InvariantEntry>> = {
  OneWriter: {
    words: "an image in Ceph never has two writers",
    steps: ["admission of a writer", "admissions of writers"],
    events: ["AdmitWriter"],
  },
  OwnerIsNotFenced: {
    words: "no former owner blocks the present writer of an image",
    steps: ["fence", "fences"],
    events: ["FenceWriters"],
    counts: ({ line }) => "addresses" in line && line.addresses.length > 0,
  },
  NoMixtureStarts: {
    words: "no guest starts from a half-replaced image",
    steps: ["applied step of a replacement", "applied steps of replacements"],
    ...inApply(({ imageChanges = [] }) => imageChanges.some(({ replacing }) => replacing)),
  },
  ImageHasEntry: {
    words: "an image is created and deleted only after an entry",
    steps: ["creation or deletion", "creations and deletions"],
    events: ["MakeImage", "DeleteImage"],
  },
  UnconfirmedPoolRests: {
    words: "a cluster changes nothing in a pool that is not confirmed",
    steps: ["step in Ceph", "steps in Ceph"],
    events: ["MakeImage", "FenceWriters", "OpenImage", "AdmitWriter", "DeleteImage"],
  },
};

const splits = ["step of a split", "steps of splits"] as const;
const ofShards: Readonly<Record<string, InvariantEntry>> = {
  OneHome: { words: "one shard serves a key", steps: splits, events: ["PartKeys", "Recover", "OpenShard"] },
  NothingLost: { words: "no key is lost when it moves", steps: splits, events: ["OpenShard", "DropKeys"] },
  AppliedOnce: {
    words: "no shard applies a write twice",
    steps: ["write", "writes"],
    events: ["WriteKeys", "FinishBatch"],
  },
  NobodySeesHalf: {
    words: "no reader sees half of a batch",
    steps: ["step of a batch", "steps of batches"],
    events: ["CommitBatch", "FinishBatch"],
  },
  AllOrNothing: { words: "a batch writes all its keys or none", steps: ["batch", "batches"], events: ["EndBatch"] },
  NoLockForEver: { words: "a batch that has ended holds no lock", steps: ["batch", "batches"], events: ["EndBatch"] },
};

function all(
  invariants: Readonly<Record<string, InvariantEntry>>,
  common: Partial<InvariantEntry> = {},
): [string, InvariantEntry][] {
  return Object.entries(invariants).map(([invariant, entry]) => [invariant, { ...common, ...entry }]);
}

/** Reports list the invariants in this order. */
export const invariantTable: ReadonlyMap<string, InvariantEntry> = new Map([
  ...all(ofConsensus),
  ...all(ofVms, { isAboutVms: true }),
  ...all(ofState),
  ...all(ofDisks, { isAboutVms: true, needs: "disks" }),
  ...all(ofImages, { isAboutVms: true, needs: "images" }),
  ...all(ofShards, { isOfShards: true, needs: "origin" }),
]);
