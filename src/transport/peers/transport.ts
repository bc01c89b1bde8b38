/** Interface between the daemon and its network of peers. Messages may be lost but not damaged, and no call blocks. */

import type { Member } from "../../core/raft/configuration.ts";
import type { GroupId, NodeId, RaftMessage } from "../../core/raft/message.ts";
import type { AppliedState, Row } from "../../log-store/storage.ts";
import type { ProgramLevels } from "../messages.generated.ts";

/** Callbacks with which a daemon handles data from its peers. */
export interface PeerHandlers {
  /**
   * Receives a Raft message with the logical clock of the sender. The transport has verified that `from` is the peer at
   * the other end of the stream.
   */
  message(message: RaftMessage, clock: number): void;
  /** Handles a request from another daemon; resolves to the JSON body of the response. */
  forward(group: GroupId, body: Uint8Array, from: NodeId, timeoutMs: number): Promise<Uint8Array>;
  /**
   * Serves a snapshot to a peer, or the rest of one that was interrupted. The first page of a snapshot has `applied`.
   */
  snapshot(group: GroupId, atLeastIndex: number, resume: SnapshotResume | null): AsyncIterable<SnapshotPage>;
  /** Called when the connection to a peer is established or lost. */
  peerChanged(peer: NodeId, connected: boolean): void;
  /**
   * Called after each connection attempt that was refused while there is no stream to the peer: its machine is up, but
   * no process listens at its address.
   */
  peerGone(peer: NodeId): void;
}

/** Position from which an interrupted snapshot is resumed: its id and the number of pages received. */
export interface SnapshotResume {
  readonly snapshot: string;
  readonly received: number;
}

export interface SnapshotPage {
  readonly applied: AppliedState | null;
  /** Empty in a received page that has `packed`. */
  readonly rows: readonly Row[];
  /** The same rows in the format of the sender's disk, if available. The receiver must verify them. */
  readonly packed?: Buffer;
  /** CRC-32 of `packed`, if known. Computing it takes a twentieth of the time of a join. */
  readonly checksum?: number | undefined;
  /**
   * For a page to send: called when `packed` has been flushed to the network; never if the connection breaks before.
   */
  readonly onSent?: (() => void) | undefined;
  readonly last: boolean;
  /**
   * Logical clock of the sender, in the first page. The receiver's trace lines about the snapshot must come after it.
   */
  readonly clock?: number;
  /** Id of the snapshot. A snapshot without an id cannot be resumed. */
  readonly snapshot?: string;
  /** Number of the page in a snapshot with an id, from 1. */
  readonly number?: number;
}

/** Information about a peer, collected since this node started. */
export interface PeerContact {
  /**
   * Levels from the peer's last Hello. Null: it has sent no Hello, or it runs the first release, which has no levels.
   */
  readonly program: ProgramLevels | null;
  /** Milliseconds since the connection was lost. 0: connected; null: never connected. */
  readonly lostMs: number | null;
}

export interface PeerTransport {
  /** Replaces the list of members: closes the streams to removed members and connects to new ones. */
  setMembers(members: readonly Member[]): void;
  /** Queues a message. Drops it if the peer is unknown or unreachable, or if its queue is full. Never throws. */
  send(message: RaftMessage, clock: number): void;
  /**
   * Sends a request to the peer and waits for the response. Rejects with UNREACHABLE if it was not sent, or with
   * OUTCOME_UNKNOWN.
   */
  forward(peer: NodeId, group: GroupId, body: Uint8Array, timeoutMs: number): Promise<Uint8Array>;
  /**
   * Pulls a snapshot from a peer over a connection of its own. If the connection breaks, it resumes the same snapshot.
   * If the peer has deleted that, a new snapshot begins with a page that has `applied`.
   */
  pullSnapshot(peer: NodeId, group: GroupId, atLeastIndex: number): AsyncIterable<SnapshotPage>;
  connected(peer: NodeId): boolean;
  contact(peer: NodeId): PeerContact;
  /**
   * Closes the streams of peers whose programs do not support the current level of the cluster, and those that do not
   * prove who the peer is.
   */
  refuseAgain(): void;
  close(): Promise<void>;
}
