/** Assembles the gRPC messages of a call from the DATA frames in which they arrive. */

import { status } from "@grpc/grpc-js";
import { keepMemory, returnMemory, takeMemory } from "../../base/chunk-memory.ts";
import { maxMessageBytes } from "../channel.ts";
import type { Refusal } from "./message-stream.ts";

/** Length of the prefix of each message: a compression flag and the length of the message. */
export const prefixBytes = 5;
/**
 * The buffer for an unfinished message is at most this many times as large as the part that has arrived, so that a
 * client cannot reserve memory by announcing a large message. After the first frame, the buffer can hold a whole page
 * of a snapshot.
 */
const mostAhead = 64;
const nothing = Buffer.alloc(0);

export interface MessageTaker {
  message(bytes: Buffer): void;
  /** Takes a compressed message. Without it, such messages are refused. */
  compressed?: ((bytes: Buffer) => void) | undefined;
}

export class MessageReader {
  /** Bytes of an unfinished message that are held in memory. */
  bufferedBytes = 0;
  readonly #taker: MessageTaker;
  readonly #isLent: boolean;
  readonly #largest: number;
  /** Buffer whose first `bufferedBytes` bytes are an unfinished message. */
  #kept = nothing;

  /**
   * `isLent`: the caller reuses the memory of a piece after `read` returns, so messages are copied. The taker may
   * return the memory of such a message.
   */
  constructor(taker: MessageTaker, isLent = false, largest = maxMessageBytes) {
    this.#taker = taker;
    this.#isLent = isLent;
    this.#largest = largest;
  }

  /** Passes every message that is complete with this piece to the taker. Returns a refusal if the call must end. */
  read(piece: Buffer): Refusal | undefined {
    const bytes = this.bufferedBytes === 0 && !this.#isLent ? piece : this.#keep(piece);
    let at = 0;
    let messages = 0;
    while (at + prefixBytes <= bytes.length) {
      const length = bytes.readUInt32BE(at + 1);
      const takeCompressed = bytes[at] === 1 ? this.#taker.compressed : undefined;
      if (bytes[at] !== 0 && takeCompressed === undefined)
        return { code: status.INTERNAL, details: "a message is compressed, but the headers do not say how" };
      if (length > this.#largest) return tooLarge(length, this.#largest);
      const end = at + prefixBytes + length;
      if (end > bytes.length) break;
      messages += 1;
      if (messages > 1 || end < bytes.length) keepMemory(bytes);
      const message = bytes.subarray(at + prefixBytes, end);
      if (takeCompressed === undefined) this.#taker.message(message);
      else takeCompressed(message);
      at = end;
    }
    if (at === 0 && bytes !== piece) return undefined;
    // The taker may keep a message, so its buffer is not written to again.
    this.bufferedBytes = 0;
    this.#kept = nothing;
    if (at < bytes.length) this.#keep(bytes.subarray(at));
    return undefined;
  }

  /** Appends a piece to the unfinished message, and returns all bytes of it. */
  #keep(piece: Buffer): Buffer {
    const bufferedBytes = this.bufferedBytes + piece.length;
    if (bufferedBytes > this.#kept.length) {
      const begun = this.bufferedBytes >= prefixBytes ? this.#kept : piece;
      const announced = begun.length >= prefixBytes ? prefixBytes + begun.readUInt32BE(1) : 0;
      const bytes = Math.max(bufferedBytes, Math.min(announced, bufferedBytes * mostAhead));
      const grown = this.#isLent ? takeMemory(bytes) : Buffer.allocUnsafe(bytes);
      this.#kept.copy(grown, 0, 0, this.bufferedBytes);
      if (this.#isLent) returnMemory(this.#kept);
      this.#kept = grown;
    }
    this.#kept.set(piece, this.bufferedBytes);
    this.bufferedBytes = bufferedBytes;
    return this.#kept.subarray(0, bufferedBytes);
  }
}

function tooLarge(length: number, most: number): Refusal {
  return {
    code: status.RESOURCE_EXHAUSTED,
    details: `Received message larger than max (${length} vs. ${most})`,
  };
}
