/**
 * Stream of a client session. It tries one daemon after another until one opens the session, and reconnects when the
 * stream breaks.
 */

import { UserError } from "../base/errors.ts";
import { parseAddress } from "./address.ts";
import { connectTimeoutMs, peerSilenceMs } from "./channel.ts";
import { DialledStream } from "./http2/dialled-stream.ts";
import {
  type SessionRequest,
  type SessionResponse,
  kvMethods,
  readSessionResponse,
  writeSessionRequest,
} from "./messages.generated.ts";
import { Outbox } from "./outbox.ts";
import { fromDetail, fromStatus } from "./status.ts";
import { type Init, decode, encode } from "./wire.ts";
import { WireError } from "./wire-buffer.ts";
import type { Security } from "./security.ts";

export interface SessionLineEvents {
  /** A stream is open to a node with this applied index. Requests sent on the previous stream may be lost. */
  up(appliedIndex: number): void;
  response(response: SessionResponse): void;
  /** The session cannot continue with any daemon. */
  failed(error: UserError): void;
}

const firstBackoffMs = 50;
const maxBackoffMs = 500;
/** Errors that every daemon would return, so trying another is useless. */
const final: ReadonlySet<string> = new Set([
  "SESSION_EXPIRED",
  "INVALID_ARGUMENT",
  "FORBIDDEN",
  "NOT_IMPLEMENTED",
  "MESSAGE_TOO_LARGE",
]);

function encodeBatch(requests: readonly Init<SessionRequest>[]): Buffer {
  const [first, ...more] = requests;
  return encode(writeSessionRequest, { ...first, more });
}

export class SessionLine {
  isUp = false;
  readonly #addresses: readonly string[];
  readonly #security: Security;
  readonly #name: string;
  readonly #events: SessionLineEvents;
  // The session limits the requests in flight, so the outbox needs no limit.
  readonly #outbox = new Outbox({ count: Infinity, bytes: Infinity }, encodeBatch);
  #attempt = 0;
  /** Failed attempts since a stream was last open. */
  #failures = 0;
  /** Index of the next address; it advances with every failure. */
  #cursor = 0;
  #call: DialledStream | undefined;
  #timer: NodeJS.Timeout | undefined;
  #closed = false;

  constructor(addresses: readonly string[], security: Security, name: string, events: SessionLineEvents) {
    this.#addresses = addresses;
    this.#security = security;
    this.#name = name;
    this.#events = events;
    this.#dial();
  }

  /** Queues a request. Must be called only while the stream is up. */
  send(request: Init<SessionRequest>, bytes: number): void {
    this.#outbox.push({ message: request, bytes });
  }

  close(): void {
    this.#closed = true;
    this.#drop();
  }

  #dial(): void {
    const attempt = ++this.#attempt;
    const address = this.#addresses[this.#cursor % this.#addresses.length] ?? "";
    const call = new DialledStream({
      address: parseAddress(address),
      security: this.#security,
      path: kvMethods.session.path,
      silenceMs: peerSilenceMs,
    });
    this.#call = call;
    const broke = (error?: Error): void => {
      if (attempt === this.#attempt) this.#onConnectionLost(error);
    };
    call.listen({
      message: (bytes) => {
        if (attempt === this.#attempt) this.#receive(attempt, bytes);
      },
      ended: broke,
      failed: (reason) => broke(fromStatus(reason)),
    });
    this.#timer = setTimeout(broke, connectTimeoutMs);
    call.write(encode(writeSessionRequest, { operation: { kind: "open", value: this.#name } }));
  }

  #receive(attempt: number, bytes: Buffer): void {
    try {
      const response = decode(readSessionResponse, bytes);
      this.#handle(response);
      for (const further of response.more) if (attempt === this.#attempt) this.#handle(further);
    } catch (error) {
      if (!(error instanceof WireError)) throw error;
      this.#onConnectionLost(error);
    }
  }

  #handle(response: SessionResponse): void {
    if (this.isUp) return this.#events.response(response);
    const { result } = response;
    if (result?.kind === "error") return this.#onConnectionLost(fromDetail(result.value));
    if (result?.kind !== "opened") throw new WireError("the daemon did not open the session");
    clearTimeout(this.#timer);
    this.isUp = true;
    this.#failures = 0;
    this.#outbox.attach(this.#call);
    this.#events.up(response.appliedIndex);
  }

  #onConnectionLost(error?: Error): void {
    if (this.#closed) return;
    this.#drop();
    if (error instanceof UserError && final.has(error.code)) {
      this.#events.failed(error);
      return;
    }
    // Try each other address at once, then all of them again after a delay.
    this.#failures += 1;
    this.#cursor += 1;
    const rounds = Math.floor(this.#failures / this.#addresses.length);
    const delayMs = rounds === 0 ? 0 : Math.min(maxBackoffMs, firstBackoffMs * 2 ** Math.min(rounds - 1, 16));
    this.#timer = setTimeout(() => this.#dial(), delayMs);
  }

  #drop(): void {
    this.#attempt += 1;
    this.isUp = false;
    clearTimeout(this.#timer);
    this.#outbox.attach(undefined);
    this.#outbox.clear();
    this.#call?.abort();
    this.#call = undefined;
  }
}
