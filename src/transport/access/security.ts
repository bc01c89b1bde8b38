/** What protects the connections of a daemon or a client. `credentials.ts` applies it. */

import type { X509Certificate } from "node:crypto";
import type { Socket } from "node:net";
import type { NodeId } from "../../core/raft/message.ts";
import type { Caller } from "./caller.ts";

/** Key and certificate of this side, in PEM. */
export interface TlsKeys {
  readonly key: string;
  readonly cert: string;
}

/** Returns the identity of the other side of an accepted connection that is not encrypted. */
export type IdentifyPlain = (socket: Socket) => Caller | Promise<Caller>;

/** Rejects if nothing may be sent to the server of a connection that is not encrypted. */
export type CheckServer = (socket: Socket) => Promise<void>;

interface PlainConnections {
  readonly identify: IdentifyPlain;
  /** Default: every server is accepted. */
  readonly checkServer?: CheckServer | undefined;
}

/** Connections between the nodes of a cluster that has a certificate authority. */
export interface TlsSecurity extends PlainConnections {
  readonly kind: "tls";
  /** Returns null while this node has no key. Then it makes and accepts only plain connections. */
  readonly keys: () => TlsKeys | null;
  /** Returns true if this node connects to a member without encryption, because one of them has no key yet. */
  readonly isPlain: (node: NodeId) => boolean;
  /** Returns true while some members may have no key, so that other nodes need not prove their identity. */
  readonly isOpen: () => boolean;
  /** Returns true for a node or user that the cluster has removed, and for a user whose role has changed. */
  readonly isRevoked: (caller: Caller) => boolean;
  /** Returns true if a member is at this IP address. Its handshakes come before those of others. */
  readonly isMemberAddress: (address: string) => boolean;
  /** Returns the identity that a certificate proves. The handshake has shown that the other side owns its key. */
  readonly identifyCertificate: (certificate: X509Certificate | undefined) => Caller;
  /** The error if the server is not a node of the cluster. */
  readonly foreign?: string;
}

/** Protection of connections, the same for clients and servers. */
export type Security = ({ readonly kind: "insecure" } & PlainConnections) | TlsSecurity;
