/** Nodes for tests: a real server on loopback with the transport between peers. */

import { newestLevel } from "../../../src/core/state-machine/model/level.ts";
import { type AddressInfo, type Socket, connect, createServer as createTcpServer } from "node:net";
import { onTestFinished, vi } from "vitest";
import { type Entry, makeEntry } from "../../../src/base/entry.ts";
import { UserError } from "../../../src/base/errors.ts";
import type { Member } from "../../../src/core/raft/configuration.ts";
import type { NodeId, RaftMessage } from "../../../src/core/raft/message.ts";
import type { ProgramLevels } from "../../../src/transport/messages.generated.ts";
import { insecure } from "../../../src/transport/access/credentials.ts";
import type { Limits } from "../../../src/transport/serving/limits.ts";
import { type RunningPeerTransport, startPeerTransport } from "../../../src/transport/peers/peer.ts";
import type { PeerEvent, PeerLimits } from "../../../src/transport/peers/peer-options.ts";
import { type RunningServer, createServer } from "../../../src/transport/server.ts";
import type { ServiceHandlers } from "../../../src/transport/service.ts";
import type { PeerHandlers } from "../../../src/transport/peers/transport.ts";
import type { Security } from "../../../src/transport/access/security.ts";

export const clusterId = "c1";

/** Makes handlers from those that the test needs. */
export function handlersOf(given: {
  readonly [Service in keyof ServiceHandlers]?: Partial<ServiceHandlers[Service]>;
}): ServiceHandlers {
  const { cluster = {}, image = {}, kv = {}, service = {}, task = {}, vm = {}, worker = {} } = given;
  // Before its first change, a command asks for the release of the daemon.
  const identify = async () => ({ program: { most: newestLevel } });
  return { cluster: { identify, ...cluster }, image, kv, service, task, vm, worker } as unknown as ServiceHandlers;
}

export interface ServerOfTest {
  readonly server: RunningServer;
  readonly address: string;
  readonly reports: { method: string; error: unknown }[];
  close(): Promise<void>;
}

/** Starts a server on `address`, by default on a free port. It is closed at the end of the test. */
export async function startServer(
  handlers: ServiceHandlers,
  address = "127.0.0.1:0",
  readerTimeoutMs = 10_000,
  security: Security = insecure,
  limits: Partial<Limits> = {},
): Promise<ServerOfTest> {
  const reports: { method: string; error: unknown }[] = [];
  const report = (method: string, error: unknown): void => void reports.push({ method, error });
  const server = await createServer({ node: "n1", security, handlers, report, readerTimeoutMs, limits });
  const bound = await server.bind(address);
  let closed: Promise<void> | undefined;
  const close = (): Promise<void> => (closed ??= server.close(0));
  onTestFinished(close);
  return { server, address: bound, reports, close };
}

export interface Relay {
  readonly address: string;
  /** Breaks all connections, like an unplugged cable that was noticed. */
  cut(): void;
  /** Stops all data without closing any connection. */
  freeze(): void;
  thaw(): void;
  /** Holds all data back until the returned function is called. */
  pause(): () => void;
}

/** Starts a relay: a port that forwards to another one. Each connection gets no data for `firstAnswerMs`. */
export async function startRelay(target: string, { firstAnswerMs = 0 } = {}): Promise<Relay> {
  const [host = "", port] = target.split(":");
  const sockets = new Set<Socket>();
  let frozen = false;
  const relay = createTcpServer((incoming) => {
    const outgoing = connect(Number(port), host);
    for (const socket of [incoming, outgoing]) sockets.add(socket.on("error", () => {}));
    incoming.pipe(outgoing).pipe(incoming);
    incoming.on("close", () => outgoing.destroy());
    outgoing.on("close", () => {
      if (!frozen) incoming.destroy();
    });
    if (frozen) stop(incoming, outgoing);
    if (firstAnswerMs === 0) return;
    incoming.cork();
    setTimeout(() => incoming.uncork(), firstAnswerMs);
  });
  await new Promise<void>((resolve) => relay.listen(0, "127.0.0.1", resolve));
  const cut = (): void => {
    for (const socket of sockets) socket.resetAndDestroy();
    sockets.clear();
  };
  const freeze = (): void => {
    frozen = true;
    stop(...sockets);
  };
  const thaw = (): void => {
    frozen = false;
    // Connections from the silent time have lost their other end, so they are closed.
    cut();
  };
  const pause = (): (() => void) => {
    for (const socket of sockets) socket.cork();
    return () => {
      for (const socket of sockets) socket.uncork();
    };
  };
  onTestFinished(() => {
    cut();
    relay.close();
  });
  return { address: `127.0.0.1:${(relay.address() as AddressInfo).port}`, cut, freeze, thaw, pause };
}

/** Stops reading from these sockets, so that no data passes. */
function stop(...sockets: readonly Socket[]): void {
  for (const socket of sockets) {
    socket.unpipe();
    socket.pause();
  }
}

export interface NodeOfTest {
  readonly id: NodeId;
  readonly address: string;
  readonly member: Member;
  readonly peers: RunningPeerTransport;
  readonly received: { message: RaftMessage; clock: number }[];
  readonly changes: string[];
  /** Peers whose address refused a connection, one entry for each attempt. */
  readonly gone: NodeId[];
  readonly events: PeerEvent[];
  close(): Promise<void>;
}

export interface NodeOptions {
  readonly address?: string;
  readonly clusterId?: string;
  readonly epoch?: number;
  readonly incarnation?: number;
  readonly instance?: string;
  readonly instanceAt?: (peer: NodeId) => Promise<string | null>;
  readonly limits?: Partial<PeerLimits>;
  readonly handlers?: Partial<PeerHandlers>;
  readonly program?: ProgramLevels;
  readonly refusalOf?: (most: number) => string | null;
  readonly security?: Security;
}

export async function startNode(id: NodeId, options: NodeOptions = {}): Promise<NodeOfTest> {
  const { security = insecure } = options;
  const { server, address, close: closeServer } = await startServer(handlersOf({}), options.address, 10_000, security);
  const received: { message: RaftMessage; clock: number }[] = [];
  const changes: string[] = [];
  const gone: NodeId[] = [];
  const events: PeerEvent[] = [];
  const peers = startPeerTransport({
    self: { id, address, incarnation: options.incarnation ?? 1, instance: options.instance ?? "" },
    ...(options.instanceAt && { instanceAt: options.instanceAt }),
    clusterId: () => options.clusterId ?? clusterId,
    epoch: () => options.epoch ?? 1,
    ...(options.program === undefined ? {} : { program: () => options.program! }),
    refusalOf: options.refusalOf ?? (() => null),
    security,
    limits: options.limits ?? {},
    report: (event) => events.push(event),
    handlers: {
      message: (message, clock) => received.push({ message, clock }),
      forward: () => Promise.reject(new UserError("NOT_LEADER", "nothing is forwarded in this test")),
      snapshot: () => (async function* () {})(),
      peerChanged: (peer, connected) => changes.push(`${peer} ${connected ? "up" : "down"}`),
      peerGone: (peer) => gone.push(peer),
      ...options.handlers,
    },
  });
  server.servePeers(peers.service);
  const close = async (): Promise<void> => {
    await peers.close();
    await closeServer();
  };
  onTestFinished(close);
  return { id, address, member: { id, name: id, address }, peers, received, changes, gone, events, close };
}

/** Waits until `check` does not throw. */
export function until(check: () => void): Promise<void> {
  return vi.waitFor(check, { timeout: 25_000, interval: 2 });
}

export function entriesOf(count: number, bytes: number, firstIndex = 1): readonly Entry[] {
  return Array.from({ length: count }, (_, i) => makeEntry(firstIndex + i, 1, 0, "command", Buffer.alloc(bytes, i)));
}

export function heartbeat(from: NodeId, to: NodeId, round: number, entries: readonly Entry[] = []): RaftMessage {
  const envelope = { group: "meta", from, to, term: 1 };
  return {
    kind: "AppendEntriesRequest",
    ...envelope,
    prevLogIndex: 0,
    prevLogTerm: 0,
    entries,
    leaderCommit: 0,
    round,
  };
}

/** Returns the error with which a promise rejects. */
export async function errorOf(promise: Promise<unknown>): Promise<UserError> {
  const outcome = await promise.then(
    () => undefined,
    (error: unknown) => error,
  );
  if (outcome instanceof UserError) return outcome;
  throw new Error("a UserError was expected", { cause: outcome });
}
