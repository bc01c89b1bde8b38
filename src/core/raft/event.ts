/** Input and output of the consensus core: events and effects. */

import type { ErrorCode } from "../../base/errors.ts";
import type { Entry } from "../../base/entry.ts";
import type { Configuration, ConfigurationChange, Member, PlacedConfiguration } from "./configuration.ts";
import type { NodeId, RaftMessage, Role } from "./message.ts";
import type { RaftTrace } from "./trace-event.ts";

/** A command that a client wants to add to the log. The caller chooses `id` to match the answer to its request. */
export interface Proposal {
  readonly id: number;
  readonly kind: "command" | "vm";
  readonly payload: Uint8Array;
}

export interface Snapshot {
  readonly index: number;
  readonly term: number;
  readonly configuration: Configuration;
  readonly configurationIndex: number;
}

/**
 * All events of the core. Each `step` also gets the monotonic time; `timeMs` is wall time and is only stored in
 * entries.
 */
export type RaftEvent =
  | { readonly kind: "tick" }
  | { readonly kind: "receive"; readonly message: RaftMessage }
  | { readonly kind: "bootstrap"; readonly member: Member; readonly timeMs: number }
  | { readonly kind: "propose"; readonly proposals: readonly Proposal[]; readonly timeMs: number }
  | { readonly kind: "change"; readonly id: number; readonly change: ConfigurationChange; readonly timeMs: number }
  | { readonly kind: "read"; readonly ids: readonly number[] }
  /** Learners must acknowledge the next round, too, because a change of the members waits for their answers. */
  | { readonly kind: "roll-call" }
  | { readonly kind: "transfer"; readonly id: number; readonly to: NodeId | null }
  /** A request at that follower waits until the follower has applied what is committed here. */
  | { readonly kind: "awaited"; readonly peer: NodeId }
  /** The only connection to a member broke. */
  | { readonly kind: "disconnected"; readonly peer: NodeId }
  /** The address of that member refuses connections: its machine is up, but the process has ended. */
  | { readonly kind: "gone"; readonly peer: NodeId }
  /** A write to disk has taken longer than the allowed time. */
  | { readonly kind: "disk-stalled" }
  /** Every persist effect up to this sequence number is on disk. */
  | { readonly kind: "persisted"; readonly sequence: number }
  /** Rows up to this index are on disk, so older log entries can be removed. */
  | { readonly kind: "rows-durable"; readonly index: number }
  /** The snapshot that `fetch-snapshot` requested is complete. */
  | { readonly kind: "snapshot-fetched"; readonly snapshot: Snapshot }
  | { readonly kind: "snapshot-failed" };

/** A change that must become durable as a whole. */
export interface PersistEffect {
  readonly kind: "persist";
  readonly sequence: number;
  readonly hardState: { readonly currentTerm: number; readonly votedFor: NodeId | null } | null;
  readonly truncateFrom: number | null;
  readonly entries: readonly Entry[];
  /** The fetched snapshot replaces log and rows. */
  readonly snapshot: Snapshot | null;
}

/** Why a request was refused. `leader`: the node that probably leads, as a hint for the client. */
export interface Refusal {
  readonly code: ErrorCode;
  readonly message: string;
  readonly leader: NodeId | null;
}

/** Actions that the caller must carry out, in this order. */
export type Effect =
  | { readonly kind: "trace"; readonly event: RaftTrace }
  | PersistEffect
  | { readonly kind: "send"; readonly message: RaftMessage }
  /** These entries are committed; apply them in order. */
  | {
      readonly kind: "apply";
      readonly entries: readonly Entry[];
      readonly configurations: readonly PlacedConfiguration[];
    }
  /**
   * The proposals are in the log: the first at (index, term), the others directly after it. The result of each comes
   * with the `apply` of its index.
   */
  | {
      readonly kind: "accepted";
      readonly proposals: readonly { readonly id: number }[];
      readonly index: number;
      readonly term: number;
    }
  | { readonly kind: "refused"; readonly id: number; readonly refusal: Refusal }
  /** The read may be answered once `index` is applied. */
  | { readonly kind: "read-ready"; readonly id: number; readonly index: number }
  | { readonly kind: "transferred"; readonly id: number; readonly leader: NodeId }
  /** Role, term or known leader changed. */
  | { readonly kind: "role"; readonly role: Role; readonly term: number; readonly leader: NodeId | null }
  /** Connect to these members from here on. */
  | { readonly kind: "configuration"; readonly configuration: Configuration; readonly index: number }
  | { readonly kind: "fetch-snapshot"; readonly from: NodeId; readonly atLeastIndex: number }
  /** Entries up to this index can be removed from the disk. */
  | { readonly kind: "trim"; readonly index: number }
  /** The committed configuration does not contain this node: stop it. */
  | { readonly kind: "removed"; readonly configurationIndex: number };
