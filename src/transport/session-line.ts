/**
 * Stream of a client session. It uses the first daemon that opens the session, and reconnects when the stream breaks.
 * While a daemon is slow to answer, the next one is tried as well.
 */

import { backoffMs } from "../base/backoff.ts";
import { UserError } from "../base/errors.ts";
import { nextAddressAfterMs } from "../base/time-limits.ts";
import { parseAddress } from "./address.ts";
import { peerSilenceMs } from "./channel.ts";
import { DialledStream } from "./http2/dialled-stream.ts";
import {
  type SessionRequest,
  type SessionResponse,
  kvMethods,
  readSessionResponse,
  writeSessionRequest,
} from "./messages.generated.ts";
import { Outbox } from "./peers/outbox.ts";
import { fromDetail, fromStatus } from "./status.ts";
import { type Init, decode, encode } from "./wire.ts";
import { WireError } from "./wire-buffer.ts";
import type { Security } from "./access/security.ts";

export interface SessionLineEvents {
  /** A stream is open to a node with this applied index. Requests sent on the previous stream may be lost. */
  up(appliedIndex: number): void;
  response(response: SessionResponse): void;
  /** The session cannot continue with any daemon. */
  failed(error: UserError): void;
}

const dialPause = { firstMs: 50, lastMs: 500 };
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
  /** The streams by their address: the attempts, or the one stream that is up. */
  readonly #streams = new Map<string, DialledStream>();
  /** Failed attempts since a stream was last open. */
  #failures = 0;
  /** Index of the next address; it advances with every attempt. */
  #cursor = 0;
  #timer: NodeJS.Timeout | undefined;

  constructor(addresses: readonly string[], security: Security, name: string, events: SessionLineEvents) {
    this.#addresses = [...new Set(addresses)];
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
    clearTimeout(this.#timer);
    for (const address of this.#streams.keys()) this.#drop(address);
  }

  /** Tries the next address for which no attempt is in progress. */
  #dial(): void {
    const inOrder = [...this.#addresses.slice(this.#cursor), ...this.#addresses.slice(0, this.#cursor)];
    const address = inOrder.find((one) => !this.#streams.has(one));
    if (address === undefined) return;
    this.#cursor = this.#addresses.indexOf(address) + 1;
    const stream = new DialledStream({
      address: parseAddress(address),
      security: this.#security,
      path: kvMethods.session.path,
      silenceMs: peerSilenceMs,
    });
    this.#streams.set(address, stream);
    const broke = (error?: Error): void => {
      if (this.#streams.get(address) === stream) this.#onConnectionLost(address, error);
    };
    stream.listen({
      message: (bytes) => this.#receive(address, stream, bytes),
      ended: broke,
      failed: (reason) => broke(fromStatus(reason)),
    });
    this.#dialAfter(nextAddressAfterMs);
    stream.write(encode(writeSessionRequest, { operation: { kind: "open", value: this.#name } }));
  }

  #dialAfter(delayMs: number): void {
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => this.#dial(), delayMs);
  }

  #receive(address: string, stream: DialledStream, bytes: Buffer): void {
    try {
      const response = decode(readSessionResponse, bytes);
      this.#handle(address, stream, response);
      for (const further of response.more) this.#handle(address, stream, further);
    } catch (error) {
      if (!(error instanceof WireError)) throw error;
      this.#onConnectionLost(address, error);
    }
  }

  #handle(address: string, stream: DialledStream, response: SessionResponse): void {
    if (this.#streams.get(address) !== stream) return;
    if (this.isUp) return this.#events.response(response);
    const { result } = response;
    if (result?.kind === "error") return this.#onConnectionLost(address, fromDetail(result.value));
    if (result?.kind !== "opened") throw new WireError("the daemon did not open the session");
    clearTimeout(this.#timer);
    for (const other of this.#streams.keys()) if (other !== address) this.#drop(other);
    this.isUp = true;
    this.#failures = 0;
    this.#cursor = this.#addresses.indexOf(address) + 1;
    this.#outbox.attach(stream);
    this.#events.up(response.appliedIndex);
  }

  #onConnectionLost(address: string, error?: Error): void {
    if (error instanceof UserError && final.has(error.code)) {
      this.close();
      this.#events.failed(error);
      return;
    }
    this.#drop(address);
    // Try each other address at once, then all of them again after a delay.
    this.#failures += 1;
    const rounds = Math.floor(this.#failures / this.#addresses.length);
    this.#dialAfter(rounds === 0 ? 0 : backoffMs(dialPause, rounds - 1));
  }

  #drop(address: string): void {
    const stream = this.#streams.get(address);
    this.#streams.delete(address);
    this.isUp = false;
    this.#outbox.attach(undefined);
    this.#outbox.clear();
    stream?.abort();
  }
}
