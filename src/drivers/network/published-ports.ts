/** Connects the published ports of a machine to the guests of a network, wherever they run. */

import { createSocket, type Socket as Datagrams } from "node:dgram";
import { once } from "node:events";
import { connect, Server, type Socket } from "node:net";
import { setTimeout as delay } from "node:timers/promises";

import type { ClosedPort, NetworkPort } from "../../core/state-machine/model/networks/network-plan.ts";
import type { OpenSockets } from "./machine-sockets.ts";

/** For so long a client waits for a guest that does not listen. So a restart is a delay, not an error. */
const connectTimeoutMs = 10_000;
const retryMs = 200;
/** After a failover, the guest knows nothing of its former connections. Keep-alive packets end them. */
const keepAliveMs = 30_000;
/** A client of a UDP port is forgotten after this time without a packet, or if there are too many. */
const flowIdleMs = 60_000;
const flowLimit = 4_096;
/** For each port. A connection takes two file descriptors, and other ports need some, too. */
const connectionLimit = 10_000;

interface Listener {
  port: NetworkPort;
  /** Null while the port is closed. */
  close: (() => void) | null;
  error: string;
}

export class PublishedPorts {
  readonly #open: OpenSockets;
  readonly #listeners = new Map<string, Listener>();

  constructor(open: OpenSockets) {
    this.#open = open;
  }

  get closed(): readonly ClosedPort[] {
    return [...this.#listeners.values()].flatMap(({ port, close, error }) =>
      close === null ? { ...port, error } : [],
    );
  }

  /** Listens on exactly these ports, as far as they are free. Open connections stay. Calls must not overlap. */
  async set(ports: readonly NetworkPort[]): Promise<void> {
    const wanted = new Map(ports.map((port) => [`${port.protocol} ${port.address} ${port.port}`, port]));
    for (const [key, listener] of this.#listeners) {
      if (wanted.has(key)) continue;
      listener.close?.();
      this.#listeners.delete(key);
    }
    for (const [key, port] of wanted)
      this.#listeners.set(key, Object.assign(this.#listeners.get(key) ?? { close: null, error: "" }, { port }));
    const closed = [...this.#listeners.values()].filter(({ close }) => close === null);
    await this.#open(
      closed.map(({ port: { protocol, address, port } }) => ({
        address,
        port,
        kind: protocol === "tcp" ? "listen" : "bind",
      })),
      (index, socket) => {
        const listener = closed[index] as Listener;
        if (typeof socket === "string") listener.error = socket;
        else if (socket instanceof Server) listener.close = serveTcp(socket, listener);
        else listener.close = serveUdp(socket as Datagrams, listener);
      },
    );
  }
}

function serveTcp(server: Server, listener: Listener): () => void {
  server.maxConnections = connectionLimit;
  server.on("error", () => undefined); // a client could not be accepted
  server.on("connection", (client) => {
    client.allowHalfOpen = true;
    client.setNoDelay().setKeepAlive(true, keepAliveMs);
    client.on("error", () => undefined); // "close" follows
    reachGuest(listener.port, client).then(
      (guest) => join(client, guest),
      () => reset(client),
    );
  });
  return () => void server.close();
}

async function reachGuest({ guestAddress, guestPort }: NetworkPort, client: Socket): Promise<Socket> {
  const endMs = performance.now() + connectTimeoutMs;
  for (;;) {
    try {
      return await connectWithin(guestAddress, guestPort, endMs - performance.now());
    } catch (error) {
      if (client.destroyed || performance.now() + retryMs >= endMs) throw error;
      await delay(retryMs);
    }
  }
}

export async function connectWithin(
  host: string,
  port: number,
  timeoutMs: number,
  local: { readonly localAddress?: string; readonly localPort?: number } = {},
): Promise<Socket> {
  const socket = connect({ ...local, host, port, allowHalfOpen: true, noDelay: true });
  const late = setTimeout(() => socket.destroy(new Error(`${host}:${port} does not answer`)), timeoutMs);
  await once(socket, "connect").finally(() => clearTimeout(late));
  return socket.setKeepAlive(true, keepAliveMs).on("error", () => undefined);
}

/** Passes on the bytes and the end of each direction. A broken connection must not look like a finished one. */
export function join(one: Socket, other: Socket): void {
  for (const [from, to] of [
    [one, other],
    [other, one],
  ] as const) {
    if (from.destroyed) return reset(to);
    from.pipe(to);
    from.once("close", (hadError) => void ((hadError || !from.readableEnded) && reset(to)));
  }
}

function reset(socket: Socket): void {
  // Only TCP has a reset, and Node.js cannot send one during a shutdown.
  if (socket.destroyed || socket.remotePort === undefined || socket.writableEnded) socket.destroy();
  else socket.resetAndDestroy();
}

/** Each client gets a socket of its own, by which the answers of the guest find it. */
function serveUdp(outside: Datagrams, listener: Listener): () => void {
  const flows = new Map<string, { readonly inside: Datagrams; readonly idle: NodeJS.Timeout }>();
  const forget = (key: string): void => {
    const flow = flows.get(key);
    flows.delete(key);
    clearTimeout(flow?.idle);
    flow?.inside.close();
  };
  outside.on("error", () => undefined); // UDP may lose packets
  outside.on("message", (packet, client) => {
    const key = `${client.address} ${client.port}`;
    let flow = flows.get(key);
    if (flow === undefined) {
      if (flows.size >= flowLimit) forget(flows.keys().next().value as string);
      const idle = setTimeout(() => forget(key), flowIdleMs);
      const inside = createSocket("udp4").on("error", () => undefined);
      inside.on("message", (answer, { address }) => {
        if (address !== listener.port.guestAddress || client.port === 0) return;
        idle.refresh();
        outside.send(answer, client.port, client.address);
      });
      flow = { inside, idle };
    }
    // The client that was silent for the longest time comes first.
    flows.delete(key);
    flows.set(key, flow);
    flow.idle.refresh();
    flow.inside.send(packet, listener.port.guestPort, listener.port.guestAddress);
  });
  return () => {
    for (const key of flows.keys()) forget(key);
    outside.close();
  };
}
