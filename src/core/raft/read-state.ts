/** State of linearizable reads in progress (dissertation, 6.4). */

import type { NodeId } from "./message.ts";

/**
 * A request that waits for a read index: from this node, or from a follower that needs the index for its own requests.
 */
export type Reader =
  | { readonly kind: "own"; readonly id: number }
  | { readonly kind: "follower"; readonly node: NodeId; readonly question: number };

/** A round of heartbeats that proves that this node still led after the reads arrived. */
export interface ReadRound {
  readonly round: number;
  /** The commit index when the round began. */
  readonly index: number;
  /** When the first heartbeat of the round was sent, by this node's clock, rounded down to a millisecond. */
  readonly sentMs: number;
  readonly readers: readonly Reader[];
}

/** A follower's request to the leader for a read index, with the answer. */
export interface ReadQuestion {
  readonly question: number;
  readonly leader: NodeId;
  readonly ids: readonly number[];
  readonly sinceMs: number;
  /** The leader's answer. The reads are served when this node has committed up to `index`. */
  grant: { readonly term: number; readonly round: number; readonly index: number } | null;
}

export interface Reads {
  /** Leader: the round in progress. There is at most one, so its cost does not grow with the number of readers. */
  open: ReadRound | null;
  /** Leader: readers that arrived after the round began, or before an entry of the term was committed. */
  queue: Reader[];
  /** Leader: the last round that a quorum confirmed in this term. The lease counts from when it was sent. */
  confirmed: { readonly round: number; readonly sentMs: number } | null;
  /**
   * Leader: it asked another node to campaign in this term. Voters then need not wait, so there is no lease for the
   * rest of the term.
   */
  hasTransferred: boolean;
  /** Leader: the latest round that learners get, too; 0: none in this term. It may not have begun yet. */
  rollCall: number;
  /** Follower: the request to the leader in progress; at most one. */
  asked: ReadQuestion | null;
  /** Follower: reads that arrived after that request was sent. */
  next: number[];
  /** Follower: how often the request was repeated. The time to wait for its answer doubles each time. */
  repeated: number;
  /** Number of the last request to a leader. */
  question: number;
  /** Follower: the last round that this node acknowledged, and the term of its leader. */
  acknowledged: { readonly term: number; readonly round: number };
}

export function noReads(): Reads {
  return {
    open: null,
    queue: [],
    confirmed: null,
    hasTransferred: false,
    rollCall: 0,
    asked: null,
    next: [],
    repeated: 0,
    question: 0,
    acknowledged: { term: 0, round: 0 },
  };
}
