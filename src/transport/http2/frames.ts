/** Reads and writes frames of HTTP/2 (RFC 9113, 4 and 6). */

export const frameType = {
  data: 0,
  headers: 1,
  priority: 2,
  reset: 3,
  settings: 4,
  pushPromise: 5,
  ping: 6,
  goAway: 7,
  windowUpdate: 8,
  continuation: 9,
} as const;

export const flag = { ack: 1, endStream: 1, endHeaders: 4, padded: 8, priority: 0x20 } as const;

/** Error codes of streams and connections (RFC 9113, 7). */
export const errorCode = {
  none: 0,
  protocol: 1,
  internal: 2,
  flowControl: 3,
  streamClosed: 5,
  frameSize: 6,
  refusedStream: 7,
  cancel: 8,
  compression: 9,
  calm: 11,
} as const;

export const setting = {
  headerTableSize: 1,
  enablePush: 2,
  maxConcurrentStreams: 3,
  initialWindowSize: 4,
  maxFrameSize: 5,
  maxHeaderListSize: 6,
} as const;

export const preface = Buffer.from("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n");
export const headBytes = 9;
/** The largest payload of a frame that a side accepts by default. */
export const largestPayload = 16_384;
/**
 * The largest payload that this side sends by default. With its header, such a frame fills one TLS record, so the other
 * side need not join it from two.
 */
export const recordPayload = largestPayload - headBytes;
/**
 * The largest payload that this side sends if the other accepts more. Larger frames would delay other streams of the
 * connection.
 */
export const largestSent = 65_536;
/** The largest payload that the protocol allows. */
export const largestFrameSize = 2 ** 24 - 1;
/** Initial flow-control window of a connection and of each stream. */
export const firstWindow = 65_535;
export const largestWindow = 2 ** 31 - 1;
/**
 * Flow-control window that this side grants for a connection and for a long stream. HTTP/2's default of 64 KiB would
 * split the requests of 250 callers in two, and the second part would arrive a round trip later. The window is returned
 * in steps of a quarter.
 */
export const aheadBytes = 1024 * 1024;

/** The other side violated the protocol: the connection must end with this code. */
export class Http2Error extends Error {
  override readonly name = "Http2Error";
  readonly code: number;

  constructor(code: number, message: string) {
    super(message);
    this.code = code;
  }
}

/**
 * The other side violated the protocol on one stream: only this stream is reset. If the error concerns no stream, the
 * connection ends.
 */
export class StreamError extends Error {
  override readonly name = "StreamError";
  readonly code: number;

  constructor(code: number, message: string) {
    super(message);
    this.code = code;
  }
}

/** Writes the header of a frame; returns the offset of its payload. */
export function writeHead(
  into: Buffer,
  at: number,
  length: number,
  type: number,
  flags: number,
  stream: number,
): number {
  into[at] = length >>> 16;
  into[at + 1] = length >>> 8;
  into[at + 2] = length;
  into[at + 3] = type;
  into[at + 4] = flags;
  into.writeUInt32BE(stream, at + 5);
  return at + headBytes;
}

/** Returns the header of a frame whose payload the caller sends separately. */
export function headOf(length: number, type: number, flags: number, stream: number): Buffer {
  const head = Buffer.allocUnsafe(headBytes);
  writeHead(head, 0, length, type, flags, stream);
  return head;
}

const nothing = Buffer.alloc(0);

export function frameOf(type: number, flags: number, stream: number, payload: Uint8Array = nothing): Buffer {
  const frame = Buffer.allocUnsafe(headBytes + payload.length);
  frame.set(payload, writeHead(frame, 0, payload.length, type, flags, stream));
  return frame;
}

/** A frame whose payload is one number: WINDOW_UPDATE or RST_STREAM. */
export function numberFrame(type: number, stream: number, value: number): Buffer {
  const frame = Buffer.allocUnsafe(headBytes + 4);
  frame.writeUInt32BE(value, writeHead(frame, 0, 4, type, 0, stream));
  return frame;
}

export function settingsFrame(settings: readonly (readonly [id: number, value: number])[]): Buffer {
  const payload = Buffer.alloc(settings.length * 6);
  for (const [at, [id, value]] of settings.entries()) {
    payload.writeUInt16BE(id, at * 6);
    payload.writeUInt32BE(value, at * 6 + 2);
  }
  return frameOf(frameType.settings, 0, 0, payload);
}

/** Reads the entries of a SETTINGS payload. */
export function* settingsIn(bytes: Buffer, at: number, end: number): Generator<readonly [id: number, value: number]> {
  if ((end - at) % 6 !== 0) throw new Http2Error(errorCode.frameSize, "SETTINGS are cut short");
  for (let entry = at; entry < end; entry += 6) yield [bytes.readUInt16BE(entry), bytes.readUInt32BE(entry + 2)];
}

/** Throws if a stream's window exceeds the limit of the protocol (RFC 9113, 6.9.1). */
export function checkStreamWindow(bytes: number): void {
  if (bytes > largestWindow) throw new StreamError(errorCode.flowControl, "the window of a stream is too large");
}

/** Encodes a header block as a HEADERS frame and as many CONTINUATION frames as it needs. */
export function headerFrames(stream: number, flags: number, block: Buffer): Buffer {
  const frames = [
    frameOf(
      frameType.headers,
      flags | (block.length > largestPayload ? 0 : flag.endHeaders),
      stream,
      block.subarray(0, largestPayload),
    ),
  ];
  for (let at = largestPayload; at < block.length; at += largestPayload) {
    const last = at + largestPayload >= block.length;
    frames.push(
      frameOf(frameType.continuation, last ? flag.endHeaders : 0, stream, block.subarray(at, at + largestPayload)),
    );
  }
  return frames.length === 1 ? (frames[0] as Buffer) : Buffer.concat(frames);
}

/** Receives one frame. Its payload is `bytes` from `at` to `end`, its header directly before that. */
export type TakeFrame = (type: number, flags: number, stream: number, bytes: Buffer, at: number, end: number) => void;

/**
 * Splits a stream of bytes into frames. Only a frame that arrives in several chunks is copied. An incomplete frame is
 * kept in memory of its own, so chunks can be reused.
 */
export class FrameReader {
  readonly #take: TakeFrame;
  readonly #largest: number;
  /** Buffer whose first `#bufferedBytes` bytes are an incomplete frame. */
  #rest: Buffer | undefined;
  #bufferedBytes = 0;
  readonly #isLent: () => boolean;
  /** The buffer of an earlier incomplete frame, which can be used again. */
  #spare: Buffer | undefined;

  /**
   * `largest`: the largest payload that the other side may send in one frame. `isLent` returns whether `take` has kept
   * no part of any frame so far.
   */
  constructor(take: TakeFrame, largest = largestPayload, isLent = (): boolean => false) {
    this.#take = take;
    this.#isLent = isLent;
    this.#largest = largest;
  }

  /** Throws `Http2Error` for a frame that is too large, before any of it is stored. */
  read(chunk: Buffer): void {
    let at = 0;
    while (this.#rest !== undefined && at < chunk.length) {
      // Complete the header first, because it contains the length of the frame.
      const wanted = this.#bufferedBytes < headBytes ? headBytes : this.#frameEnd(this.#rest, 0);
      const end = Math.min(chunk.length, at + wanted - this.#bufferedBytes);
      this.#keep(chunk, at, end, wanted);
      at = end;
      if (this.#bufferedBytes < headBytes || this.#bufferedBytes < this.#frameEnd(this.#rest, 0)) continue;
      const rest = this.#rest;
      const frame = rest.subarray(0, this.#bufferedBytes);
      this.#rest = undefined;
      this.#bufferedBytes = 0;
      this.#cut(frame, 0);
      this.#spare = this.#isLent() ? rest : undefined;
    }
    if (at < chunk.length) this.#cut(chunk, at);
  }

  #cut(bytes: Buffer, from: number): void {
    let at = from;
    while (at + headBytes <= bytes.length) {
      const end = this.#frameEnd(bytes, at);
      if (end > bytes.length) break;
      this.#take(
        bytes[at + 3] as number,
        bytes[at + 4] as number,
        bytes.readUInt32BE(at + 5) & largestWindow,
        bytes,
        at + headBytes,
        end,
      );
      at = end;
    }
    if (at === bytes.length) return;
    const isHeadHere = at + headBytes <= bytes.length;
    this.#keep(bytes, at, bytes.length, isHeadHere ? this.#frameEnd(bytes, at) - at : headBytes);
  }

  /** Appends a part of `bytes` to the incomplete frame, of which `wanted` bytes are needed next. */
  #keep(bytes: Buffer, from: number, to: number, wanted: number): void {
    this.#rest ??= this.#spare;
    if (this.#rest === undefined || this.#rest.length < wanted) {
      const grown = Buffer.allocUnsafe(wanted);
      this.#rest?.copy(grown, 0, 0, this.#bufferedBytes);
      this.#rest = grown;
    }
    this.#bufferedBytes += bytes.copy(this.#rest, this.#bufferedBytes, from, to);
  }

  /** Returns the offset at which the frame that begins at `at` ends. */
  #frameEnd(bytes: Buffer, at: number): number {
    const length = bytes.readUIntBE(at, 3);
    if (length > this.#largest) throw new Http2Error(errorCode.frameSize, `a frame has ${length} bytes`);
    return at + headBytes + length;
  }
}
