/** Connects to one peer and reconnects with exponential backoff. Each attempt has a connection of its own. */

import { status } from "@grpc/grpc-js";
import { backoffMs } from "../../base/backoff.ts";
import { hungDaemonMs } from "../../base/time-limits.ts";
import type { NodeId } from "../../core/raft/message.ts";
import { parseAddress } from "../address.ts";
import { peerSilenceMs } from "../channel.ts";
import { DialledStream } from "../http2/dialled-stream.ts";
import { peerMethods } from "../messages.generated.ts";
import { PeerStream, type PeerStreamEvents, type StreamEnd } from "./peer-stream.ts";
import type { Security } from "../access/security.ts";

export interface DialLimits {
  /**
   * Time for each step of the handshake. An attempt that exceeds it is repeated, and proves nothing about the peer. If
   * its machine has accepted the connection, the next attempt has twice the time, up to `hungDaemonMs`.
   */
  readonly connectTimeoutMs: number;
  readonly firstBackoffMs: number;
  readonly maxBackoffMs: number;
}

export interface DialEvents extends PeerStreamEvents {
  /** Called each time an attempt has waited another `connectTimeoutMs` without an answer, and continues. */
  overdue(reason: string): void;
}

/** idle: no attempt is planned. waiting: the last attempt failed, and the next one is scheduled. */
export type DialState = "idle" | "connecting" | "up" | "waiting";

export class Dialler {
  state: DialState = "idle";
  stream: PeerStream | undefined;
  readonly #peer: NodeId;
  readonly #limits: DialLimits;
  readonly #security: Security;
  readonly #events: DialEvents;
  /** Called for each new attempt, to send the Hello. */
  readonly #opened: (stream: PeerStream) => void;
  #address: string | undefined;
  #timer: NodeJS.Timeout | undefined;
  #failures = 0;
  /** Number of attempts since the last Hello that got a TCP connection, but then timed out. */
  #lateAttempts = 0;
  #upSinceMs = 0;
  #slowdown = 1;
  /** When the peer may be asked again after it has refused this node. */
  #refusedUntilMs = -Infinity;

  constructor(
    peer: NodeId,
    limits: DialLimits,
    security: Security,
    events: DialEvents,
    opened: (stream: PeerStream) => void,
  ) {
    this.#peer = peer;
    this.#limits = limits;
    this.#security = security;
    this.#events = events;
    this.#opened = opened;
  }

  /**
   * Starts an attempt, unless one is in progress or scheduled or the stream is up. After a refusal it waits: the peer
   * may connect to this node again and again, only to refuse it each time.
   */
  dial(address: string): void {
    if (address !== this.#address) {
      this.stop("the peer has another address");
      this.#address = address;
    }
    if (this.state !== "idle") return;
    const waitMs = this.#refusedUntilMs - performance.now();
    if (waitMs > 0) return this.#connectLater(address, waitMs);
    if (waitMs < -this.#limits.maxBackoffMs) this.#failures = 0;
    this.#connect(address);
  }

  /** Called when the peer's Hello has been accepted. */
  up(): void {
    clearTimeout(this.#timer);
    this.state = "up";
    this.#upSinceMs = performance.now();
    this.#failures = 0;
    this.#lateAttempts = 0;
    this.#refusedUntilMs = -Infinity;
  }

  /**
   * Called when the stream has ended. `redial`: schedule another attempt. If a stream that had been up for a while
   * broke, reconnect at once: a refused connection tells the cluster early that the peer's process has ended.
   */
  down(redial: boolean, { graceful, refused }: StreamEnd): void {
    clearTimeout(this.#timer);
    const wasSteady = this.state === "up" && performance.now() - this.#upSinceMs >= this.#limits.maxBackoffMs;
    this.stream = undefined;
    this.state = "idle";
    const address = this.#address;
    if (address === undefined || !(redial || refused)) return;
    if (redial && wasSteady && !graceful) return this.#connect(address);
    const { firstBackoffMs, maxBackoffMs } = this.#limits;
    const pauseMs = backoffMs({ firstMs: firstBackoffMs, lastMs: maxBackoffMs }, this.#failures);
    this.#failures += 1;
    if (refused) this.#refusedUntilMs = performance.now() + pauseMs;
    if (redial) this.#connectLater(address, pauseMs * this.#slowdown);
  }

  /** Multiplies the pauses between attempts, and their time limits. A smaller factor ends the present pause. */
  slowDown(factor: number): void {
    const isFaster = factor < this.#slowdown;
    this.#slowdown = factor;
    if (!isFaster || this.state !== "waiting" || this.#address === undefined) return;
    clearTimeout(this.#timer);
    this.state = "idle";
    this.dial(this.#address);
  }

  /** Cancels the scheduled attempt, because the peer has connected to this node. */
  rest(): void {
    this.#lateAttempts = 0;
    if (this.state !== "waiting") return;
    clearTimeout(this.#timer);
    this.state = "idle";
  }

  /** Closes the stream, if any, and stops connecting. */
  stop(reason: string): void {
    clearTimeout(this.#timer);
    this.#address = undefined;
    this.#failures = 0;
    this.#refusedUntilMs = -Infinity;
    const stream = this.stream;
    this.state = "idle";
    stream?.abort(status.CANCELLED, reason);
    this.stream = undefined;
  }

  #connectLater(address: string, waitMs: number): void {
    this.state = "waiting";
    this.#timer = setTimeout(() => this.#connect(address), waitMs);
  }

  #connect(address: string): void {
    this.state = "connecting";
    const { path } = peerMethods.connect;
    const dialled = new DialledStream({
      address: parseAddress(address),
      security: this.#security,
      node: this.#peer,
      path,
      silenceMs: peerSilenceMs,
    });
    const stream = new PeerStream(dialled, "dialled", this.#events);
    this.stream = stream;
    this.#awaitGreeting(dialled, stream);
    this.#opened(stream);
  }

  #awaitGreeting(dialled: DialledStream, stream: PeerStream, earlierMs = 0): void {
    const { connectTimeoutMs } = this.#limits;
    const waitedMs = earlierMs + connectTimeoutMs;
    const before = dialled.handshakeStep;
    const check = (): void => {
      if (this.stream !== stream || this.state !== "connecting") return;
      if (dialled.handshakeStep !== before) return this.#awaitGreeting(dialled, stream);
      const reason = `no greeting within ${waitedMs} ms`;
      const limitMs = backoffMs(
        { firstMs: connectTimeoutMs * this.#slowdown, lastMs: hungDaemonMs },
        this.#lateAttempts,
      );
      // Extend only an accepted connection. Fresh attempts reach a partitioned machine sooner after its return.
      if (dialled.isAccepted && waitedMs < limitMs) {
        this.#awaitGreeting(dialled, stream, waitedMs);
        return this.#events.overdue(reason);
      }
      if (dialled.isAccepted) this.#lateAttempts += 1;
      stream.abort(status.DEADLINE_EXCEEDED, reason);
    };
    // After this process has stalled, timers run before data that has arrived meanwhile. So read first.
    this.#timer = setTimeout(() => setImmediate(check), connectTimeoutMs);
  }
}
