/** Server side of a unary call: assembles the request from frames, and sends the response or an error. */

import { type Metadata, status } from "@grpc/grpc-js";
import type { Caller } from "../access/caller.ts";
import { maxMessageBytes } from "../channel.ts";
import {
  checkStreamWindow,
  errorCode,
  flag,
  frameType,
  headBytes,
  headerFrames,
  largestPayload,
  numberFrame,
  writeHead,
} from "./frames.ts";
import { MessageReader, prefixBytes } from "./message-reader.ts";
import { MessageSender } from "./message-sender.ts";
import type { Refusal } from "./message-stream.ts";
import { type CallConnection, type ServedCall, answerHead, goodEnd, statusBlock, withStream } from "./served-call.ts";

/** The part of a call that handlers use. Calls of grpc-js implement it, too. */
export interface AnyCall {
  /** Absent in calls of grpc-js, whose metadata has it. */
  readonly caller?: Caller;
  readonly metadata?: Metadata;
  readonly cancelled: boolean;
  getDeadline(): Date | number;
  on(event: "cancelled", listener: () => void): unknown;
}

/** A unary method. If `answer` throws because the response cannot be sent, the client gets an error instead. */
export interface UnaryMethod {
  handle(
    call: AnyCall & { readonly request: Buffer },
    answer: (refusal: Refusal | null, response?: unknown) => void,
  ): void;
  responseSerialize(message: never): Buffer;
}

const nothing = Buffer.alloc(0);

export class UnaryCall implements AnyCall, ServedCall {
  readonly stream: number;
  readonly deadline: number;
  readonly caller: Caller;
  /** The request message; empty until it is complete. */
  request: Buffer = nothing;
  cancelled = false;
  ended = false;
  counted = 0;
  readonly #method: UnaryMethod;
  readonly #connection: CallConnection;
  readonly #reader: MessageReader;
  #onCancelled: (() => void)[] | undefined;
  #requests = 0;
  #over = false;
  /** Window updates of the client for this stream. The window is this value plus the initial window. */
  #widened = 0;
  /** Sends a response that does not fit in the window or in one frame. */
  #sender: MessageSender | undefined;

  constructor(stream: number, method: UnaryMethod, deadline: number, connection: CallConnection, caller: Caller) {
    this.stream = stream;
    this.caller = caller;
    this.#method = method;
    this.deadline = deadline;
    this.#connection = connection;
    this.#reader = new MessageReader(this, false, connection.largestRequest);
  }

  get bufferedBytes(): number {
    return this.#reader.bufferedBytes;
  }

  getDeadline(): number {
    return this.deadline;
  }

  on(_event: "cancelled", listener: () => void): void {
    (this.#onCancelled ??= []).push(listener);
  }

  cancel(): void {
    if (this.#over) return;
    this.#finish();
    this.#callHandler();
  }

  message(bytes: Buffer): void {
    this.request = bytes;
    this.#requests += 1;
  }

  receive(piece: Buffer): Refusal | undefined {
    const refusal = this.#reader.read(piece);
    if (refusal !== undefined || this.#requests === 0 || (this.#requests === 1 && this.bufferedBytes === 0))
      return refusal;
    return { code: status.UNIMPLEMENTED, details: "the method takes one request" };
  }

  returnWindow(bytes: number): void {
    if (bytes > 0) this.#connection.writer.write(numberFrame(frameType.windowUpdate, this.stream, bytes));
  }

  requestEnded(): void {
    this.ended = true;
    if (this.#requests === 0)
      return this.refuse({ code: status.UNIMPLEMENTED, details: "the request holds no whole message" });
    const connection = this.#connection;
    connection.working += 1;
    this.#method.handle(this, (refusal, response) => {
      this.#answer(refusal, response);
      connection.working -= 1;
    });
  }

  widen(bytes: number): void {
    if (this.#sender !== undefined) return this.#sender.widen(bytes);
    this.#widened += bytes;
    checkStreamWindow(this.#connection.writer.streamWindow + this.#widened);
  }

  expire(): void {
    if (this.#sender === undefined) this.refuse({ code: status.DEADLINE_EXCEEDED, details: "Deadline exceeded" });
    else {
      this.#connection.writer.write(numberFrame(frameType.reset, this.stream, errorCode.cancel));
      this.#finish();
    }
    this.#callHandler();
  }

  /** Has no effect once the response has begun. */
  refuse(refusal: Refusal): void {
    if (this.#over || this.#sender !== undefined) return;
    const { writer } = this.#connection;
    writer.writeHeaders(headerFrames(this.stream, flag.endStream, statusBlock(refusal, false)));
    // Tell the client not to send the rest of its request (RFC 9113, 8.1).
    if (!this.ended) writer.write(numberFrame(frameType.reset, this.stream, errorCode.none));
    this.#finish();
  }

  /** Sends the result of the handler. */
  #answer(refusal: Refusal | null, response: unknown): void {
    if (this.#over) return;
    if (refusal !== null) return this.refuse(refusal);
    const message = this.#method.responseSerialize(response as never);
    if (message.length <= maxMessageBytes) return this.#respond(message);
    this.refuse({
      code: status.RESOURCE_EXHAUSTED,
      details: `Sent message larger than max (${message.length} vs. ${maxMessageBytes})`,
    });
  }

  #respond(message: Buffer): void {
    const length = prefixBytes + message.length;
    const { stream } = this;
    const connection = this.#connection;
    const { writer } = connection;
    if (length > largestPayload || length > Math.min(writer.window, writer.streamWindow + this.#widened))
      return this.#respondInPieces(message);
    const bytes = Buffer.allocUnsafe(answerHead.length + headBytes + length + goodEnd.length);
    bytes.set(answerHead);
    bytes.writeUInt32BE(stream, headBytes - 4);
    const data = writeHead(bytes, answerHead.length, length, frameType.data, 0, stream);
    bytes[data] = 0;
    bytes.writeUInt32BE(message.length, data + 1);
    bytes.set(message, data + prefixBytes);
    bytes.set(goodEnd, data + length);
    bytes.writeUInt32BE(stream, data + length + headBytes - 4);
    writer.window -= length;
    writer.writeHeaders(bytes);
    this.#finish();
  }

  #respondInPieces(message: Buffer): void {
    const { writer } = this.#connection;
    const sender = new MessageSender(this.stream, writer, this.#widened);
    this.#sender = sender;
    writer.writeHeaders(withStream(answerHead, this.stream));
    sender.write(message);
    sender.end(() => {
      writer.writeHeaders(withStream(goodEnd, this.stream));
      this.#finish();
    });
  }

  #callHandler(): void {
    this.cancelled = true;
    for (const listener of this.#onCancelled ?? []) listener();
  }

  #finish(): void {
    this.#over = true;
    this.#sender?.clear();
    this.#connection.finished(this);
  }
}
