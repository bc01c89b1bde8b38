/**
 * Interface of the storage of a node. The log changes of all groups in a write are one record with one fsync; their
 * rows follow in a separate transaction. When the promise of a write resolves, all of it survives a power failure. When
 * it rejects, the node must stop and write nothing more.
 */

import type { Entry } from "../base/entry.ts";
import type { AddressChange, Configuration } from "../core/raft/configuration.ts";
import type { GroupId, NodeId } from "../core/raft/message.ts";

/** Term and vote (Raft paper, figure 2, persistent state). */
export interface HardState {
  readonly currentTerm: number;
  readonly votedFor: NodeId | null;
}

/** Last entry that the stored rows include, and the configuration in force there. */
export interface AppliedState {
  readonly index: number;
  readonly term: number;
  readonly configuration: Configuration;
  /** Index of the entry that contained `configuration`. */
  readonly configurationIndex: number;
}

/** A row of the replicated state. Its strings must be well-formed Unicode; a lone surrogate violates an invariant. */
export interface Row {
  readonly table: string;
  readonly key: string;
  readonly value: string;
}

/**
 * Verified rows in key order, in the packed format of the disk. `offsets` describes where each row is in `bytes`: the
 * position of its text (table, a zero, key, a zero, value), and the lengths of the three. `rows` returns them as
 * strings.
 */
export interface PackedRows extends Iterable<Row> {
  readonly bytes: Buffer;
  readonly offsets: Uint32Array;
  /** CRC-32 of `bytes`, if it is known. */
  readonly checksum?: number | undefined;
  /** Releases the memory of the page. It may be called once, and the page must not be read afterwards. */
  readonly release?: (() => void) | undefined;
  readonly length: number;
  /** True when the rows are in strictly ascending order, as those of a snapshot must be. */
  readonly isInOrder: boolean;
  /** Returns the rows from index `from` up to, but without, `to`. Default: all. */
  rows(from?: number, to?: number): readonly Row[];
}

/** One change of a row; a `value` of null deletes it. */
export interface RowWrite {
  readonly table: string;
  readonly key: string;
  readonly value: string | null;
}

/** Row changes, which are read once while the write is in progress. If a row changes twice, the later change counts. */
export interface RowsToWrite extends Iterable<RowWrite> {
  /** Sorts the changes by key before they are read, in steps of a few milliseconds. */
  arrange?(): Iterable<void>;
}

/**
 * What one group has to write, in this order: replace, truncate, append, hard state, rows, trim. After a crash the rows
 * may be older than the log; applying the entries after them restores the state. A snapshot and the log after it are
 * stored together or not at all.
 */
export interface GroupWrite {
  readonly group: GroupId;
  /**
   * Install a snapshot: delete all log entries and rows of the group first. `applied`, `rows` and `stagedSnapshot` of
   * this write replace them.
   */
  readonly replace?: boolean;
  /** Only with `replace`. Token of the rows that `stageSnapshot` has stored; they become the rows of the group. */
  readonly stagedSnapshot?: string;
  /** Remove the entries from this index on. */
  readonly truncateFrom?: number;
  /** Consecutive entries, which continue the log after `truncateFrom`. */
  readonly entries?: readonly Entry[];
  readonly hardState?: HardState;
  readonly rows?: RowsToWrite;
  readonly applied?: AppliedState;
  /** Entries up to this index may be removed. Never higher than `applied.index`. */
  readonly trimTo?: number;
}

/** State of a group after a restart. */
export interface StoredGroup {
  readonly group: GroupId;
  readonly hardState: HardState;
  readonly applied: AppliedState;
  /** Index and term of the entry before the first of `entries`; (0, 0) if the log was never trimmed. */
  readonly logStart: { readonly index: number; readonly term: number };
  /** Consecutive entries from `logStart.index + 1` on. They may begin before `applied.index`. */
  readonly entries: readonly Entry[];
  readonly rows: readonly Row[];
}

/** Callback that receives the rows of a group while they are being read. */
export type OnRows = (group: GroupId, rows: PackedRows) => void;

/** The node to which the data directory belongs. */
export interface StoredIdentity {
  readonly nodeId: NodeId;
  readonly name: string;
  /** Null until the node has initialised or joined a cluster. */
  readonly clusterId: string | null;
  /** Number of starts of the daemon. */
  readonly incarnation: number;
  /** Index of the committed configuration that removed this node. Ids are never used again, so it cannot return. */
  readonly removedAt?: number | undefined;
  /** Epoch of the cluster, which increases with each recovery from a lost quorum. Default: 1. */
  readonly epoch?: number;
  /**
   * Newest level that the program supports, since when, and the number of starts at the last start of such a program.
   */
  readonly program?: { readonly most: number; readonly sinceMs: number; readonly incarnation: number };
  /** The cluster is raised above this level only when a user asks for it. */
  readonly heldLevel?: number;
  /** True during a recovery or restore. No daemon starts on data that may be incomplete. */
  readonly unfinished?: true;
  /** With `unfinished`: the epoch that is being recovered. */
  readonly formerEpoch?: number;
  /** New addresses of members that an admin has given to this node, until the log has them. */
  readonly addressChanges?: readonly AddressChange[] | undefined;
  /** Set when the node has learned that its data is stale. It then quarantines itself from its cluster. */
  readonly retired?: Retirement;
}

/** Why a node has quarantined itself. `member` is the name of the node that revealed the problem. */
export type Retirement =
  /** The cluster was recovered without this node. */
  | { readonly cause: "superseded"; readonly member: string; readonly epoch: number }
  /** The log lacks the entry `index`, which this node had acknowledged. */
  | { readonly cause: "rolled-back"; readonly member: string; readonly index: number }
  /** The leader lacks entries up to `index`, which were committed. */
  | { readonly cause: "contradicted"; readonly member: string; readonly index: number }
  /** Another daemon runs as this node at its recorded address. */
  | { readonly cause: "duplicate"; readonly address: string };

/** A position between two pages of a snapshot, for the reader that returned it. */
export interface SnapshotCursor {
  /** Position of the page that contains the cursor. */
  readonly position: unknown;
  /** Number of rows of that page that were already returned. */
  readonly skip: number;
}

/** A consistent view of the rows of one group, for a follower. All pages come from one read transaction. */
export interface SnapshotReader {
  readonly applied: AppliedState;
  /** Returns the next rows, of approximately `maxBytes` at most; empty at the end. */
  next(maxBytes: number): Promise<readonly Row[]>;
  /** The same, packed; null at the end. */
  nextPacked(maxBytes: number): Promise<PackedRows | null>;
  /** Returns the position of the next page. Must not be called while a page is being read. */
  cursor(): SnapshotCursor;
  /** Continues with the page at `cursor`. */
  rewind(cursor: SnapshotCursor): void;
  close(): Promise<void>;
}

export interface StorageStatus {
  readonly databaseBytes: number;
  /** Size of the log and of the database's write-ahead log. */
  readonly walBytes: number;
  /** Duration of recent writes of the log, in milliseconds. */
  readonly writeP50Ms: number;
  readonly writeP99Ms: number;
  readonly writes: number;
}

export interface Storage {
  /** Returns the identity; undefined for a new directory. */
  identity(): Promise<StoredIdentity | undefined>;
  /** Writes the identity durably. */
  setIdentity(identity: StoredIdentity): Promise<void>;
  /**
   * Reads and verifies all groups. Throws `UserError DATABASE_DAMAGED` if one is damaged. With `onRows`, the rows are
   * passed to it while they are read, and the result contains none: so a million rows need not be in memory twice, and
   * their processing can begin at once. With `only`, it reads this group, while others may be written.
   */
  load(onRows?: OnRows, only?: GroupId): Promise<readonly StoredGroup[]>;
  /**
   * Writes changes. The caller must wait for the promise before the next write. Exception: a write with only rows may
   * overlap with others, and does not delay them. The log entries that these rows depend on must have been passed to an
   * earlier write.
   */
  write(writes: readonly GroupWrite[]): Promise<void>;
  /** Opens a snapshot of the rows that are durable at present. */
  openSnapshot(group: GroupId): Promise<SnapshotReader>;
  /**
   * Stages rows of a snapshot that is being received; each row must be passed once. `first` begins a new snapshot and
   * discards the previous one. Staged rows do not survive a restart. Rows that are not in key order stay in memory
   * until the snapshot is installed.
   */
  stageSnapshot(group: GroupId, token: string, rows: Iterable<Row>, first: boolean): Promise<void>;
  /**
   * Verifies packed rows from the snapshot reader of another node. Throws `UserError` if they are damaged. `checksum`:
   * CRC-32 of `bytes`, if it is known.
   */
  openPacked(group: GroupId, bytes: Buffer, checksum?: number): PackedRows;
  status(): StorageStatus;
  close(): Promise<void>;
}

/**
 * A storage whose format can be raised. A program refuses data of an unknown format, so an older program never reads a
 * log with entries that it does not understand. Opening a storage never changes its format.
 */
export interface FencedStorage extends Storage {
  readonly format: number;
  /** Writes the format durably. */
  setFormat(format: number): Promise<void>;
}
