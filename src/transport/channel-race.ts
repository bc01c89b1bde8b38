/**
 * Connects a client to the first of several daemons that answers. If one fails, the next is tried at once. If one is
 * slow, the next is tried as well, and the slow one can still win.
 */

import type { Socket } from "node:net";
import { type Client, connectivityState } from "@grpc/grpc-js";
import { present } from "../base/assert.ts";
import { nextAddressAfterMs } from "../base/time-limits.ts";

/** Opens a channel, which reports each socket that the other machine has accepted. */
export type OpenChannel = (onAccepted: (socket: Socket) => void) => Client;

export interface Target {
  readonly address: string;
  /** Routes to the same daemon, such as its Unix socket and its port. A route is used only if the former has failed. */
  readonly routes: readonly OpenChannel[];
}

export interface WaitLimits {
  readonly timeoutMs: number;
  /** The wait ends after this time already if no machine has accepted a connection. */
  readonly acceptMs?: number | undefined;
  readonly signal?: AbortSignal | undefined;
}

export type RaceResult =
  | { readonly kind: "connected"; readonly attempt: Attempt }
  /** All attempts have failed. A call on the channel of this one fails with the reason. */
  | { readonly kind: "failed"; readonly attempt: Attempt }
  /** The time is over, and this attempt has neither succeeded nor failed. */
  | { readonly kind: "silent"; readonly attempt: Attempt }
  | { readonly kind: "closed"; readonly attempt: Attempt };

/** The channel to one target. */
export class Attempt {
  readonly target: Target;
  client: Client;
  readonly #routes: OpenChannel[];
  readonly #sockets = new Set<Socket>();
  #isWatched = false;
  #isAbandoned = false;

  constructor(target: Target) {
    this.target = target;
    this.#routes = [...target.routes];
    this.client = this.#openRoute();
  }

  /** The kernel accepts a connection also for a daemon that is busy, so this proves that the machine is on. */
  get isAccepted(): boolean {
    return this.#sockets.size > 0;
  }

  get usesFirstRoute(): boolean {
    return this.#routes.length === this.target.routes.length - 1;
  }

  /** Starts or continues to connect. `onChange` is called when the state may have changed. */
  advance(onChange: () => void): "connecting" | "ready" | "failed" {
    const channel = this.client.getChannel();
    const state = channel.getConnectivityState(true);
    if (state === connectivityState.READY) return "ready";
    const hasFailed = state === connectivityState.TRANSIENT_FAILURE;
    if (hasFailed && this.#routes.length > 0) {
      this.client.close();
      this.client = this.#openRoute();
      this.#isWatched = false;
      return this.advance(onChange);
    }
    if (!this.#isWatched) {
      this.#isWatched = true;
      channel.watchConnectivityState(state, Infinity, () => {
        if (channel === this.client.getChannel()) this.#isWatched = false;
        onChange();
      });
    }
    return hasFailed ? "failed" : "connecting";
  }

  /** grpc-js would leave a socket open until its handshake ends. */
  abandon(): void {
    this.#isAbandoned = true;
    this.client.close();
    for (const socket of this.#sockets) socket.destroy();
  }

  #openRoute(): Client {
    const open = present(this.#routes.shift(), "a target has a route");
    return open((socket) => {
      this.#sockets.add(socket.once("close", () => this.#sockets.delete(socket)));
      if (this.#isAbandoned) socket.destroy();
    });
  }
}

export class ChannelRace {
  winner: Attempt | undefined;
  readonly #untried: Target[];
  readonly #attempts: Attempt[] = [];
  /** Each function ends the pause of one caller of `wait`. */
  readonly #waiters = new Set<() => void>();
  #nextAttemptAtMs: number | undefined;
  #isClosed = false;

  /** The first call of `wait` starts the race. Throws `UserError` if the first address is malformed. */
  constructor(targets: readonly Target[]) {
    this.#untried = [...targets];
    this.#attempts.push(new Attempt(present(this.#untried.shift(), "there is an address")));
  }

  /** The attempts continue after the time limit, for later calls. Throws the reason of an aborted signal. */
  async wait({ timeoutMs, acceptMs = Infinity, signal }: WaitLimits): Promise<RaceResult> {
    const startMs = performance.now();
    for (;;) {
      signal?.throwIfAborted();
      const result = this.#advance();
      if (result.kind !== "silent") return result;
      const endMs = startMs + (result.attempt.isAccepted ? timeoutMs : Math.min(timeoutMs, acceptMs));
      if (performance.now() >= endMs) return result;
      const nextMs = this.#untried.length > 0 ? (this.#nextAttemptAtMs ?? Infinity) : Infinity;
      await this.#pause(Math.min(endMs, nextMs) - performance.now(), signal);
    }
  }

  /** Returns a race of the same targets. Those that were not tried come first, and the winner comes last. */
  rematch(): ChannelRace {
    const winner = present(this.winner, "the race is over");
    const losers = this.#attempts.filter((attempt) => attempt !== winner);
    return new ChannelRace([...this.#untried, ...losers.map(({ target }) => target), winner.target]);
  }

  /** Calls in progress on the channel of the winner continue. */
  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    if (this.winner === undefined) for (const attempt of this.#attempts) attempt.abandon();
    else this.winner.client.close();
    this.#wake();
  }

  #advance(): RaceResult {
    const latest = present(this.#attempts.at(-1), "a race has an attempt");
    if (this.#isClosed) return { kind: "closed", attempt: this.winner ?? latest };
    if (this.winner !== undefined) return { kind: "connected", attempt: this.winner };
    this.#nextAttemptAtMs ??= performance.now() + nextAddressAfterMs;
    const states = this.#attempts.map((attempt) => attempt.advance(() => this.#wake()));
    const ready = this.#attempts.find((_, index) => states[index] === "ready");
    if (ready !== undefined) {
      this.winner = ready;
      for (const attempt of this.#attempts) if (attempt !== ready) attempt.abandon();
      return { kind: "connected", attempt: ready };
    }
    const isNextDue = states.at(-1) === "failed" || performance.now() >= this.#nextAttemptAtMs;
    const next = isNextDue ? this.#untried.shift() : undefined;
    if (next !== undefined) {
      this.#attempts.push(new Attempt(next));
      this.#nextAttemptAtMs = undefined;
      return this.#advance();
    }
    const pending = this.#attempts.filter((_, index) => states[index] === "connecting");
    const silent = pending.find(({ isAccepted }) => isAccepted) ?? pending[0];
    return silent === undefined ? { kind: "failed", attempt: latest } : { kind: "silent", attempt: silent };
  }

  #pause(longestMs: number, signal: AbortSignal | undefined): Promise<void> {
    return new Promise((resolve) => {
      const end = (): void => {
        clearTimeout(timer);
        this.#waiters.delete(end);
        signal?.removeEventListener("abort", end);
        resolve();
      };
      // After this process has stalled, timers run before data that has arrived meanwhile. So read first.
      const timer = setTimeout(() => setImmediate(end), Math.min(Math.ceil(longestMs), 2 ** 31 - 1));
      this.#waiters.add(end);
      signal?.addEventListener("abort", end);
    });
  }

  #wake(): void {
    for (const end of this.#waiters) end();
  }
}
