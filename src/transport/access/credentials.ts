/** Security of connections. This is the only place that decides how they are protected. */

import { type OnReadOpts, type Server, type Socket, connect, createServer } from "node:net";
import type { ChannelCredentials } from "@grpc/grpc-js";
import { unreachable } from "../../base/assert.ts";
import type { NodeId } from "../../core/raft/message.ts";
import { type Caller, local } from "./caller.ts";
import type { Limits } from "../serving/limits.ts";
import { ConnectorCredentials, tlsConnector } from "../tls/channel-credentials.ts";
import { connectTls } from "../tls/connect.ts";
import { type HandshakeCounts, createGate } from "../tls/gate.ts";
import type { CheckServer, IdentifyPlain, Security, TlsKeys } from "./security.ts";

export const insecure: Security = { kind: "insecure", identify: () => local };

/**
 * Listens for connections. `accept` is called with each socket when it can be read as plain text and the identity of
 * the other side is known.
 */
export function createListener(
  security: Security,
  limits: Limits,
  counts: HandshakeCounts,
  accept: (socket: Socket, caller: Caller) => void,
): Server {
  const plain = (socket: Socket): void => void admit(socket, security.identify, accept);
  switch (security.kind) {
    case "insecure":
      return createServer({ noDelay: true, pauseOnConnect: true }, plain);
    case "tls":
      return createGate(security, limits, counts, accept, plain);
    default:
      return unreachable(security);
  }
}

/** Reads nothing from the socket before the identity of the other side is known. */
async function admit(
  socket: Socket,
  identify: IdentifyPlain,
  accept: (socket: Socket, caller: Caller) => void,
): Promise<void> {
  socket.on("error", () => {});
  const caller = await identify(socket);
  if (socket.destroyed) return;
  accept(socket, caller);
  socket.resume();
}

/** Buffer that a socket reuses for every read. `receive` must process or copy the chunk before it returns. */
export interface LentBuffer {
  readonly buffer: Buffer;
  readonly receive: (chunk: Buffer) => void;
}

export interface OpenOptions {
  readonly host: string;
  readonly port: number;
  /** Path of a Unix socket that is used instead. Its directory proves who listens on it. */
  readonly socket?: string | undefined;
  readonly lent?: LentBuffer | undefined;
  /** The node that must answer. Default: any node of the cluster. */
  readonly node?: NodeId | undefined;
  /** Called with the identity of the other side, before anything is sent to it. */
  readonly identified?: (caller: Caller) => void;
}

/**
 * Connects to an address. Data that is written before the connection is established is sent afterwards. With `lent` the
 * socket emits no `data` events.
 */
export function openSocket(security: Security, options: OpenOptions): Socket {
  const { host, port, lent } = options;
  const reading = lent && { onread: onread(lent) };
  if (options.socket !== undefined) return connect({ path: options.socket, ...reading });
  const target = { host, port, ...reading };
  const keys = keysFor(security, options.node);
  if (security.kind === "insecure" || keys === null) {
    options.identified?.(local);
    const socket = connect({ ...target, noDelay: true });
    if (security.checkServer !== undefined) pauseUntilChecked(socket, security.checkServer);
    return socket;
  }
  return connectTls(security, keys, target, options);
}

/** Neither writes nor reads before the check has accepted the server. */
function pauseUntilChecked(socket: Socket, check: CheckServer): void {
  socket.pause().cork();
  // `end` would send what a corked socket holds.
  socket.end = () => socket.destroy();
  const release = (): void => {
    Reflect.deleteProperty(socket, "end");
    socket.resume().uncork();
  };
  socket.once("connect", () => void check(socket).then(release, (error: Error) => socket.destroy(error)));
}

/** Returns the keys for a connection to `node`, or null if it is plain. */
function keysFor(security: Security, node: NodeId | undefined): TlsKeys | null {
  if (security.kind === "insecure" || (node !== undefined && security.isPlain(node))) return null;
  return security.keys();
}

/** Returns whether `caller` has proved to be `node`, or needs no proof. */
export function isProved(security: Security, caller: Caller, node: NodeId): boolean {
  if (caller.kind === "node") return caller.id === node;
  return caller.kind === "local" && (security.kind === "insecure" || security.keys() === null || security.isOpen());
}

function onread({ buffer, receive }: LentBuffer): OnReadOpts {
  return {
    buffer,
    callback: (length) => {
      receive(buffer.subarray(0, length));
      return true;
    },
  };
}

/** Returns true if the other side has lost its identity since the connection was opened. */
export function isRevoked(security: Security, caller: Caller): boolean {
  return security.kind === "tls" && security.isRevoked(caller);
}

/** Credentials with which a client of grpc-js connects to a server. `node`: the node that must answer. */
export function createChannelCredentials(
  security: Security,
  node: NodeId | undefined,
  onAccepted: (socket: Socket) => void,
): ChannelCredentials {
  const keys = keysFor(security, node);
  const encrypt = security.kind === "tls" && keys !== null ? tlsConnector(security, keys, node) : undefined;
  return new ConnectorCredentials(encrypt !== undefined, async (socket) => {
    onAccepted(socket.on("error", () => {}));
    if (socket.destroyed) throw new Error("the connection closed");
    if (encrypt !== undefined) return encrypt(socket);
    await security.checkServer?.(socket);
    return socket;
  });
}
