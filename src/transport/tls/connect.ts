/** Client side of TLS connections between nodes. */

import type { OnReadOpts, Socket } from "node:net";
import { type SecureContext, type TLSSocket, connect, createSecureContext } from "node:tls";
import type { NodeId } from "../../core/raft/message.ts";
import type { Caller } from "../access/caller.ts";
import { protocol } from "./protocol.ts";
import type { TlsKeys, TlsSecurity } from "../access/security.ts";

/** An address, or a socket that is connected. */
type Target =
  | { readonly host: string; readonly port: number; readonly onread?: OnReadOpts }
  | { readonly socket: Socket };

export interface Expected {
  /** The node that must answer. Default: any node of the cluster. */
  readonly node?: NodeId | undefined;
  /** Called with the identity of the other side, before anything is sent to it. */
  readonly identified?: ((caller: Caller) => void) | undefined;
}

/** Creating a context takes a millisecond, so it is kept as long as the keys. */
const contexts = new WeakMap<TlsKeys, SecureContext>();

function contextOf(keys: TlsKeys): SecureContext {
  const context = contexts.get(keys) ?? createSecureContext({ ...protocol, ...keys });
  contexts.set(keys, context);
  return context;
}

/**
 * Connects by TLS. If another side than the expected one answers, the socket is destroyed before anything is sent.
 * Node.js does not check the certificate: it would refuse expired ones, which would end a cluster whose nodes were off
 * for a year.
 */
export function connectTls(security: TlsSecurity, keys: TlsKeys, target: Target, expected: Expected): TLSSocket {
  const socket = connect({
    ...target,
    secureContext: contextOf(keys),
    ALPNProtocols: ["h2"],
    rejectUnauthorized: false,
  });
  socket.setNoDelay(true);
  socket.once("secureConnect", () => {
    const caller = security.identifyCertificate(socket.getPeerX509Certificate());
    const refusal = refusalOf(caller, expected.node, security.foreign);
    if (refusal === null) expected.identified?.(caller);
    else socket.destroy(new Error(refusal));
  });
  return socket;
}

function refusalOf(
  caller: Caller,
  node: NodeId | undefined,
  foreign = "the server is not a node of this cluster",
): string | null {
  if (caller.kind === "stranger" && caller.reason !== undefined) return `${foreign}: ${caller.reason}`;
  if (caller.kind !== "node") return foreign;
  return node === undefined || caller.id === node ? null : `node ${caller.id} answers there, not ${node}`;
}
