/**
 * Parser for the receiving side of an HTTP/2 connection: validates frames, decodes header blocks and settings, and
 * calls `IncomingEvents`.
 */

import {
  FrameReader,
  Http2Error,
  StreamError,
  errorCode,
  flag,
  frameType,
  headBytes,
  largestFrameSize,
  largestPayload,
  largestWindow,
  preface,
  setting,
  settingsIn,
} from "./frames.ts";
import { checkFrame } from "./frame-rules.ts";
import { type Field, HeaderReader } from "./header-block.ts";

/** Settings of the other side; undefined where it sent no value. */
export interface PeerSettings {
  /** Initial window of each stream, in bytes. */
  readonly streamWindow: number | undefined;
  /** Largest payload of a frame that the other side accepts, in bytes. */
  readonly largestFrame: number | undefined;
  readonly changesTable: boolean;
}

/**
 * Events of a connection. `frame` is the complete frame with its header. `last`: the other side has ended the stream.
 */
export interface IncomingEvents {
  /** The events have kept no part of any frame so far, so its memory can be used again. */
  readonly isLent?: boolean;
  /** The client has sent the HTTP/2 preface; its first frame follows. */
  greeted?(): void;
  /**
   * Header fields of a request or response, or its trailers. `bytes` is the size of all fields; `fields` lacks those
   * beyond `largestHeaderList`. `dependsOnItself`: the priority of the frame names its own stream, which is an error.
   */
  headers(stream: number, fields: readonly Field[], last: boolean, bytes: number, dependsOnItself: boolean): void;
  data(stream: number, frame: Buffer, last: boolean): void;
  reset(stream: number): void;
  /** The other side extends a window by `bytes`; stream 0 means the whole connection. */
  window(stream: number, bytes: number, frame: Buffer): void;
  settings(settings: PeerSettings): void;
  ping(payload: Buffer): void;
  /** The other side violated the protocol on this stream; the stream must be reset with `code`. */
  broken(stream: number, code: number): void;
}

/** A header block that continues in the next frame. */
interface Block {
  readonly stream: number;
  readonly last: boolean;
  readonly dependsOnItself: boolean;
  readonly pieces: Buffer[];
  /** Size of all frames so far, including their headers. */
  bytes: number;
}

/**
 * A larger header block ends the connection. A block that is only too large for a request must still be decoded,
 * because later blocks refer to its fields.
 */
const largestBlock = 256 * 1024;

/** Returns the data of a DATA frame without padding (RFC 9113, 6.1). */
export function dataOf(frame: Buffer): Buffer {
  if (((frame[4] as number) & flag.padded) === 0) return frame.subarray(headBytes);
  return withoutPadding(frame.subarray(headBytes));
}

function withoutPadding(payload: Buffer): Buffer {
  const padding = payload[0] ?? payload.length;
  if (padding >= payload.length) throw new Http2Error(errorCode.protocol, "a frame has more padding than payload");
  return payload.subarray(1, payload.length - padding);
}

/** Returns the stream that the priority at the beginning of `payload` depends on (RFC 9113, 6.3). */
function dependencyIn(payload: Buffer): number {
  return payload.readUInt32BE(0) & largestWindow;
}

export class IncomingFrames {
  readonly #events: IncomingEvents;
  readonly #frames: FrameReader;
  readonly #headers = new HeaderReader();
  #prefaceLeft: number;
  /** The first frame has been received. */
  #begun = false;
  #block: Block | undefined;

  /**
   * `from` is the side that sends the frames: a client sends a preface first. `largest`: the largest frame payload that
   * this side has announced to accept.
   */
  constructor(events: IncomingEvents, from: "client" | "server", largest?: number) {
    this.#events = events;
    this.#frames = new FrameReader(
      (...frame) => this.#receiveFrame(...frame),
      largest,
      () => events.isLent === true,
    );
    this.#prefaceLeft = from === "client" ? preface.length : 0;
  }

  /** Processes received bytes. After an `Http2Error` the connection must end. */
  read(chunk: Buffer): void {
    if (this.#prefaceLeft === 0) return this.#frames.read(chunk);
    const length = Math.min(this.#prefaceLeft, chunk.length);
    const at = preface.length - this.#prefaceLeft;
    if (preface.compare(chunk, 0, length, at, at + length) !== 0)
      throw new Http2Error(errorCode.protocol, "the client does not use HTTP/2");
    this.#prefaceLeft -= length;
    if (this.#prefaceLeft === 0) this.#events.greeted?.();
    this.#frames.read(chunk.subarray(length));
  }

  #receiveFrame(type: number, flags: number, stream: number, bytes: Buffer, at: number, end: number): void {
    if (this.#block !== undefined && (type !== frameType.continuation || stream !== this.#block.stream)) {
      throw new Http2Error(errorCode.protocol, "a header block is interrupted");
    }
    if (!this.#begun && (type !== frameType.settings || (flags & flag.ack) !== 0))
      throw new Http2Error(errorCode.protocol, "the connection does not begin with SETTINGS");
    this.#begun = true;
    try {
      checkFrame(type, flags, stream, end - at);
      this.#handle(type, flags, stream, bytes.subarray(at - headBytes, end));
    } catch (error) {
      if (!(error instanceof StreamError)) throw error;
      if (stream === 0) throw new Http2Error(error.code, error.message);
      this.#events.broken(stream, error.code);
    }
  }

  #handle(type: number, flags: number, stream: number, frame: Buffer): void {
    switch (type) {
      case frameType.data:
        return this.#events.data(stream, frame, (flags & flag.endStream) !== 0);
      case frameType.headers:
        return this.#receiveHeaders(flags, stream, frame.subarray(headBytes));
      case frameType.continuation:
        return this.#goOn(flags, frame.subarray(headBytes));
      case frameType.priority:
        // Priorities are ignored, but this one is an error (RFC 7540, 5.3.1).
        if (dependencyIn(frame.subarray(headBytes)) === stream)
          throw new StreamError(errorCode.protocol, "a stream depends on itself");
        return;
      case frameType.reset:
        return this.#events.reset(stream);
      case frameType.settings:
        if ((flags & flag.ack) === 0) this.#receiveSettings(frame);
        return;
      case frameType.ping:
        if ((flags & flag.ack) === 0) this.#events.ping(frame.subarray(headBytes));
        return;
      case frameType.windowUpdate:
        return this.#receiveWindowUpdate(stream, frame);
      default:
        // GOAWAY and unknown types need no action.
        return;
    }
  }

  #receiveWindowUpdate(stream: number, frame: Buffer): void {
    const bytes = frame.readUInt32BE(headBytes) & largestWindow;
    if (bytes === 0) throw new StreamError(errorCode.protocol, "a window grows by zero");
    this.#events.window(stream, bytes, frame);
  }

  #receiveSettings(frame: Buffer): void {
    const settings = new Map(settingsIn(frame, headBytes, frame.length));
    const streamWindow = settings.get(setting.initialWindowSize);
    if (streamWindow !== undefined && streamWindow > largestWindow)
      throw new Http2Error(errorCode.flowControl, "a window is too large");
    const largestFrame = settings.get(setting.maxFrameSize);
    if (largestFrame !== undefined && (largestFrame < largestPayload || largestFrame > largestFrameSize)) {
      throw new Http2Error(errorCode.protocol, `a largest frame of ${largestFrame} bytes is not allowed`);
    }
    if ((settings.get(setting.enablePush) ?? 0) > 1)
      throw new Http2Error(errorCode.protocol, "ENABLE_PUSH is neither 0 nor 1");
    this.#events.settings({ streamWindow, largestFrame, changesTable: settings.has(setting.headerTableSize) });
  }

  #receiveHeaders(flags: number, stream: number, payload: Buffer): void {
    const unpadded = (flags & flag.padded) === 0 ? payload : withoutPadding(payload);
    const hasPriority = (flags & flag.priority) !== 0;
    if (hasPriority && unpadded.length < 5)
      throw new Http2Error(errorCode.frameSize, "HEADERS are too short for their priority");
    const bytes = hasPriority ? unpadded.subarray(5) : unpadded;
    const last = (flags & flag.endStream) !== 0;
    const dependsOnItself = hasPriority && dependencyIn(unpadded) === stream;
    if ((flags & flag.endHeaders) !== 0) return this.#deliverHeaders(stream, bytes, last, dependsOnItself);
    this.#block = { stream, last, dependsOnItself, pieces: [Buffer.from(bytes)], bytes: headBytes + bytes.length };
  }

  #goOn(flags: number, piece: Buffer): void {
    const block = this.#block;
    if (block === undefined) throw new Http2Error(errorCode.protocol, "a CONTINUATION frame has no header block");
    block.bytes += headBytes + piece.length;
    if (block.bytes > largestBlock) throw new Http2Error(errorCode.calm, "the headers of a request are too large");
    block.pieces.push(Buffer.from(piece));
    if ((flags & flag.endHeaders) === 0) return;
    this.#block = undefined;
    this.#deliverHeaders(block.stream, Buffer.concat(block.pieces), block.last, block.dependsOnItself);
  }

  #deliverHeaders(stream: number, block: Buffer, last: boolean, dependsOnItself: boolean): void {
    const { fields, bytes } = this.#headers.read(block);
    this.#events.headers(stream, fields, last, bytes, dependsOnItself);
  }
}
