/** Messages of Raft (Raft paper, figure 2; the extensions are in sections 3.10, 4.2.3 and 9.6 of the dissertation). */

import type { Entry } from "../../base/entry.ts";

/** UUID of a node; never used again. */
export type NodeId = string;

/** Roles of the Raft paper (figure 4), and the pre-candidate of the dissertation (9.6). */
export type Role = "Follower" | "PreCandidate" | "Candidate" | "Leader";

/** Name of a Raft group: `meta`, `shard-1`, … */
export type GroupId = string;

interface Addressed {
  readonly group: GroupId;
  readonly from: NodeId;
  readonly to: NodeId;
  readonly term: number;
}

/**
 * Asks whether the receiver would vote for the sender in `term`. Does not change the receiver's state (dissertation,
 * 9.6).
 */
export interface PreVoteRequest extends Addressed {
  readonly kind: "PreVoteRequest";
  readonly lastLogIndex: number;
  readonly lastLogTerm: number;
}

/** `term` is the requested term if the vote is granted, else the current term of the node that answers. */
export interface PreVoteResponse extends Addressed {
  readonly kind: "PreVoteResponse";
  readonly voteGranted: boolean;
}

export interface RequestVoteRequest extends Addressed {
  readonly kind: "RequestVoteRequest";
  readonly lastLogIndex: number;
  readonly lastLogTerm: number;
  /**
   * The previous leader requested this election, so voters may vote although they have contact with a leader
   * (dissertation, 3.10, 4.2.3).
   */
  readonly transfer: boolean;
}

export interface RequestVoteResponse extends Addressed {
  readonly kind: "RequestVoteResponse";
  readonly voteGranted: boolean;
}

export interface AppendEntriesRequest extends Addressed {
  readonly kind: "AppendEntriesRequest";
  readonly prevLogIndex: number;
  readonly prevLogTerm: number;
  readonly entries: readonly Entry[];
  readonly leaderCommit: number;
  /**
   * Number of the last heartbeat round that the leader began for reads. The response repeats it, which proves that the
   * sender still led after those reads arrived (6.4).
   */
  readonly round: number;
  /** The voter that relays the message for the leader `from` (`relay.ts`). Absent: the leader has sent it itself. */
  readonly relay?: NodeId;
}

/**
 * Asks a voter to send the learner the entries after `prevLogIndex` up to `lastLogIndex`, in the name of the sender,
 * which leads.
 */
export interface RelayRequest extends Addressed {
  readonly kind: "RelayRequest";
  readonly learner: NodeId;
  readonly prevLogIndex: number;
  readonly lastLogIndex: number;
  readonly lastLogTerm: number;
  readonly leaderCommit: number;
  readonly round: number;
}

export interface AppendEntriesResponse extends Addressed {
  readonly kind: "AppendEntriesResponse";
  readonly success: boolean;
  /**
   * On success: the follower's durable log equals the leader's up to this index. On failure: where the leader should
   * try next.
   */
  readonly matchIndex: number;
  readonly round: number;
  /** For this time, by its own clock, the sender votes for no other leader; 0: no promise. */
  readonly promiseMs?: number;
}

/**
 * Asks the follower to fetch a snapshot from the sender, because it needs entries that were trimmed. Also serves as a
 * heartbeat.
 */
export interface InstallSnapshotRequest extends Addressed {
  readonly kind: "InstallSnapshotRequest";
  /** The snapshot will include at least this index. */
  readonly lastIncludedIndex: number;
  readonly round: number;
}

/**
 * Asks the leader for an index at which the follower's reads are linearizable (dissertation, 6.4). The number
 * `question` is never used twice.
 */
export interface ReadIndexRequest extends Addressed {
  readonly kind: "ReadIndexRequest";
  readonly question: number;
}

/**
 * The leader's answer, sent when a quorum has confirmed `round`. `granted` is false if the sender is not the leader.
 */
export interface ReadIndexResponse extends Addressed {
  readonly kind: "ReadIndexResponse";
  readonly question: number;
  readonly granted: boolean;
  readonly round: number;
  readonly index: number;
}

/**
 * Leadership transfer: asks the receiver to campaign at once if its log reaches `lastLogIndex` (dissertation, 3.10).
 */
export interface TimeoutNowRequest extends Addressed {
  readonly kind: "TimeoutNowRequest";
  readonly lastLogIndex: number;
}

/**
 * Notifies a node that the committed configuration at `configurationIndex` does not contain it (row M5). With index 0
 * it is a question of a node that cannot campaign and has no contact with a leader: is it still a member?
 */
export interface RemovedNotice extends Addressed {
  readonly kind: "RemovedNotice";
  readonly configurationIndex: number;
  /**
   * An earlier committed configuration contained the receiver, so it was removed. The first release never sets this:
   * its notices may also reach a node that has not joined yet.
   */
  readonly wasMember: boolean;
}

export type RaftMessage =
  | PreVoteRequest
  | PreVoteResponse
  | RequestVoteRequest
  | RequestVoteResponse
  | AppendEntriesRequest
  | AppendEntriesResponse
  | RelayRequest
  | InstallSnapshotRequest
  | ReadIndexRequest
  | ReadIndexResponse
  | TimeoutNowRequest
  | RemovedNotice;
