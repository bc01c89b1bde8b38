/** Sends the messages of one stream within the flow-control windows of the stream and of the connection. */

import type { FrameWriter } from "./frame-writer.ts";
import { checkStreamWindow, frameType, headBytes, headOf, recordPayload, writeHead } from "./frames.ts";
import { prefixBytes } from "./message-reader.ts";
import type { Outgoing, Portion } from "./message-stream.ts";

interface Waiting {
  /** Unsent parts of a message, including its prefix, and their total length. */
  readonly parts: Buffer[];
  left: number;
  readonly onFlushed: (() => void) | undefined;
}

export class MessageSender {
  readonly #stream: number;
  readonly #writer: FrameWriter;
  #waiting: Waiting[] = [];
  /** Window updates for this stream minus bytes sent on it. The window is this value plus the initial window. */
  #widened: number;
  #ended: (() => void) | undefined;
  readonly #goOn = (): void => this.#sendWaiting();

  constructor(stream: number, writer: FrameWriter, widened = 0) {
    this.#stream = stream;
    this.#writer = writer;
    this.#widened = widened;
  }

  /** See `MessageStream.write`. */
  write(message: Outgoing, onFlushed?: () => void): void {
    if ("parts" in message) return this.#writePortion(message, onFlushed);
    if (!Buffer.isBuffer(message)) return this.#writeParts(message, onFlushed);
    const length = prefixBytes + message.length;
    if (this.#waiting.length > 0 || length > this.#space()) return this.#writeParts([message], onFlushed);
    this.#reduceWindows(length);
    this.#writer.write(messageFrames(this.#stream, message));
    if (onFlushed !== undefined) this.#writer.whenFlushed(onFlushed);
  }

  /** Calls `onEnd` when all written messages have been sent. */
  end(onEnd: () => void): void {
    this.#ended = onEnd;
    this.#sendWaiting();
  }

  /**
   * The other side extends the window of this stream. Throws `StreamError` if the window exceeds the protocol's limit.
   */
  widen(bytes: number): void {
    this.#widened += bytes;
    checkStreamWindow(this.#writer.streamWindow + this.#widened);
    this.#sendWaiting();
  }

  /** Discards all unsent messages. */
  clear(): void {
    this.#waiting = [];
    this.#ended = undefined;
  }

  #space(): number {
    return Math.min(this.#writer.window, this.#writer.streamWindow + this.#widened);
  }

  #reduceWindows(bytes: number): void {
    this.#writer.window -= bytes;
    this.#widened -= bytes;
  }

  #sendWaiting(): void {
    for (let first = this.#waiting[0]; first !== undefined; first = this.#waiting[0]) {
      const length = Math.min(this.#space(), first.left, this.#writer.largestFrame);
      if (length <= 0) return this.#writer.wait(this.#goOn);
      this.#reduceWindows(length);
      this.#writer.write(headOf(length, frameType.data, 0, this.#stream));
      first.left -= length;
      this.#writePayload(first.parts, length);
      if (first.left > 0) continue;
      this.#waiting.shift();
      if (first.onFlushed !== undefined) this.#writer.whenFlushed(first.onFlushed);
    }
    const ended = this.#ended;
    this.#ended = undefined;
    ended?.();
  }

  #writeParts(parts: readonly Buffer[], onFlushed: (() => void) | undefined): void {
    this.#writePortion({ messageBytes: lengthOf(parts), parts }, onFlushed);
  }

  #writePortion({ messageBytes, parts }: Portion, onFlushed: (() => void) | undefined): void {
    const all = messageBytes === undefined ? [...parts] : [prefixOf(messageBytes), ...parts];
    this.#waiting.push({ parts: all, left: lengthOf(all), onFlushed });
    this.#sendWaiting();
  }

  /** Sends the next `length` bytes of `parts`, and removes them from it. */
  #writePayload(parts: Buffer[], length: number): void {
    for (let left = length; left > 0;) {
      const part = parts.shift() as Buffer;
      if (part.length > left) parts.unshift(part.subarray(left));
      const piece = part.subarray(0, left);
      if (piece.length > 0) this.#writer.write(piece);
      left -= piece.length;
    }
  }
}

function lengthOf(parts: readonly Buffer[]): number {
  return parts.reduce((sum, part) => sum + part.length, 0);
}

function prefixOf(length: number): Buffer {
  const prefix = Buffer.allocUnsafe(prefixBytes);
  writePrefix(prefix, 0, length);
  return prefix;
}

function writePrefix(into: Buffer, at: number, length: number): number {
  into[at] = 0;
  into.writeUInt32BE(length, at + 1);
  return at + prefixBytes;
}

/** Encodes a message with its prefix as one or more DATA frames, with a single copy. */
function messageFrames(stream: number, message: Buffer): Buffer {
  const length = prefixBytes + message.length;
  const frames = Buffer.allocUnsafe(length + headBytes * Math.ceil(length / recordPayload));
  let space = Math.min(length, recordPayload);
  let at = writePrefix(frames, writeHead(frames, 0, space, frameType.data, 0, stream), message.length);
  space -= prefixBytes;
  for (let sent = 0; ;) {
    at += message.copy(frames, at, sent, sent + space);
    sent += space;
    if (sent >= message.length) return frames;
    space = Math.min(message.length - sent, recordPayload);
    at = writeHead(frames, at, space, frameType.data, 0, stream);
  }
}
