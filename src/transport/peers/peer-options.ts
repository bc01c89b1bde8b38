/** Options, limits and log events of the transport between daemons. */

import type { NodeId } from "../../core/raft/message.ts";
import type { DialLimits } from "./dialler.ts";
import type { ProgramLevels } from "../messages.generated.ts";
import type { PeerHandlers } from "./transport.ts";
import type { Init } from "../wire.ts";
import type { Security } from "../access/security.ts";

/** Limits and timeouts. */
export interface PeerLimits extends DialLimits {
  /** Maximum queue for one peer, in messages and bytes. */
  readonly queueCount: number;
  readonly queueBytes: number;
  /** Maximum number of unanswered forwarded requests to one peer, and from one peer. */
  readonly forwardsInFlight: number;
  /** Maximum time without data while a snapshot is received. */
  readonly snapshotSilenceMs: number;
  /** A link is idle after one to two times this long without a message. */
  readonly idleAfterMs: number;
  /**
   * All idle links of a node together ping and reconnect as often as this many active links. Most links of a large
   * cluster are idle. At the usual rate, a dead rack or a load peak would make all members reconnect to each other.
   */
  readonly idleLinksAtFullPace: number;
}

export const defaultPeerLimits: PeerLimits = {
  connectTimeoutMs: 2000,
  firstBackoffMs: 10,
  maxBackoffMs: 500,
  queueCount: 4096,
  queueBytes: 16 * 1024 * 1024,
  forwardsInFlight: 1024,
  snapshotSilenceMs: 10_000,
  idleAfterMs: 2000,
  idleLinksAtFullPace: 6,
};

/** Events for the log. An error that repeats is reported once. */
export type PeerEvent =
  /** A node that connected was refused, for example because it belongs to another cluster. */
  | { readonly kind: "refused-peer"; readonly peer: NodeId; readonly address: string; readonly reason: string }
  /** The peer has refused this node. */
  | { readonly kind: "refused-by-peer"; readonly peer: NodeId; readonly reason: string }
  | { readonly kind: "unreachable"; readonly peer: NodeId; readonly reason: string }
  /** A second daemon has connected as this peer, while the first one answers at the recorded address. */
  | { readonly kind: "duplicate-peer"; readonly peer: NodeId; readonly from: string }
  /** The peer sent an invalid frame, and its stream was closed. */
  | { readonly kind: "malformed"; readonly peer: NodeId; readonly reason: string }
  /** An interrupted snapshot was resumed after this number of pages. */
  | { readonly kind: "snapshot-resumed"; readonly peer: NodeId; readonly received: number; readonly reason: string }
  /** A handler threw an error that is not a `UserError`. */
  | { readonly kind: "failed"; readonly peer: NodeId; readonly error: unknown };

export interface PeerTransportOptions {
  /** `address` is the address at which other nodes reach this one. */
  readonly self: {
    readonly id: NodeId;
    readonly address: string;
    readonly incarnation: number;
    readonly instance?: string;
  };
  /** Id of the cluster. Empty: this node belongs to no cluster, so it neither connects to peers nor accepts them. */
  readonly clusterId: () => string;
  /** Epoch of the cluster. Members of another epoch are refused by both sides. Default: 1, the first epoch. */
  readonly epoch?: () => number;
  /** Levels that the program of this node supports. Default: not sent, as in the first release. */
  readonly program?: () => Init<ProgramLevels>;
  /**
   * Returns the reason why a node that supports levels up to `most` is refused, or null to accept it. Default: all are
   * accepted.
   */
  readonly refusalOf?: (most: number) => string | null;
  /** Index of the configuration whose addresses this node uses. Default: 0, with which no address is checked. */
  readonly configurationIndex?: () => number;
  /**
   * Returns the instance that answers at the recorded address of a peer, or null if that is not known. Without this
   * function, a later daemon of a peer replaces the one that is connected.
   */
  readonly instanceAt?: (peer: NodeId) => Promise<string | null>;
  readonly security: Security;
  readonly handlers: PeerHandlers;
  readonly limits?: Partial<PeerLimits>;
  readonly report?: (event: PeerEvent) => void;
}
