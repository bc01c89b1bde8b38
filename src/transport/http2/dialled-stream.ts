/** Client side of a stream of messages. Each stream has a connection of its own, which is opened and closed with it. */

import type { Socket } from "node:net";
import { Metadata, status } from "@grpc/grpc-js";
import { hungDaemonMs } from "../../base/time-limits.ts";
import { type Address, formatAddress } from "../address.ts";
import { type Caller, stranger } from "../access/caller.ts";
import type { NodeId } from "../../core/raft/message.ts";
import { openSocket } from "../access/credentials.ts";
import { FrameWriter } from "./frame-writer.ts";
import {
  Http2Error,
  aheadBytes,
  errorCode,
  firstWindow,
  flag,
  frameOf,
  frameType,
  headBytes,
  headerFrames,
  largestPayload,
  largestSent,
  numberFrame,
  preface,
  setting,
  settingsFrame,
} from "./frames.ts";
import { type Field, headerBlock, largestHeaderList } from "./header-block.ts";
import { IncomingFrames, type IncomingEvents, type PeerSettings, dataOf } from "./incoming-frames.ts";
import { MessageInlet } from "./message-inlet.ts";
import { MessageSender } from "./message-sender.ts";
import type { MessageStream, Outgoing, Refusal, StreamEvents } from "./message-stream.ts";
import type { Security } from "../access/security.ts";

export interface Dial {
  readonly address: Address;
  readonly security: Security;
  /** The node that must answer. Default: any node of the cluster. */
  readonly node?: NodeId | undefined;
  /** Path of a Unix socket that is used instead of the address, without TLS. */
  readonly socket?: string | undefined;
  /** The metadata of the call. */
  readonly metadata?: Metadata;
  /** Path of the gRPC method. */
  readonly path: string;
  /**
   * After this time without data the other side gets a ping, and has the same time to answer. For its first data it has
   * `hungDaemonMs`, because a handshake costs a busy machine much more than a ping.
   */
  readonly silenceMs: number;
  /** Bytes that the other side may send ahead. Default: 1 MiB. */
  readonly window?: number;
  /**
   * Set for streams with large messages: the socket reads up to this many bytes at once into a reused buffer, and
   * larger frames are accepted.
   */
  readonly readBytes?: number;
}

/** Number of the only stream of the connection. */
const stream = 1;

export class DialledStream implements MessageStream, IncomingEvents {
  readonly remote: string;
  /** The identity of the other side is known before its first message. */
  caller: Caller = stranger;
  readonly isLent: boolean;
  readonly #socket: Socket;
  readonly #writer: FrameWriter;
  readonly #frames: IncomingFrames;
  readonly #sender: MessageSender;
  readonly #inlet: MessageInlet;
  readonly #silenceMs: number;
  #pingFactor = 1;
  #timer: NodeJS.Timeout;
  #events: StreamEvents | undefined;
  readonly #startMs = performance.now();
  #isSecured = false;
  #hasAnswered = false;
  #heard = false;
  #asked = false;
  /** The connection is closed or closing. */
  #closed = false;
  #over = false;

  constructor(dial: Dial) {
    const { address, security, node, socket, metadata, path, silenceMs, window = aheadBytes, readBytes } = dial;
    this.isLent = readBytes !== undefined;
    this.remote = formatAddress(address);
    const frameBytes = readBytes === undefined ? largestPayload : largestSent;
    this.#frames = new IncomingFrames(this, "server", frameBytes);
    const lent =
      readBytes === undefined
        ? undefined
        : { buffer: Buffer.allocUnsafeSlow(readBytes), receive: (chunk: Buffer) => this.#read(chunk) };
    const identified = (caller: Caller): void => void (this.caller = caller);
    this.#socket = openSocket(security, { ...address, socket, lent, node, identified });
    this.#writer = new FrameWriter(this.#socket, false, window);
    this.#sender = new MessageSender(stream, this.#writer);
    this.#inlet = new MessageInlet(
      stream,
      this.#writer,
      window,
      (message) => {
        if (!this.#over) this.#events?.message(message);
      },
      lent !== undefined,
    );
    if (lent === undefined) this.#socket.on("data", (chunk: Buffer) => this.#read(chunk));
    this.#socket.on("error", (error: NodeJS.ErrnoException) => {
      this.#fail({ ...unavailable(error.message || String(error)), nobodyListens: error.code === "ECONNREFUSED" });
    });
    this.#socket.once("secureConnect", () => (this.#isSecured = true));
    this.#socket.on("close", () => this.#fail(unavailable("the connection closed")));
    this.#silenceMs = silenceMs;
    this.#timer = setInterval(() => this.#tick(), silenceMs).unref();
    this.#writer.write(preface);
    this.#writer.write(
      settingsFrame([
        [setting.enablePush, 0],
        [setting.initialWindowSize, window],
        [setting.maxFrameSize, frameBytes],
      ]),
    );
    this.#writer.write(numberFrame(frameType.windowUpdate, 0, window - firstWindow));
    const own = Object.entries(metadata?.getMap() ?? {}).map(([name, value]) => ({ name, value: String(value) }));
    this.#writer.write(headerFrames(stream, 0, headerBlock([...requestFields(path, this.remote), ...own])));
  }

  /** Whether the machine of the other side has accepted the connection. Its daemon need not have noticed that. */
  get isAccepted(): boolean {
    return !this.#socket.pending;
  }

  /** The latest step of the handshake that the other side has completed. */
  get handshakeStep(): "none" | "tls" | "http2" {
    if (this.#hasAnswered) return "http2";
    return this.#isSecured ? "tls" : "none";
  }

  listen(events: StreamEvents): void {
    this.#events = events;
  }

  write(message: Outgoing, onFlushed?: () => void): void {
    if (!this.#closed) this.#sender.write(message, onFlushed);
  }

  end(): void {
    this.#sender.end(() => this.#writer.write(frameOf(frameType.data, flag.endStream, stream)));
  }

  /** Ends the stream. A client cannot send a reason. */
  abort(): void {
    this.#over = true;
    if (!this.#closed) this.#writer.write(numberFrame(frameType.reset, stream, errorCode.cancel));
    this.#close();
  }

  pause(): void {
    this.#inlet.pause();
  }

  resume(): void {
    this.#inlet.resume();
  }

  slowPings(factor: number): void {
    if (this.#closed || factor === this.#pingFactor) return;
    this.#pingFactor = factor;
    clearInterval(this.#timer);
    this.#timer = setInterval(() => this.#tick(), this.#silenceMs * factor).unref();
  }

  headers(_stream: number, fields: readonly Field[], last: boolean, bytes: number): void {
    if (bytes > largestHeaderList) return this.#fail(unavailable(`its answer has ${bytes} bytes of headers`));
    if (!last) return;
    const headers = Object.fromEntries(fields.map(({ name, value }) => [name, value]));
    const code = headers["grpc-status"];
    this.#close();
    if (code === "0") return this.#inlet.end(() => this.#notify((events) => events.ended()));
    const metadata = Metadata.fromHttp2Headers(
      Object.fromEntries(Object.entries(headers).filter(([name]) => !name.startsWith(":"))),
    );
    const details = textOf(
      headers["grpc-message"] ?? (code === undefined ? `it answers with the HTTP status ${headers[":status"]}` : ""),
    );
    const reason = { code: code === undefined ? status.UNKNOWN : Number(code), details, metadata };
    this.#inlet.end(() => this.#notify((events) => events.failed(reason)));
  }

  data(_stream: number, frame: Buffer, last: boolean): void {
    const length = frame.length - headBytes;
    this.#writer.received(length);
    const refusal = this.#inlet.read(dataOf(frame));
    if (refusal !== undefined) this.#fail(refusal);
    else if (last) this.#fail(unavailable("the stream ended without a status"));
    else this.#inlet.returnWindow(length);
  }

  reset(): void {
    this.#fail(unavailable("the other side cancelled the stream"));
  }

  /** The connection has only one stream, so an error of the stream ends the connection. */
  broken(_stream: number, code: number): void {
    this.#fail(unavailable(`the other side violated the protocol: error ${code} of HTTP/2`));
  }

  window(id: number, bytes: number): void {
    if (id === 0) this.#writer.widen(bytes);
    else this.#sender.widen(bytes);
  }

  settings({ streamWindow, largestFrame }: PeerSettings): void {
    this.#writer.write(frameOf(frameType.settings, flag.ack, 0));
    this.#writer.allowFrames(largestFrame);
    if (streamWindow !== undefined) this.#writer.streamWindow = streamWindow;
    this.#writer.resume();
  }

  ping(payload: Buffer): void {
    this.#writer.write(frameOf(frameType.ping, flag.ack, 0, payload));
  }

  #read(chunk: Buffer): void {
    if (this.#closed) return;
    this.#hasAnswered = true;
    this.#heard = true;
    try {
      this.#frames.read(chunk);
    } catch (error) {
      if (!(error instanceof Http2Error)) throw error;
      this.#fail(unavailable(`the other side does not use gRPC: ${error.message}`));
    }
  }

  /**
   * Sends a ping if nothing was received since the last tick, and fails the stream if the ping is still unanswered at
   * the next.
   */
  #tick(): void {
    if (!this.#hasAnswered && performance.now() - this.#startMs < hungDaemonMs) return;
    if (this.#heard) {
      this.#heard = false;
      this.#asked = false;
    } else if (this.#asked || !this.#hasAnswered) {
      // After this process was suspended, timers run before data that has arrived meanwhile. So read first.
      setImmediate(() => this.#heard || this.#fail(unavailable("the other side does not answer")));
    } else {
      this.#asked = true;
      this.#writer.write(frameOf(frameType.ping, 0, 0, Buffer.alloc(8)));
    }
  }

  #fail(reason: Refusal): void {
    if (this.#closed) return;
    this.#close();
    this.#notify((events) => events.failed(reason));
  }

  /** Delivers the last event. */
  #notify(last: (events: StreamEvents) => void): void {
    if (this.#over) return;
    this.#over = true;
    if (this.#events !== undefined) last(this.#events);
  }

  #close(): void {
    if (this.#closed) return;
    this.#closed = true;
    clearInterval(this.#timer);
    this.#sender.clear();
    if (this.#socket.connecting) return void this.#socket.destroy();
    this.#writer.end();
    this.#socket.destroySoon();
    // Destroy the socket if the other side does not close it within a second.
    this.#socket.setTimeout(1000, () => this.#socket.destroy());
  }
}

const unavailable = (details: string): Refusal => ({ code: status.UNAVAILABLE, details });

const requestFields = (path: string, authority: string): readonly Field[] => [
  { name: ":method", value: "POST" },
  { name: ":scheme", value: "http" },
  { name: ":path", value: path },
  { name: ":authority", value: authority },
  { name: "te", value: "trailers" },
  { name: "content-type", value: "application/grpc" },
];

/** Decodes a status message. It should be percent-encoded, but other programs may send it unencoded. */
function textOf(encoded: string): string {
  try {
    return decodeURIComponent(encoded);
  } catch {
    // A percent sign begins no valid escape.
    return encoded;
  }
}
