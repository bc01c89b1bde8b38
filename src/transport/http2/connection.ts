/**
 * Server side of one HTTP/2 connection.
 *
 * Unary calls and the long streams of peers and programs are served directly on the frames: a stream of `node:http2`
 * and a call of grpc-js cost more than the rest of a write. Calls of other methods are relayed to grpc-js. Requests for
 * unknown methods are refused here: grpc-js answers them even when the client has cancelled them, which causes an error
 * that would end the process.
 */

import type { Socket } from "node:net";
import { Duplex } from "node:stream";
import { status } from "@grpc/grpc-js";
import { freeMemory } from "../../base/chunk-memory.ts";
import { UserError } from "../../base/errors.ts";
import { type Caller, readClient, withSource } from "../access/caller.ts";
import { maxMessageBytes } from "../channel.ts";
import type { OnFailure } from "../serving/failed-call.ts";
import { type Limits, isStranger } from "../serving/limits.ts";
import { type Page, beginsPage, pageServer } from "../serving/pages.ts";
import { type PageAnswer, type Permissions, rightsOf } from "../access/permissions.ts";
import { toStatus } from "../status.ts";
import { type IdentifySecret, WebSecrets } from "../access/web-secrets.ts";
import { encodingRefusal, unpackerOf } from "./compression.ts";
import { areMalformedTrailers, isMalformedRequest } from "./field-rules.ts";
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
  largestWindow,
  numberFrame,
  setting,
  settingsFrame,
} from "./frames.ts";
import { type Field, largestHeaderList } from "./header-block.ts";
import { http1Answer } from "./http1-answer.ts";
import { IncomingFrames, type IncomingEvents, type PeerSettings, dataOf } from "./incoming-frames.ts";
import type { MessageStream, Refusal } from "./message-stream.ts";
import { Relay } from "./relay.ts";
import { type RequestFields, requestIn } from "./request-fields.ts";
import { refusalOf, tooLargeRefusal } from "./request-refusal.ts";
import { type CallConnection, type ServedCall, statusBlock } from "./served-call.ts";
import { StreamCall } from "./stream-call.ts";
import { type StreamState, StreamStates } from "./stream-states.ts";
import { StrangerRules } from "./stranger-rules.ts";
import { UnaryCall, type UnaryMethod } from "./unary-call.ts";

export interface StreamService {
  /** Serves a stream of messages; must call `stream.listen` before it returns. */
  readonly serve: (stream: MessageStream) => void;
  /** Seconds without any data from the client after which the connection is closed. Default: 20. */
  readonly silenceS?: number;
  /** The client is a node, whose messages are accepted also when the requests of others use up the memory. */
  readonly isForPeers?: true;
  /** The messages are chunks of a disk. They are copied into `chunk-memory.ts`, to which the service returns them. */
  readonly hasChunks?: true;
}

export interface ConnectionParts {
  readonly permissions: Permissions;
  readonly identifySecret?: IdentifySecret | undefined;
  /** Methods and streams that are served here, by path. */
  readonly methods: ReadonlyMap<string, UnaryMethod>;
  readonly streams: ReadonlyMap<string, StreamService>;
  /** Pages for clients of HTTP/1.1. */
  readonly pages: readonly Page[];
  /** Returns true if grpc-js serves this path. */
  readonly isRelayed: (path: string) => boolean;
  /** Passes a connection to the server of grpc-js. */
  readonly inject: (connection: Duplex) => void;
  /** Called with an internal error that ended a connection. */
  readonly report: (error: unknown) => void;
  readonly onFailure?: OnFailure;
  readonly limits: Limits;
  /** Memory for the unfinished requests of all connections. */
  readonly unfinished: { bytes: number };
}

/** Upper limit of concurrent calls on one connection. */
const mostCalls = 4096;
/** Upper limit of memory for the unfinished requests of one connection. */
const mostUnfinishedBytes = 256 * 1024 * 1024;
/**
 * The connection is closed when the client has sent nothing, not even the answer to a ping, for this many ticks. The
 * limit is generous so that a client on a busy machine, which is only stalled, still gets the outcome of its writes.
 */
const silentTicks = 20;
/** Ticks that a client has to close its side of the connection after this side has closed. */
const closingTicks = 2;
/**
 * Ticks after which a connection is closed because the client reads responses too slowly. Meanwhile nothing is read
 * from the client, so its silence proves nothing.
 */
const congestedTicks = 30;
const tooMany: Refusal = {
  code: status.RESOURCE_EXHAUSTED,
  details: "there are too many large requests in progress",
};
const forwardRefusal = new UserError("FORBIDDEN", "only nodes may make calls for others");

export class Connection implements CallConnection, IncomingEvents {
  readonly writer: FrameWriter;
  readonly remote: string;
  readonly caller: Caller;
  working = 0;
  pingEveryS = 1;
  readonly #socket: Socket;
  readonly #parts: ConnectionParts;
  readonly #rights: number;
  /** The limits for an unauthenticated caller. Null for callers that belong to the cluster. */
  readonly #stranger: StrangerRules | null;
  readonly #frames = new IncomingFrames(this, "client");
  readonly #calls = new Map<number, ServedCall>();
  readonly #streams = new StreamStates((stream) => this.#calls.has(stream) || this.#relay?.has(stream) === true);
  #relay: Relay | undefined;
  #secrets: WebSecrets | undefined;
  /** The client has sent the HTTP/2 preface. */
  #isGreeted = false;
  /** The request of a client that speaks HTTP/1.1. */
  #page: Duplex | undefined;
  /** The highest stream that a GOAWAY has named as possibly processed. */
  #lastServed = largestWindow;
  #unfinishedBytes = 0;
  #isOfPeer = false;
  #beganWithChunks = false;
  #heard = true;
  #silent = 0;
  #ticksSincePing = 0;
  #mostSilent = silentTicks;
  #congested = 0;
  #retired = false;
  #over = false;

  /** Takes over a newly accepted socket. */
  constructor(socket: Socket, caller: Caller, parts: ConnectionParts) {
    this.#socket = socket;
    this.#parts = parts;
    this.caller = caller;
    this.#rights = rightsOf(caller);
    this.#stranger = isStranger(caller) ? new StrangerRules(parts.limits) : null;
    const { remoteAddress, remotePort } = socket;
    this.remote = remoteAddress === undefined ? "the Unix socket" : `${remoteAddress}:${remotePort}`;
    this.writer = new FrameWriter(socket, true, aheadBytes);
    socket.on("data", (bytes: Buffer) => this.#read(bytes));
    socket.on("error", () => {});
    socket.on("close", () => this.#close());
  }

  get largestRequest(): number {
    return this.#stranger === null ? maxMessageBytes : this.#parts.limits.strangerRequestBytes;
  }

  /** True if a login for which this connection has made calls has ended. */
  get hasRevokedSecret(): boolean {
    return this.#secrets?.isRevoked === true;
  }

  /** The only stream so far is one of chunks. Any other one may keep parts of what the socket has read. */
  get isLent(): boolean {
    return this.#beganWithChunks && this.#streams.last === 1;
  }

  get #mostCalls(): number {
    return this.#stranger === null ? mostCalls : 1;
  }

  /**
   * Called once a second: sends a ping, closes the connection of an unresponsive client, and ends calls whose deadline
   * has passed.
   */
  tick(): void {
    this.#ticksSincePing += 1;
    if (this.#ticksSincePing >= this.pingEveryS || this.#calls.size === 0) this.#ping();
    const now = Date.now();
    for (const call of this.#calls.values()) if (call.deadline < now) call.expire();
  }

  #ping(): void {
    this.#ticksSincePing = 0;
    this.#congested = this.writer.congested ? this.#congested + 1 : 0;
    if (this.#congested === 0) {
      this.#silent = this.#heard ? 0 : this.#silent + 1;
      this.#heard = false;
    }
    const isServed = (): boolean => [...this.#calls.values()].some(({ ended }) => ended);
    const isLingering = this.#stranger?.isLingering(isServed()) === true;
    if (this.#silent > this.#mostSilent || this.#congested > congestedTicks || isLingering) this.#socket.destroy();
    else if (this.#isGreeted) this.writer.write(frameOf(frameType.ping, 0, 0, Buffer.alloc(8)));
  }

  /** Accepts no new calls, and closes the connection when the calls in progress have ended. */
  retire(): void {
    if (this.#retired || this.#over) return;
    this.#retired = true;
    if (this.#isGreeted) this.#goAway(errorCode.none);
    this.#endIfIdle();
  }

  destroy(): void {
    this.#socket.destroy();
  }

  count(call: ServedCall): void {
    // Count 0 bytes for a call that has ended, even if it still buffers messages.
    this.#countBytes(call, this.#calls.get(call.stream) === call ? call.bufferedBytes : 0);
  }

  finished(call: ServedCall): void {
    this.#calls.delete(call.stream);
    this.#countBytes(call, 0);
    this.#endIfIdle();
  }

  /** Sends the settings only after the client's preface, since an HTTP/1.1 client could not read them. */
  greeted(): void {
    this.#isGreeted = true;
    this.writer.write(
      settingsFrame([
        [setting.maxConcurrentStreams, this.#mostCalls],
        [setting.maxHeaderListSize, largestHeaderList],
      ]),
    );
    this.writer.write(numberFrame(frameType.windowUpdate, 0, aheadBytes - firstWindow));
  }

  headers(stream: number, fields: readonly Field[], last: boolean, bytes: number, dependsOnItself: boolean): void {
    if (stream % 2 === 0) throw new Http2Error(errorCode.protocol, "a client opens streams of odd numbers");
    if (stream <= this.#streams.last) return this.#trailers(stream, fields, last, bytes, dependsOnItself);
    const request = requestIn(fields);
    this.#streams.open(stream, last, request.contentLength);
    if (this.#retired || Math.max(this.working, this.#calls.size) + (this.#relay?.size ?? 0) >= this.#mostCalls)
      return this.#resetStream(stream, errorCode.refusedStream);
    this.#stranger?.callBegan();
    if (bytes > largestHeaderList) return this.#refuse(stream, tooLargeRefusal(request, bytes), last);
    const lacksContent = last && (request.contentLength ?? 0) > 0;
    if (dependsOnItself || lacksContent || isMalformedRequest(fields))
      return this.#resetStream(stream, errorCode.protocol);
    // This is the only check of a method's required roles, because every call passes here.
    const may = this.#parts.permissions.of(request.path);
    if (may === undefined) return this.#refuse(stream, refusalOf(request), last);
    const sender = request.secret === undefined ? this.caller : this.#holderOf(request.secret, request.source);
    if ((may & (sender === this.caller ? this.#rights : rightsOf(sender))) === 0)
      return this.#forbid(stream, request, sender, this.#parts.permissions.refusal(request.path, sender), last);
    const caller = request.client === undefined ? sender : readClient(sender, request.client);
    if (caller === null) return this.#forbid(stream, request, sender, forwardRefusal, last);
    const unsupported = encodingRefusal(request.encoding);
    if (unsupported !== undefined) return this.#refuse(stream, statusBlock(unsupported, false), last);
    const call = this.#callOf(stream, request, caller);
    if (call !== undefined) {
      if (last) call.requestEnded();
    } else if (request.isGrpc && this.#parts.isRelayed(request.path))
      this.#openRelay().open(stream, fields, last, caller);
    else this.#refuse(stream, refusalOf(request), last);
  }

  data(stream: number, frame: Buffer, last: boolean): void {
    const state = this.#stateOfOpened(stream);
    const content = dataOf(frame);
    const length = frame.length - headBytes;
    const fitsLength = this.#streams.receive(stream, content.length, last);
    if (state === "open" && fitsLength && this.#relay?.has(stream)) {
      this.#stranger?.countRelayed(length);
      // For relayed frames, grpc-js returns the window as it reads.
      return this.#relay.data(stream, frame, last);
    }
    this.writer.received(length);
    if (state === "reset") return;
    const call = this.#calls.get(stream);
    if (state !== "open") return this.#resetStream(stream, errorCode.streamClosed);
    if (!fitsLength || call === undefined) return this.#resetStream(stream, errorCode.protocol);
    call.ended = last;
    const refusal = call.receive(content);
    this.count(call);
    if (refusal !== undefined) call.refuse(refusal);
    else if (this.#isMemoryUsedUp) call.refuse(tooMany);
    else if (last) call.requestEnded();
    else call.returnWindow(length);
  }

  reset(stream: number): void {
    this.#stateOfOpened(stream);
    this.#stranger?.countReset();
    this.#streams.resetByClient(stream);
    this.#cancel(stream);
  }

  window(stream: number, bytes: number, frame: Buffer): void {
    if (stream === 0) return this.writer.widen(bytes);
    this.#stateOfOpened(stream);
    this.#relay?.widen(stream, bytes, frame);
    this.#calls.get(stream)?.widen(bytes);
  }

  settings({ streamWindow, largestFrame, changesTable }: PeerSettings): void {
    this.writer.write(frameOf(frameType.settings, flag.ack, 0));
    if (changesTable) this.writer.shrinkTable();
    this.writer.allowFrames(largestFrame);
    if (streamWindow === undefined) return;
    this.writer.streamWindow = streamWindow;
    for (const call of this.#calls.values()) call.widen(0);
    this.#relay?.setStreamWindow(streamWindow);
    this.writer.resume();
  }

  ping(payload: Buffer): void {
    this.writer.write(frameOf(frameType.ping, flag.ack, 0, payload));
  }

  broken(stream: number, code: number): void {
    const state = this.#streams.of(stream);
    // An idle stream cannot be reset (RFC 9113, 6.4).
    if (state === "idle") throw new Http2Error(code, `stream ${stream} has an error before it is opened`);
    if (state !== "reset") this.#resetStream(stream, code);
  }

  #resetStream(stream: number, code: number): void {
    this.#stranger?.countReset();
    // Send the reset first: the connection may close when its last call ends.
    this.writer.write(numberFrame(frameType.reset, stream, code));
    this.#streams.resetByServer(stream);
    this.#cancel(stream);
  }

  #cancel(stream: number): void {
    this.#calls.get(stream)?.cancel();
    this.#relay?.cancel(stream);
  }

  /** Only the web process can pass on a secret, so nobody else can name a source. */
  #holderOf(secret: string, source: string | undefined): Caller {
    this.#secrets ??= new WebSecrets(this.#parts.identifySecret ?? (() => undefined));
    return withSource(this.#secrets.callerOf(this.caller, secret), source, this.#parts.permissions.node);
  }

  #countBytes(call: ServedCall, bufferedBytes: number): void {
    this.#unfinishedBytes += bufferedBytes - call.counted;
    this.#parts.unfinished.bytes += bufferedBytes - call.counted;
    call.counted = bufferedBytes;
  }

  get #isMemoryUsedUp(): boolean {
    const { unfinished, limits } = this.#parts;
    return (
      this.#unfinishedBytes > mostUnfinishedBytes || (!this.#isOfPeer && unfinished.bytes > limits.unfinishedBytes)
    );
  }

  /** Returns the state of a stream. Throws if the client has not opened it (RFC 9113, 5.1). */
  #stateOfOpened(stream: number): StreamState {
    const state = this.#streams.of(stream);
    if (state === "idle") throw new Http2Error(errorCode.protocol, `stream ${stream} was not opened`);
    return state;
  }

  /** Handles HEADERS on a stream that is not new. No method reads trailers, so they only end the request. */
  #trailers(stream: number, fields: readonly Field[], last: boolean, bytes: number, dependsOnItself: boolean): void {
    const state = this.#streams.of(stream);
    if (state === "closed") throw new Http2Error(errorCode.protocol, `stream ${stream} is opened again`);
    const fitsLength = this.#streams.receive(stream, 0, last);
    if (state === "reset") return;
    if (state === "half-closed") return this.#resetStream(stream, errorCode.streamClosed);
    if (!last || !fitsLength || dependsOnItself || areMalformedTrailers(fields))
      return this.#resetStream(stream, errorCode.protocol);
    if (bytes > largestHeaderList) return this.#resetStream(stream, errorCode.calm);
    if (this.#relay?.has(stream)) this.#relay.data(stream, frameOf(frameType.data, flag.endStream, stream), true);
    else this.#calls.get(stream)?.requestEnded();
  }

  /** Creates the call. Returns undefined if its method is not served here. */
  #callOf(stream: number, request: RequestFields, caller: Caller): ServedCall | undefined {
    if (!request.isGrpc || !request.isWellFormed) return undefined;
    const method = this.#parts.methods.get(request.path);
    if (method !== undefined) {
      if (request.encoding !== "identity") return undefined;
      const call = new UnaryCall(stream, method, request.deadline, this, caller);
      this.#calls.set(stream, call);
      return call;
    }
    const service = this.#parts.streams.get(request.path);
    if (service === undefined) return undefined;
    this.#mostSilent = Math.min(this.#mostSilent, service.silenceS ?? silentTicks);
    this.#isOfPeer ||= service.isForPeers === true;
    const { hasChunks = false } = service;
    this.#beganWithChunks ||= hasChunks && stream === 1;
    const call = new StreamCall(stream, request.deadline, this, unpackerOf(request.encoding), hasChunks);
    this.#calls.set(stream, call);
    service.serve(call);
    return call;
  }

  /**
   * Refuses a caller who lacks the rights. No handler gets the call. The request of a user is read first, because the
   * audit log names the object that it was about.
   */
  #forbid(stream: number, fields: RequestFields, caller: Caller, error: UserError, last: boolean): void {
    const { path, isGrpc, isWellFormed, encoding, deadline } = fields;
    const { streams, onFailure } = this.#parts;
    const hasOneMessage = !last && isGrpc && isWellFormed && encoding === "identity" && !streams.has(path);
    if (caller.kind !== "user" || !hasOneMessage) {
      onFailure?.({ path, caller, error });
      return this.#refuse(stream, statusBlock(toStatus(error), false), last);
    }
    const refusing: UnaryMethod = {
      handle({ request }, answer) {
        onFailure?.({ path, caller, request, error });
        answer(toStatus(error));
      },
      responseSerialize: () => Buffer.alloc(0),
    };
    this.#calls.set(stream, new UnaryCall(stream, refusing, deadline, this, caller));
  }

  #refusalOfPage(path: string): PageAnswer | null {
    const { permissions, onFailure } = this.#parts;
    const answer = permissions.refusalOfPage(path, this.caller, this.#rights);
    if (answer !== null) onFailure?.({ path, caller: this.caller, error: permissions.refusal(path, this.caller) });
    return answer;
  }

  #refuse(stream: number, answer: Buffer, last: boolean): void {
    this.writer.writeHeaders(headerFrames(stream, flag.endStream, answer));
    // Tell the client not to send the rest of its request (RFC 9113, 8.1).
    if (!last) this.writer.write(numberFrame(frameType.reset, stream, errorCode.none));
  }

  #openRelay(): Relay {
    if (this.#relay === undefined || !this.#relay.isOpen)
      this.#relay = new Relay(this.writer, this.#parts.inject, () => this.#endIfIdle());
    return this.#relay;
  }

  #read(chunk: Buffer): void {
    if (this.#over) return;
    this.#heard = true;
    if (!this.#isGreeted && (this.#page !== undefined || beginsPage(chunk)))
      return void (this.#page ??= this.#openPage()).push(chunk);
    try {
      this.#frames.read(chunk);
      if (this.isLent && chunk.length === chunk.buffer.byteLength) freeMemory(chunk);
    } catch (error) {
      if (!(error instanceof Http2Error)) this.#parts.report(error);
      if (this.#isGreeted) this.#goAway(error instanceof Http2Error ? error.code : errorCode.internal);
      else this.writer.write(http1Answer);
      this.#end();
      this.#close();
    }
  }

  /** Returns the end of a stream that a server of HTTP/1.1 reads. This connection keeps the socket, and its limits. */
  #openPage(): Duplex {
    const { pages, report } = this.#parts;
    const stream = new Duplex({
      read: () => {},
      write: (bytes: Buffer, _encoding, done) => (this.writer.write(bytes), done()),
      final: (done) => (stream.destroy(), done()),
    });
    stream.once("close", () => {
      if (this.#over) return;
      this.#end();
      this.#close();
    });
    const refusalOf = ({ path }: Page): PageAnswer | null => this.#refusalOfPage(path);
    pageServer(pages, refusalOf, (_path, error) => report(error)).emit("connection", stream);
    return stream;
  }

  #goAway(code: number): void {
    this.#lastServed = Math.min(this.#lastServed, this.#streams.last);
    const payload = Buffer.alloc(8);
    payload.writeUInt32BE(this.#lastServed, 0);
    payload.writeUInt32BE(code, 4);
    this.writer.write(frameOf(frameType.goAway, 0, 0, payload));
  }

  #endIfIdle(): void {
    if (this.#retired && !this.#over && this.#calls.size === 0 && (this.#relay?.size ?? 0) === 0) this.#end();
  }

  #end(): void {
    this.writer.end();
    this.#mostSilent = closingTicks;
  }

  #close(): void {
    if (this.#over) return;
    this.#over = true;
    for (const call of this.#calls.values()) call.cancel();
    this.#relay?.close();
  }
}
