/** Options of a group member. */

import type { apply } from "../state-machine/apply.ts";
import type { WatchCacheLimits } from "../state-machine/state/watch-cache.ts";
import type { ReplicatedState } from "../state-machine/state/state.ts";
import type { Snapshot } from "../raft/event.ts";
import type { NodeId } from "../raft/message.ts";
import type { Random } from "../raft/random.ts";
import type { RaftOptions } from "../raft/state.ts";
import type { StoredGroup } from "../../log-store/storage.ts";
import type { TraceWriter } from "../../trace/writing/writer-contract.ts";
import type { RowDelayLimits } from "./pending-write.ts";

export interface GroupMemberOptions {
  readonly group: string;
  readonly self: NodeId;
  readonly raft: RaftOptions;
  readonly rows: RowDelayLimits;
  readonly random: Random;
  readonly trace: TraceWriter;
  readonly stored: StoredGroup | undefined;
  /** The replicated state of the stored rows. Required if `stored` contains no rows. */
  readonly state?: ReplicatedState;
  readonly nowMs: number;
  /**
   * How many rows of the state tree may remain unpacked, however few there are. The simulator sets 0, so that small
   * states are packed as well.
   */
  readonly looseRows?: number;
  /** Limits of the watch cache. */
  readonly watchCache?: WatchCacheLimits;
  /** Replaces `apply`. The simulator uses it to plant mistakes, and a daemon to pass its newest level. */
  readonly apply?: typeof apply | undefined;
}

/** A fetched snapshot: its metadata, and the token under which its rows are staged on disk. */
export interface FetchedSnapshot {
  readonly snapshot: Snapshot;
  /** Returns the state that the rows describe. Called at most once, and only if the snapshot is installed. */
  readonly state: () => ReplicatedState;
  readonly token: string;
}
