/** Decides which connections may begin their TLS handshake. */

import type { Socket } from "node:net";
import { Allowance } from "../serving/allowance.ts";
import type { Limits } from "../serving/limits.ts";

/** A handshake ends if it takes longer than this while others wait. A genuine client needs only milliseconds. */
const hurriedMs = 500;
const lookAgainMs = 50;

export class HandshakeQueue {
  readonly #limits: Limits;
  readonly #begin: (socket: Socket) => void;
  readonly #allowance: Allowance;
  /** Handshakes in progress with the times when they began, the oldest first. */
  readonly #begun = new Map<Socket, number>();
  /** Connections from addresses of members come first. Each set has the oldest connection first. */
  readonly #members = new Set<Socket>();
  readonly #others = new Set<Socket>();
  #timer: NodeJS.Timeout | undefined;

  /** `begin` starts a handshake. */
  constructor(limits: Limits, begin: (socket: Socket) => void) {
    this.#limits = limits;
    this.#begin = begin;
    this.#allowance = new Allowance(limits.handshakesPerSecond, limits.handshakesPerSecond);
  }

  /** Adds a connection. If too many wait, the oldest ends: its client has probably given up. */
  add(socket: Socket, isFromMember: boolean): void {
    socket.once("close", () => this.end(socket));
    (isFromMember ? this.#members : this.#others).add(socket);
    this.#work();
    if (this.#members.size + this.#others.size <= this.#limits.waitingHandshakes) return;
    const [oldest] = this.#others.size > 0 ? this.#others : this.#members;
    oldest?.destroy();
    this.#forget(oldest);
  }

  /** The handshake has succeeded, or the connection has closed. */
  end(socket: Socket): void {
    this.#forget(socket);
    if (this.#begun.delete(socket)) this.#work();
  }

  #forget(socket: Socket | undefined): void {
    if (socket === undefined) return;
    this.#members.delete(socket);
    this.#others.delete(socket);
  }

  #work(): void {
    for (let next = this.#next(); next !== undefined; next = this.#next()) {
      this.#begun.set(next, performance.now());
      this.#begin(next);
    }
    if (this.#members.size + this.#others.size === 0 || this.#timer !== undefined) return;
    this.#timer = setTimeout(() => {
      this.#timer = undefined;
      this.#work();
    }, lookAgainMs).unref();
  }

  /** Takes the next connection from the queue, if its handshake may begin. */
  #next(): Socket | undefined {
    const nowMs = performance.now();
    // A connection that has closed would never report the end of its handshake.
    for (const socket of [...this.#members, ...this.#others]) if (socket.destroyed) this.#forget(socket);
    const [next] = this.#members.size > 0 ? this.#members : this.#others;
    if (next === undefined) return undefined;
    const isFromMember = this.#members.has(next);
    if ((!isFromMember && !this.#allowance.has(nowMs)) || !this.#hasSlot(nowMs)) return undefined;
    if (!isFromMember) this.#allowance.use(nowMs);
    this.#forget(next);
    return next;
  }

  #hasSlot(nowMs: number): boolean {
    if (this.#begun.size < this.#limits.handshakes) return true;
    const [oldest] = this.#begun;
    if (oldest === undefined || nowMs - oldest[1] < hurriedMs) return false;
    this.#begun.delete(oldest[0]);
    oldest[0].destroy();
    return true;
  }
}
