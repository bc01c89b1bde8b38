/**
 * Queue of messages for one stream, limited in number and bytes. Only one write is in progress at a time. Messages that
 * arrive meanwhile are sent as one batch, since one HTTP/2 message costs both sides more than ten messages in a batch.
 */

import type { MessageStream } from "../http2/message-stream.ts";

export interface Outgoing<Message> {
  readonly message: Message;
  /** Approximate size of the encoded message. */
  readonly bytes: number;
  /** Called when the message is passed to the stream; from then on the peer may have received it. */
  readonly written?: () => void;
  /** Returns true if the sender has given up; then the message is not sent. */
  readonly cancelled?: () => boolean;
}

export interface OutboxLimits {
  readonly count: number;
  readonly bytes: number;
}

/** Limits of one batch. A larger message is sent alone. */
const batchBytes = 1024 * 1024;
const batchCount = 1024;

export class Outbox<Message> {
  readonly #limits: OutboxLimits;
  readonly #encodeBatch: (messages: readonly Message[]) => Buffer;
  #waiting: Outgoing<Message>[] = [];
  #waitingBytes = 0;
  #stream: MessageStream | undefined;
  #writing = false;
  #scheduled = false;
  #ending: MessageStream | undefined;

  constructor(limits: OutboxLimits, encodeBatch: (messages: readonly Message[]) => Buffer) {
    this.#limits = limits;
    this.#encodeBatch = encodeBatch;
  }

  /** Number of queued messages. */
  get length(): number {
    return this.#waiting.length;
  }

  /** Queues a message; returns false if the queue is full. */
  push(outgoing: Outgoing<Message>): boolean {
    if (this.#waiting.length >= this.#limits.count || this.#waitingBytes + outgoing.bytes > this.#limits.bytes)
      return false;
    this.#waiting.push(outgoing);
    this.#waitingBytes += outgoing.bytes;
    this.#schedule();
    return true;
  }

  /** Sends messages to `stream` from now on; undefined: keeps them in the queue. */
  attach(stream: MessageStream | undefined): void {
    if (stream === this.#stream) return;
    this.#stream = stream;
    this.#writing = false;
    this.#schedule();
  }

  /** Discards all queued messages. */
  clear(): void {
    this.#waiting = [];
    this.#waitingBytes = 0;
  }

  /** Ends the stream after all queued messages have been sent. */
  end(): void {
    this.#ending = this.#stream;
    this.#schedule();
  }

  /**
   * Sends at the end of the current turn of the event loop, so that all messages pushed in this turn form one batch.
   * `setImmediate` would delay each response by another turn, a tenth of its time. Under load, batches form anyway
   * while a write is in progress.
   */
  #schedule(): void {
    if (this.#scheduled || this.#writing || this.#stream === undefined) return;
    if (this.#waiting.length === 0 && this.#ending === undefined) return;
    this.#scheduled = true;
    process.nextTick(() => {
      this.#scheduled = false;
      this.#flush();
    });
  }

  #flush(): void {
    const stream = this.#stream;
    if (stream === undefined || this.#writing) return;
    const batch = this.#nextBatch();
    if (batch.length === 0) {
      if (this.#ending === stream && this.#waiting.length === 0) stream.end();
      return;
    }
    this.#writing = true;
    for (const { written } of batch) written?.();
    stream.write(this.#encodeBatch(batch.map(({ message }) => message)), () => {
      // Ignore the callback of a stream that has been replaced.
      if (this.#stream !== stream) return;
      this.#writing = false;
      this.#flush();
    });
  }

  #nextBatch(): readonly Outgoing<Message>[] {
    let bytes = 0;
    let taken = 0;
    for (const outgoing of this.#waiting) {
      if (taken > 0 && (bytes + outgoing.bytes > batchBytes || taken >= batchCount)) break;
      bytes += outgoing.bytes;
      taken += 1;
    }
    const batch = this.#waiting.splice(0, taken);
    this.#waitingBytes -= bytes;
    return batch.filter(({ cancelled }) => cancelled?.() !== true);
  }
}
