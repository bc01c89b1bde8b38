/** Receives the messages of a long stream, and extends the flow-control window as they are processed. */

import type { Unpack } from "./compression.ts";
import type { FrameWriter } from "./frame-writer.ts";
import { frameType, numberFrame } from "./frames.ts";
import { MessageReader } from "./message-reader.ts";
import type { Refusal } from "./message-stream.ts";

/** A message that is not delivered yet. `unpack` is set if it is compressed. */
interface Waiting {
  readonly bytes: Buffer;
  readonly unpack?: () => void;
}

export class MessageInlet {
  compressed: ((bytes: Buffer) => void) | undefined;
  readonly #stream: number;
  readonly #writer: FrameWriter;
  readonly #deliver: (message: Buffer) => void;
  readonly #reader: MessageReader;
  #paused = false;
  /** A message is being unpacked, and later ones wait for it. */
  #isUnpacking = false;
  readonly #waiting: Waiting[] = [];
  #waitingBytes = 0;
  #unreturned = 0;
  readonly #returned: number;
  #ended: (() => void) | undefined;

  /** `window`: bytes that the other side may send ahead. `isLent`: see `MessageReader`. */
  constructor(stream: number, writer: FrameWriter, window: number, deliver: (message: Buffer) => void, isLent = false) {
    this.#reader = new MessageReader(this, isLent);
    this.#stream = stream;
    this.#writer = writer;
    this.#returned = window / 4;
    this.#deliver = deliver;
  }

  /** Bytes of messages that are incomplete or not yet delivered. */
  get bufferedBytes(): number {
    return this.#reader.bufferedBytes + this.#waitingBytes;
  }

  /** The last message is incomplete. */
  get isCutShort(): boolean {
    return this.#reader.bufferedBytes > 0;
  }

  /**
   * Accepts compressed messages. Each is unpacked when it is the next to be delivered, so a paused stream holds at most
   * one in its full size. `refuse` is called if that fails.
   */
  acceptCompressed(unpack: Unpack, refuse: (reason: Refusal) => void): void {
    const unpacked = (result: Buffer | Refusal): void => {
      if (!Buffer.isBuffer(result)) return refuse(result);
      this.#isUnpacking = false;
      this.#waiting.unshift({ bytes: result });
      this.#waitingBytes += result.length;
      this.#deliverWaiting();
    };
    this.compressed = (bytes) => {
      this.#wait({ bytes, unpack: () => void unpack(bytes).then(unpacked) });
      this.#deliverWaiting();
    };
  }

  /** Processes received data. Returns a refusal if the stream must end. */
  read(piece: Buffer): Refusal | undefined {
    return this.#reader.read(piece);
  }

  /** Counts received bytes, including padding, and returns their window in steps of a quarter. */
  returnWindow(bytes: number): void {
    this.#unreturned += bytes;
    if (this.#isBlocked || this.#unreturned < this.#returned) return;
    this.#writer.write(numberFrame(frameType.windowUpdate, this.#stream, this.#unreturned));
    this.#unreturned = 0;
  }

  /** The other side has ended the stream: calls `onEnd` after the last message was delivered. */
  end(onEnd: () => void): void {
    this.#ended = onEnd;
    this.#reportEnd();
  }

  message(bytes: Buffer): void {
    if (this.#isBlocked) this.#wait({ bytes });
    else this.#deliver(bytes);
  }

  pause(): void {
    this.#paused = true;
  }

  resume(): void {
    this.#paused = false;
    this.#deliverWaiting();
  }

  get #isBlocked(): boolean {
    return this.#paused || this.#isUnpacking;
  }

  #wait(message: Waiting): void {
    this.#waiting.push(message);
    this.#waitingBytes += message.bytes.length;
  }

  #deliverWaiting(): void {
    while (!this.#isBlocked && this.#waiting.length > 0) {
      const { bytes, unpack } = this.#waiting.shift() as Waiting;
      this.#waitingBytes -= bytes.length;
      this.#isUnpacking = unpack !== undefined;
      if (unpack === undefined) this.#deliver(bytes);
      else unpack();
    }
    if (this.#unreturned > 0) this.returnWindow(0);
    this.#reportEnd();
  }

  #reportEnd(): void {
    const ended = this.#ended;
    if (ended === undefined || this.#waiting.length > 0 || this.#isUnpacking) return;
    this.#ended = undefined;
    ended();
  }
}
