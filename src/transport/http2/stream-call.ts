/** Server side of a stream of messages. */

import { status } from "@grpc/grpc-js";
import type { Caller } from "../access/caller.ts";
import type { Unpack } from "./compression.ts";
import { aheadBytes, errorCode, firstWindow, flag, frameType, headerFrames, numberFrame } from "./frames.ts";
import { MessageInlet } from "./message-inlet.ts";
import { MessageSender } from "./message-sender.ts";
import type { MessageStream, Outgoing, Refusal, StreamEvents } from "./message-stream.ts";
import { type CallConnection, type ServedCall, answerHead, goodEnd, statusBlock, withStream } from "./served-call.ts";

export class StreamCall implements ServedCall, MessageStream {
  readonly stream: number;
  readonly deadline: number;
  counted = 0;
  readonly #connection: CallConnection;
  readonly #sender: MessageSender;
  readonly #inlet: MessageInlet;
  #events: StreamEvents | undefined;
  /** The response headers have been sent. */
  #begun = false;
  ended = false;
  #over = false;

  /** `unpack`: given if the client may compress its messages. `isLent`: see `MessageReader`. */
  constructor(stream: number, deadline: number, connection: CallConnection, unpack?: Unpack, isLent = false) {
    this.stream = stream;
    this.deadline = deadline;
    this.#connection = connection;
    this.#sender = new MessageSender(stream, connection.writer);
    const deliver = (message: Buffer): void => {
      if (!this.#over) this.#events?.message(message);
    };
    this.#inlet = new MessageInlet(stream, connection.writer, aheadBytes, deliver, isLent);
    if (unpack !== undefined) this.#inlet.acceptCompressed(unpack, (reason) => this.refuse(reason));
    connection.writer.write(numberFrame(frameType.windowUpdate, stream, aheadBytes - firstWindow));
  }

  get remote(): string {
    return this.#connection.remote;
  }

  get caller(): Caller {
    return this.#connection.caller;
  }

  get bufferedBytes(): number {
    return this.#inlet.bufferedBytes;
  }

  listen(events: StreamEvents): void {
    this.#events = events;
  }

  slowPings(factor: number): void {
    this.#connection.pingEveryS = factor;
  }

  write(message: Outgoing, onFlushed?: () => void): void {
    if (this.#over) return;
    this.#begin();
    this.#sender.write(message, onFlushed);
  }

  end(): void {
    if (this.#over) return;
    this.#begin();
    this.#sender.end(() => {
      this.#connection.writer.writeHeaders(withStream(goodEnd, this.stream));
      this.#releaseClient();
      this.#finish();
    });
  }

  abort(reason: Refusal): void {
    if (this.#over) return;
    this.#connection.writer.writeHeaders(headerFrames(this.stream, flag.endStream, statusBlock(reason, this.#begun)));
    this.#releaseClient();
    this.#finish();
  }

  pause(): void {
    this.#inlet.pause();
  }

  resume(): void {
    this.#inlet.resume();
    this.#connection.count(this);
  }

  receive(piece: Buffer): Refusal | undefined {
    return this.#inlet.read(piece);
  }

  returnWindow(bytes: number): void {
    this.#inlet.returnWindow(bytes);
  }

  requestEnded(): void {
    this.ended = true;
    if (this.#inlet.isCutShort) return this.refuse({ code: status.INTERNAL, details: "the last message is cut short" });
    this.#inlet.end(() => {
      if (!this.#over) this.#events?.ended();
    });
  }

  widen(bytes: number): void {
    this.#sender.widen(bytes);
  }

  refuse(reason: Refusal): void {
    if (this.#over) return;
    this.abort(reason);
    this.#events?.failed(reason);
  }

  cancel(): void {
    if (this.#over) return;
    this.#finish();
    this.#events?.failed({ code: status.CANCELLED, details: "the other side disconnected" });
  }

  expire(): void {
    this.refuse({ code: status.DEADLINE_EXCEEDED, details: "Deadline exceeded" });
  }

  #begin(): void {
    if (this.#begun) return;
    this.#begun = true;
    this.#connection.writer.writeHeaders(withStream(answerHead, this.stream));
  }

  #finish(): void {
    this.#over = true;
    this.#sender.clear();
    this.#inlet.pause();
    this.#connection.finished(this);
  }

  /** Tells the client not to send the rest (RFC 9113, 8.1). */
  #releaseClient(): void {
    if (!this.ended) this.#connection.writer.write(numberFrame(frameType.reset, this.stream, errorCode.none));
  }
}
