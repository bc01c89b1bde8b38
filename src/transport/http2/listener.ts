/** Accepts the connections of daemons, command lines and programs. */

import { lookup } from "node:dns/promises";
import { once } from "node:events";
import { chmodSync, chownSync, rmSync } from "node:fs";
import { type AddressInfo, type Server as SocketServer, type Socket, createServer } from "node:net";
import { isLoopback } from "../../base/loopback-address.ts";
import type { Address } from "../address.ts";
import { type Caller, administrator, withSource } from "../access/caller.ts";
import { createListener, isRevoked } from "../access/credentials.ts";
import { Strangers, endsOf } from "../serving/strangers.ts";
import { isStranger, mostConnections } from "../serving/limits.ts";
import type { HandshakeCounts } from "../tls/gate.ts";
import { Connection, type ConnectionParts } from "./connection.ts";
import type { Security } from "../access/security.ts";

const tickMs = 1000;

export class Listener {
  readonly #security: Security;
  readonly #parts: ConnectionParts;
  readonly #servers: SocketServer[] = [];
  readonly #connections = new Set<Connection>();
  readonly #strangers: Strangers;
  readonly handshakes: HandshakeCounts = { completed: 0, failed: 0 };
  #timer: NodeJS.Timeout | undefined;
  #state: "open" | "closing" | "destroyed" = "open";

  constructor(security: Security, parts: ConnectionParts) {
    this.#security = security;
    this.#parts = parts;
    this.#strangers = new Strangers(parts.limits);
  }

  /** Listens on every address of the host and resolves to the port. Rejects if it can listen on none of them. */
  async listen({ host, port, family }: Address): Promise<number> {
    const hosts = family === "name" ? (await lookup(host, { all: true })).map(({ address }) => address) : [host];
    let bound = port;
    let failure: unknown;
    for (const one of hosts) {
      try {
        bound = ((await this.#listenOn(one, bound)).address() as AddressInfo).port;
      } catch (error) {
        failure = error;
      }
    }
    if (this.#servers.length === 0) throw failure;
    this.#startTicks();
    return bound;
  }

  /** Also listens at an IP address, until the returned function is called. Its open connections go on. */
  async listenAlso({ host, port }: Address): Promise<() => void> {
    const server = await this.#listenOn(host, port);
    if (this.#state !== "open") server.close();
    return () => void server.close();
  }

  /**
   * Also listens on a Unix socket, which only the owner of this process can use, and the members of `group` if it is
   * given. A file that is already there is replaced: a former process has left it.
   */
  async listenForAdministrators(path: string, group: number | undefined): Promise<void> {
    await this.#listenAt(path, administrator);
    if (group === undefined) return;
    chownSync(path, -1, group);
    chmodSync(path, 0o660);
  }

  /** Also listens on the Unix socket of the web process, which only the user `uid` can use. */
  async listenForWeb(path: string, uid: number | undefined): Promise<void> {
    if (!this.#servers.some((server) => server.address() === path)) await this.#listenAt(path, { kind: "web" });
    if (uid !== undefined) chownSync(path, uid, -1);
  }

  async #listenAt(path: string, caller: Caller): Promise<void> {
    rmSync(path, { force: true });
    const server = createServer((socket) => this.#serve(socket, caller));
    const listening = once(server, "listening");
    const before = process.umask(0o177);
    try {
      server.listen(path);
    } finally {
      process.umask(before);
    }
    await listening;
    // Close this server before the port. Closing unlinks the socket file, which the next daemon may own by then.
    this.#servers.unshift(server.on("error", () => {}));
    this.#startTicks();
  }

  /** Accepts no new connections and calls; resolves when all existing connections have closed. */
  async close(): Promise<void> {
    this.#state = "closing";
    const closed = this.#servers.map((server) => new Promise((resolve) => server.close(resolve)));
    for (const connection of this.#connections) connection.retire();
    await Promise.all(closed);
    clearInterval(this.#timer);
  }

  /** Closes all connections at once. */
  destroy(): void {
    this.#state = "destroyed";
    for (const connection of this.#connections) connection.destroy();
  }

  #listenOn(host: string, port: number): Promise<SocketServer> {
    const server = createListener(this.#security, this.#parts.limits, this.handshakes, (socket, caller) =>
      this.#admit(socket, caller),
    );
    server.maxConnections = mostConnections();
    server.prependListener("connection", (socket) => this.#count(socket));
    return new Promise((resolve, reject) => {
      server.once("error", reject);
      server.listen(port, host, () => {
        this.#servers.push(server);
        server.off("error", reject).on("error", () => {});
        resolve(server);
      });
    });
  }

  /** Returns the client of each open connection. */
  get callers(): readonly Caller[] {
    return [...this.#connections].map(({ caller }) => caller);
  }

  /** Closes the connections of removed users and nodes, and of users whose role has changed. */
  closeRevoked(): void {
    for (const connection of this.#connections)
      if (isRevoked(this.#security, connection.caller) || connection.hasRevokedSecret) connection.destroy();
  }

  #startTicks(): void {
    this.#timer ??= setInterval(() => this.#tick(), tickMs).unref();
  }

  #tick(): void {
    this.closeRevoked();
    for (const connection of this.#connections) connection.tick();
  }

  /**
   * A remote connection counts against the limit for unauthenticated callers until it has authenticated. Local programs
   * may open thousands of connections at once, so these count only if their authentication fails.
   */
  #count(socket: Socket): void {
    const ends = endsOf(socket);
    socket.once("close", () => this.#strangers.forget(ends));
    if (!isLoopback(ends.remoteAddress) && !this.#strangers.admit(ends)) socket.destroy();
  }

  #admit(socket: Socket, caller: Caller): void {
    const ends = endsOf(socket);
    if (!isStranger(caller)) this.#strangers.forget(ends);
    else if (!this.#strangers.admit(ends)) {
      socket.destroy();
      return;
    }
    this.#serve(socket, caller);
  }

  #serve(socket: Socket, caller: Caller): void {
    const located = withSource(caller, socket.remoteAddress, this.#parts.permissions.node);
    const connection = new Connection(socket, located, this.#parts);
    this.#connections.add(connection);
    socket.on("close", () => this.#connections.delete(connection));
    // The connection was accepted before the listener closed, but its caller was identified only now.
    if (this.#state === "closing") connection.retire();
    else if (this.#state === "destroyed") connection.destroy();
  }
}
