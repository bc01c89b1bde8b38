/** State of one member of a Raft group, and the operations that all handlers use to change it. */

import type { Entry } from "../../base/entry.ts";
import { present } from "../../base/assert.ts";
import type { Member, PlacedConfiguration } from "./configuration.ts";
import { allVoters, configurationOf, isVoter, members } from "./configuration.ts";
import type { Effect, Snapshot } from "./event.ts";
import { type LatencyPeak, noLatency } from "./latency-peak.ts";
import { RaftLog } from "./log.ts";
import type { AppendEntriesResponse, GroupId, NodeId, RaftMessage, Role } from "./message.ts";
import { newPreferenceWatch } from "./preference-watch.ts";
import type { PreferenceWatch } from "./preference-watch.ts";
import type { Heartbeat, Progress } from "./progress.ts";
import type { Random } from "./random.ts";
import { noReads } from "./read-state.ts";
import type { Reads } from "./read-state.ts";
import type { RaftStep } from "./trace-event.ts";

/** Options of Raft. Times are in milliseconds. Invariant: heartbeat × 2 ≤ election timeout. */
export interface RaftOptions {
  readonly heartbeatMs: number;
  /**
   * Shortest time without contact with a leader before an election starts. A random time of up to the same length is
   * added. An election that has begun may take longer (`election-time.ts`).
   */
  readonly electionTimeoutMs: number;
  /** Limits of one AppendEntries message. The size may be exceeded by a single large entry. */
  readonly maxAppendBytes: number;
  readonly maxAppendEntries: number;
  /** Limits of the messages that were sent to one follower and are not acknowledged yet. */
  readonly maxInflightBytes: number;
  readonly maxInflightMessages: number;
  /** Limit of the entries that are appended and not yet committed. Beyond it, proposals are refused. */
  readonly maxUncommittedBytes: number;
  /** A learner may be promoted if it lacks at most this many entries. */
  readonly maxPromoteLag: number;
  /** The leader sends to at most this many learners at one tick. */
  readonly learnersPerTick: number;
  /** Number of entries kept in memory, so that a follower that was offline for a short time needs no snapshot. */
  readonly keepEntries: number;
  /** The same limit in bytes. Both limits apply. */
  readonly keepBytes: number;
  /**
   * Largest relative drift between the clocks of two nodes, in millionths. Null if it is unknown; then there are no
   * leases.
   */
  readonly clockDriftPpm: number | null;
}

export const defaultRaftOptions: RaftOptions = {
  heartbeatMs: 50,
  electionTimeoutMs: 300,
  maxAppendBytes: 1024 * 1024,
  maxAppendEntries: 4096,
  maxInflightBytes: 8 * 1024 * 1024,
  maxInflightMessages: 256,
  maxUncommittedBytes: 64 * 1024 * 1024,
  maxPromoteLag: 256,
  learnersPerTick: 16,
  keepEntries: 65_536,
  keepBytes: 10 * 1024 * 1024,
  clockDriftPpm: null,
};

/** A change of term, vote or log that is being written to disk, with the messages that must wait for it. */
export interface PendingWrite {
  readonly sequence: number;
  readonly term: number;
  readonly lastIndex: number;
  readonly sinceMs: number;
  readonly messages: RaftMessage[];
}

export interface RaftState {
  readonly group: GroupId;
  readonly self: NodeId;
  readonly options: RaftOptions;
  readonly random: Random;
  nowMs: number;
  currentTerm: number;
  votedFor: NodeId | null;
  role: Role;
  leader: NodeId | null;
  readonly log: RaftLog;
  commitIndex: number;
  /** Ascending by index, and never empty. The last one is in force. */
  configurations: PlacedConfiguration[];
  /** Votes or pre-votes granted in this campaign. This node's own vote is included once it is durable. */
  votes: Set<NodeId>;
  progress: Map<NodeId, Progress>;
  electionDeadlineMs: number;
  heartbeatDeadlineMs: number;
  quorumDeadlineMs: number;
  /** Time of the last contact with a leader, or of the start of this node. */
  heardLeaderMs: number;
  /** The leader's address has refused a connection since the last contact. */
  leaderGone: boolean;
  /** Until this time, this node may have promised a leader to vote for no other (leases). */
  promisedUntilMs: number;
  nextSequence: number;
  pending: PendingWrite[];
  durableTerm: number;
  durableIndex: number;
  uncommittedBytes: number;
  /** Index of the first entry of the term in which this node leads. */
  termStartIndex: number;
  /** Number of the last heartbeat round that this leader began for reads. */
  round: number;
  reads: Reads;
  /**
   * Leadership transfer in progress. `sent`: the target was asked to campaign. `hasAll`: it was asked after it had
   * acknowledged the whole log.
   */
  transfer: { id: number; to: NodeId; deadlineMs: number; sent: boolean; hasAll: boolean } | null;
  /** State of the transfers to the preferred leader. */
  readonly preference: PreferenceWatch;
  /** Position of the learner with which the next tick begins (`learner-rotation.ts`). */
  nextLearner: number;
  /** All members understand relayed entries (`relay.ts`). The caller knows it from the level of the cluster. */
  relaysEntries: boolean;
  /** Nodes that a committed configuration has removed. The caller reads them from the replicated state. */
  formerMembers: Pick<ReadonlySet<NodeId>, "has">;
  /** Returns the wall time for entries that the leader appends by itself, or 0 for none. The caller sets it. */
  ownEntryTimeMs: () => number;
  /** Average duration of this node's writes to disk. */
  writeMs: number;
  writePeak: LatencyPeak;
  /** The write in progress has exceeded the caller's time limit. */
  isDiskStalled: boolean;
  /** The latest successful response that was sent to a leader (`keep-alive.ts`). */
  lastAcknowledgement: AppendEntriesResponse | null;
  /**
   * `count`: elections in which this node took part since it last saw a leader commit an entry. `term`: the latest of
   * them. `awaitedAfterTerm`: the term in which it last postponed its campaign for another node.
   */
  readonly elections: { count: number; term: number; awaitedAfterTerm: number };
  fetching: boolean;
  /** The last heartbeat that has a line in this node's trace. */
  latestHeartbeat: Heartbeat | null;
  rowsDurable: number;
  /** Entries up to this index can be removed from the disk. */
  trimmedTo: number;
  effects: Effect[];
}

/** State that a restart reads from disk. */
export interface RestoredState {
  readonly currentTerm: number;
  readonly votedFor: NodeId | null;
  readonly startIndex: number;
  readonly startTerm: number;
  readonly entries: readonly Entry[];
  /** The last applied index, and the configuration in force there. */
  readonly applied: Snapshot;
}

export const emptyRestoredState: RestoredState = {
  currentTerm: 0,
  votedFor: null,
  startIndex: 0,
  startTerm: 0,
  entries: [],
  applied: { index: 0, term: 0, configuration: { voters: [], learners: [] }, configurationIndex: 0 },
};

/** Creates the state of a member that starts, from its data on disk, and traces `Restart`. */
export function restoreRaft(
  group: GroupId,
  self: NodeId,
  options: RaftOptions,
  random: Random,
  stored: RestoredState,
  nowMs: number,
): RaftState {
  const log = new RaftLog(stored.startIndex, stored.startTerm, stored.entries);
  const { applied } = stored;
  const state: RaftState = {
    group,
    self,
    options,
    random,
    nowMs,
    currentTerm: stored.currentTerm,
    votedFor: stored.votedFor,
    role: "Follower",
    leader: null,
    log,
    commitIndex: applied.index,
    configurations: configurationsIn(stored),
    votes: new Set(),
    progress: new Map(),
    electionDeadlineMs: 0,
    heartbeatDeadlineMs: 0,
    quorumDeadlineMs: 0,
    // The node may have had contact with a leader, and made it a promise, just before the restart.
    heardLeaderMs: nowMs,
    leaderGone: false,
    promisedUntilMs: Math.ceil(nowMs) + options.electionTimeoutMs,
    nextSequence: 1,
    pending: [],
    durableTerm: stored.currentTerm,
    durableIndex: log.lastIndex,
    uncommittedBytes: 0,
    termStartIndex: 0,
    round: 0,
    reads: noReads(),
    transfer: null,
    preference: newPreferenceWatch(),
    nextLearner: 0,
    relaysEntries: false,
    formerMembers: new Set(),
    ownEntryTimeMs: () => 0,
    writeMs: 0,
    writePeak: noLatency,
    isDiskStalled: false,
    lastAcknowledgement: null,
    elections: { count: 0, term: 0, awaitedAfterTerm: 0 },
    fetching: false,
    latestHeartbeat: null,
    rowsDurable: applied.index,
    trimmedTo: stored.startIndex,
    effects: [],
  };
  resetElectionTimer(state);
  announceRestart(state);
  return state;
}

/** Traces the state that was restored, and passes its configuration to the caller. */
function announceRestart(state: RaftState): void {
  const { votedFor, log, options, nowMs } = state;
  const { electionTimeoutMs } = options;
  const placed = configurationInForce(state);
  const localMs = Math.ceil(nowMs);
  trace(state, { event: "Restart", votedFor, lastLogTerm: log.lastTerm, electionTimeoutMs, localMs, members: placed });
  const { configuration, index } = placed;
  state.effects.push({ kind: "configuration", configuration, index });
}

/** Returns the applied configuration, followed by those in the log after it. */
function configurationsIn({ applied, entries }: RestoredState): PlacedConfiguration[] {
  const configurations = [{ index: applied.configurationIndex, configuration: applied.configuration }];
  for (const entry of entries) {
    if (entry.kind !== "configuration" || entry.index <= applied.configurationIndex) continue;
    configurations.push({ index: entry.index, configuration: configurationOf(entry) });
  }
  return configurations;
}

/** Returns the latest configuration in the log, committed or not. */
export function configurationInForce(state: RaftState): PlacedConfiguration {
  return present(state.configurations.at(-1), "there is always a configuration");
}

/** True if there are too many learners for one tick, so they are served round-robin (`learner-rotation.ts`). */
export function rotatesLearners(state: RaftState): boolean {
  return configurationInForce(state).configuration.learners.length > state.options.learnersPerTick;
}

/** Returns the members that are not served round-robin: all members, or only the voters if learners rotate. */
export function membersOutsideRotation(state: RaftState): readonly Member[] {
  const { configuration } = configurationInForce(state);
  return rotatesLearners(state) ? allVoters(configuration) : members(configuration);
}

/** Longest time between two ticks of a leader that is not overloaded. */
const longestTickMs = 20;

/** Returns how long this learner may wait until the rotation reaches it; 0 if this node is in no rotation. */
export function longestRotationMs(state: RaftState): number {
  const { configuration } = configurationInForce(state);
  if (!rotatesLearners(state) || isVoter(configuration, state.self)) return 0;
  return Math.ceil(configuration.learners.length / state.options.learnersPerTick) * longestTickMs;
}

/** Returns the latest committed configuration. */
export function committedConfiguration(state: RaftState): PlacedConfiguration {
  const found = state.configurations.findLast((placed) => placed.index <= state.commitIndex);
  return present(found ?? state.configurations[0], "there is always a configuration");
}

/**
 * Traces a step, with the state after it. The caller passes ownership of `step`, which becomes the trace line: V8 takes
 * ten times as long to copy objects of this many shapes.
 */
export function trace(state: RaftState, step: RaftStep): void {
  const { currentTerm: term, role, commitIndex } = state;
  state.effects.push({
    kind: "trace",
    event: Object.assign(step, { term, role, lastLogIndex: state.log.lastIndex, commitIndex }),
  });
}

export function send(state: RaftState, message: RaftMessage): void {
  if (message.kind === "AppendEntriesResponse" && message.success) state.lastAcknowledgement = message;
  state.effects.push({ kind: "send", message });
}

/** Sends the message when all changes so far are durable: at once, or after the last pending write. */
export function sendWhenDurable(state: RaftState, message: RaftMessage): void {
  const last = state.pending.at(-1);
  if (last === undefined) send(state, message);
  else last.messages.push(message);
}

/** Part of the state that a step changed and that must become durable. */
export interface DurableChange {
  readonly hardState: boolean;
  readonly truncateFrom?: number;
  readonly entries?: readonly Entry[];
  readonly snapshot?: Snapshot;
}

/** Starts writing the change to disk. Messages passed to `sendWhenDurable` afterwards wait for it. */
export function persist(state: RaftState, change: DurableChange): void {
  const sequence = state.nextSequence++;
  state.pending.push({
    sequence,
    term: state.currentTerm,
    lastIndex: state.log.lastIndex,
    sinceMs: state.nowMs,
    messages: [],
  });
  state.effects.push({
    kind: "persist",
    sequence,
    hardState: change.hardState ? { currentTerm: state.currentTerm, votedFor: state.votedFor } : null,
    truncateFrom: change.truncateFrom ?? null,
    entries: change.entries ?? [],
    snapshot: change.snapshot ?? null,
  });
}

/** Records contact with a leader: this node does not campaign for an election timeout. */
export function recordLeaderContact(state: RaftState): void {
  state.heardLeaderMs = state.nowMs;
  state.leaderGone = false;
  resetElectionTimer(state);
}

/**
 * Sets the election timer to a random time between one and two election timeouts (5.2), so that votes seldom split. A
 * learner that is served round-robin waits longer for its leader.
 */
export function resetElectionTimer(state: RaftState): void {
  const { electionTimeoutMs } = state.options;
  state.electionDeadlineMs = state.nowMs + electionTimeoutMs * (1 + state.random.next()) + longestRotationMs(state);
}

/**
 * True when this node may campaign: it votes in the configuration in force, or did so before a change that is not
 * committed. "A server that is not part of its own latest configuration should still start new elections, as it might
 * still be needed until the Cnew entry is committed" (dissertation, 4.2.2). For example, if the leader of two nodes
 * removed itself, its log has an entry that the other lacks, so it does not vote for the other. The node's own vote
 * counts only by the configuration in force.
 */
export function mayCampaign(state: RaftState): boolean {
  const { configuration, index } = configurationInForce(state);
  if (isVoter(configuration, state.self)) return true;
  return index > state.commitIndex && isVoter(committedConfiguration(state).configuration, state.self);
}

export function announceRole(state: RaftState): void {
  state.effects.push({ kind: "role", role: state.role, term: state.currentTerm, leader: state.leader });
}
