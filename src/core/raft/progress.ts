/** Replication progress: what a leader knows about each other member. */

import type { NodeId } from "./message.ts";

/** The fields that distinguish one heartbeat from another. The offer of a snapshot is represented by the index -1. */
export interface Heartbeat {
  readonly from: NodeId;
  readonly term: number;
  readonly prevLogIndex: number;
  readonly prevLogTerm: number;
  readonly leaderCommit: number;
}

export interface Progress {
  matchIndex: number;
  nextIndex: number;
  /**
   * `probe`: one message at a time until the logs match. `replicate`: messages are pipelined. `snapshot`: the member
   * needs entries that were trimmed.
   */
  mode: "probe" | "replicate" | "snapshot";
  /** The offered snapshot includes at least this index; 0: none was offered. */
  offeredIndex: number;
  /** Unacknowledged messages with entries: last index, size and time of each. */
  inflight: { lastIndex: number; bytes: number; sentMs: number }[];
  inflightBytes: number;
  /** Average time until it acknowledged entries. */
  delayMs: number;
  /** The member does not vote in the configuration in force. */
  isLearner: boolean;
  /** The member is not in the fastest quorum, so it gets new entries at the next tick. */
  isSpared: boolean;
  /** The leader's last log index when it last began to send this member all deferred entries. */
  dueIndex: number;
  /** An unanswered probe was sent; the next one goes with a heartbeat. */
  probing: boolean;
  heardMs: number;
  /** The highest commit index that was sent to the member. */
  sentCommit: number;
  /** The last heartbeat to the member that has a line in the trace. Equal heartbeats after it get no line. */
  latestHeartbeat: Heartbeat | null;
  /**
   * The highest heartbeat round that the member acknowledged, and for how long it promised to elect no other leader.
   */
  round: number;
  promiseMs: number;
}

/** Progress of a member about which nothing is known. `nextIndex` is the index after the end of the leader's log. */
export function newProgress(nextIndex: number, nowMs: number): Progress {
  return {
    matchIndex: 0,
    nextIndex,
    mode: "probe",
    offeredIndex: 0,
    inflight: [],
    inflightBytes: 0,
    delayMs: 0,
    isLearner: false,
    isSpared: false,
    dueIndex: nextIndex - 1,
    probing: false,
    heardMs: nowMs,
    sentCommit: 0,
    latestHeartbeat: null,
    round: 0,
    promiseMs: 0,
  };
}

/** Weight of a new value in the average delay. */
const weight = 1 / 8;

/** Updates the moving average of delays with a new value. */
export function averageDelay(beforeMs: number, delayMs: number): number {
  return beforeMs === 0 ? delayMs : beforeMs + (delayMs - beforeMs) * weight;
}
