/**
 * Relays calls that are not served directly on the frames to the server of grpc-js.
 *
 * The relay is an HTTP/2 connection inside the process. Streams keep their numbers and frames pass unchanged, so the
 * window of each stream applies between the client and grpc-js. Only the window of the whole connection is managed
 * separately on both sides.
 */

import { Duplex } from "node:stream";
import { type Caller, callerField, writeCaller } from "../access/caller.ts";
import type { FrameWriter } from "./frame-writer.ts";
import {
  FrameReader,
  checkStreamWindow,
  errorCode,
  firstWindow,
  flag,
  frameOf,
  frameType,
  headBytes,
  headerFrames,
  numberFrame,
  preface,
  setting,
  settingsFrame,
} from "./frames.ts";
import { type Field, headerBlock } from "./header-block.ts";

/** The connection window of grpc-js is extended in steps of this many bytes. */
const returnedBytes = firstWindow >>> 2;

/** `Connection` checks these fields. Node.js would refuse some valid forms of them, so grpc-js does not get them. */
const checkedFields = new Set([":authority", "host", "content-length", "te"]);
const authority: Field = { name: ":authority", value: "localhost" };

interface RelayedStream {
  /** The client has ended its side of the stream. */
  ended: boolean;
  /**
   * Window updates of the client for this stream minus bytes sent to it. The window is this value plus the initial
   * window. An update beyond the limit is not relayed, because grpc-js would end all streams.
   */
  widened: number;
}

export class Relay {
  /** Relayed calls in progress. */
  readonly #streams = new Map<number, RelayedStream>();
  readonly #writer: FrameWriter;
  readonly #ended: () => void;
  readonly #inner: Duplex;
  readonly #reader = new FrameReader((...frame) => this.#answer(...frame));
  /** Frames of a header block that is not complete. */
  #block: Buffer[] = [];
  /** Frames for the client that wait for the connection window. */
  #waiting: Buffer[] = [];
  #taken = 0;
  /**
   * Bytes of data that grpc-js accepts on the whole connection. The client has a larger window, so frames that exceed
   * this value wait in `#buffered`.
   */
  #window = firstWindow;
  #buffered: Buffer[] = [];

  /** `inject` passes the connection to grpc-js. `ended` is called after each stream that ends. */
  constructor(writer: FrameWriter, inject: (connection: Duplex) => void, ended: () => void) {
    this.#writer = writer;
    this.#ended = ended;
    this.#inner = new Duplex({
      read: () => {},
      write: (bytes: Buffer, _encoding, done) => {
        this.#reader.read(bytes);
        writer.whenDrained(done);
      },
    });
    this.#inner.on("error", () => {}).on("close", () => this.#closed());
    inject(this.#inner);
    this.#push(preface);
    // Without a dynamic table, the header blocks of grpc-js can be mixed with those written here.
    this.#push(
      settingsFrame([
        [setting.headerTableSize, 0],
        [setting.enablePush, 0],
        [setting.initialWindowSize, writer.streamWindow],
      ]),
    );
  }

  /** False if grpc-js has closed the connection; the caller then creates another relay. */
  get isOpen(): boolean {
    return !this.#inner.destroyed;
  }

  get size(): number {
    return this.#streams.size;
  }

  has(stream: number): boolean {
    return this.#streams.has(stream);
  }

  /** Relays the headers of a call of `caller`. */
  open(stream: number, fields: readonly Field[], last: boolean, caller: Caller): void {
    this.#streams.set(stream, { ended: last, widened: 0 });
    const kept = fields.filter(({ name }) => name !== callerField && !checkedFields.has(name));
    const block = headerBlock([authority, ...kept, { name: callerField, value: writeCaller(caller) }]);
    this.#forward(headerFrames(stream, last ? flag.endStream : 0, block));
  }

  data(stream: number, frame: Buffer, last: boolean): void {
    const relayed = this.#streams.get(stream);
    if (relayed !== undefined) relayed.ended = last;
    this.#forward(frame);
  }

  /**
   * The client extends the window of this stream by `bytes`. Throws `StreamError` if the window exceeds the protocol's
   * limit.
   */
  widen(stream: number, bytes: number, frame: Buffer): void {
    const relayed = this.#streams.get(stream);
    if (relayed === undefined) return;
    relayed.widened += bytes;
    checkStreamWindow(this.#writer.streamWindow + relayed.widened);
    this.#forward(frame);
  }

  /** Cancels a stream in grpc-js, if it is a relayed one. */
  cancel(stream: number): void {
    if (!this.#streams.has(stream)) return;
    this.#forward(numberFrame(frameType.reset, stream, errorCode.cancel));
    this.#forget(stream);
  }

  /**
   * The client changes the initial window of all streams. Throws `StreamError` if the window of a stream exceeds the
   * protocol's limit.
   */
  setStreamWindow(bytes: number): void {
    for (const { widened } of this.#streams.values()) checkStreamWindow(bytes + widened);
    this.#push(settingsFrame([[setting.initialWindowSize, bytes]]));
  }

  /** Called when the client has disconnected. */
  close(): void {
    this.#streams.clear();
    this.#waiting = [];
    this.#buffered = [];
    this.#inner.destroy();
  }

  /** Removes a stream that has ended. */
  #forget(stream: number): void {
    if (this.#streams.delete(stream)) this.#ended();
  }

  /** Relays a frame of the client, after the frames that are already buffered. */
  #forward(frame: Buffer): void {
    this.#buffered.push(frame);
    if (this.#buffered.length === 1) this.#forwardBuffered();
  }

  #forwardBuffered(): void {
    for (let frame = this.#buffered[0]; frame !== undefined; frame = this.#buffered[0]) {
      const length = frame[3] === frameType.data ? frame.length - headBytes : 0;
      if (length > this.#window) return;
      this.#window -= length;
      this.#buffered.shift();
      this.#push(frame);
    }
  }

  #push(frame: Buffer): void {
    if (!this.#inner.destroyed) this.#inner.push(frame);
  }

  /** Handles a frame from grpc-js. */
  #answer(type: number, flags: number, stream: number, bytes: Buffer, at: number, end: number): void {
    const frame = bytes.subarray(at - headBytes, end);
    if (stream !== 0) {
      const more = (type === frameType.headers || type === frameType.continuation) && (flags & flag.endHeaders) === 0;
      this.#block.push(frame);
      if (more) return;
      // No other frame may come between the frames of a header block.
      this.#pass(this.#block.length === 1 ? frame : Buffer.concat(this.#block));
      this.#block = [];
      return;
    }
    if (type === frameType.settings && (flags & flag.ack) === 0) this.#push(frameOf(frameType.settings, flag.ack, 0));
    else if (type === frameType.ping && (flags & flag.ack) === 0)
      this.#push(frameOf(frameType.ping, flag.ack, 0, bytes.subarray(at, end)));
    else if (type === frameType.windowUpdate) {
      // grpc-js has read this much of the client's data.
      this.#window += bytes.readUInt32BE(at);
      this.#writer.write(frame);
      this.#forwardBuffered();
    }
  }

  /** Sends a frame to the client, after the frames that wait. */
  #pass(frame: Buffer): void {
    if (this.#waiting.length === 0 && this.#send(frame)) return;
    if (this.#waiting.length === 0) this.#writer.wait(() => this.#sendWaiting());
    this.#waiting.push(frame);
  }

  #sendWaiting(): void {
    while (this.#waiting[0] !== undefined && this.#send(this.#waiting[0])) this.#waiting.shift();
    if (this.#waiting.length > 0) this.#writer.wait(() => this.#sendWaiting());
  }

  /** Returns false if the connection window of the client is too small for the frame. */
  #send(frame: Buffer): boolean {
    const type = frame[3];
    const flags = frame[4] as number;
    const length = type === frameType.data ? frame.length - headBytes : 0;
    const stream = frame.readUInt32BE(headBytes - 4);
    const relayed = this.#streams.get(stream);
    // Nothing may be sent on a closed stream (RFC 9113, 5.1).
    if (relayed !== undefined) {
      if (length > this.#writer.window) return false;
      this.#writer.window -= length;
      relayed.widened -= length;
      if (type === frameType.headers) this.#writer.writeHeaders(frame);
      else this.#writer.write(frame);
      const endsResponse = (type === frameType.data || type === frameType.headers) && (flags & flag.endStream) !== 0;
      if (endsResponse && !relayed.ended) this.#stopRequest(stream);
      if (endsResponse || type === frameType.reset) this.#forget(stream);
    }
    // This must come last: grpc-js may send the next frame before this call returns.
    this.#returnWindow(length);
    return true;
  }

  /**
   * Tells the client not to send the rest of its request (RFC 9113, 8.1). grpc-js would keep the stream until the end
   * of the request, although the stream counts for no limit of the connection.
   */
  #stopRequest(stream: number): void {
    this.#writer.write(numberFrame(frameType.reset, stream, errorCode.none));
    // Node.js is still sending on this stream, and must not close it meanwhile.
    setImmediate(() => this.#forward(numberFrame(frameType.reset, stream, errorCode.cancel)));
  }

  #returnWindow(bytes: number): void {
    this.#taken += bytes;
    if (this.#taken < returnedBytes) return;
    this.#push(numberFrame(frameType.windowUpdate, 0, this.#taken));
    this.#taken = 0;
  }

  /** grpc-js has closed the connection: reset the streams that still wait for a response. */
  #closed(): void {
    for (const stream of this.#streams.keys()) {
      this.#writer.write(numberFrame(frameType.reset, stream, errorCode.cancel));
      this.#forget(stream);
    }
  }
}
