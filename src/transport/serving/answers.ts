/** Server streaming over a `MessageStream`: one request and many responses. Both sides limit how far they run ahead. */

import { status } from "@grpc/grpc-js";
import type { MessageStream, Outgoing, Refusal, StreamEvents } from "../http2/message-stream.ts";

/** Number of responses that may wait for the network. The next one is prepared while others are sent. */
const mostAhead = 4;

/** Server side: sends the responses. */
export class AnswerSender implements StreamEvents {
  /** The stream has ended; no more responses are needed. */
  over = false;
  readonly #stream: MessageStream;
  #serve: ((request: Buffer) => void) | undefined;
  #ahead = 0;
  #wake: (() => void) | undefined;

  /** `serve` is called with the request when it has arrived. */
  constructor(stream: MessageStream, serve: (request: Buffer) => void) {
    this.#stream = stream;
    this.#serve = serve;
  }

  message(bytes: Buffer): void {
    const serve = this.#serve;
    this.#serve = undefined;
    if (serve === undefined) this.refuse({ code: status.UNIMPLEMENTED, details: "the method takes one request" });
    else serve(bytes);
  }

  ended(): void {
    if (this.#serve !== undefined)
      this.refuse({ code: status.UNIMPLEMENTED, details: "the request holds no whole message" });
  }

  failed(): void {
    this.over = true;
    this.#wake?.();
  }

  /**
   * Sends a response; resolves when the caller should send the next. `onSent` is called when the response has been
   * flushed to the network; never if the connection breaks before.
   */
  async send(answer: Outgoing, onSent?: () => void): Promise<void> {
    this.#ahead += 1;
    this.#stream.write(answer, () => {
      this.#ahead -= 1;
      onSent?.();
      this.#wake?.();
    });
    while (this.#ahead >= mostAhead && !this.over) await new Promise<void>((resolve) => (this.#wake = resolve));
  }

  /** Ends the stream after all responses. */
  end(): void {
    if (!this.over) this.#stream.end();
    this.over = true;
  }

  /** Ends the stream with an error. */
  refuse(reason: Refusal): void {
    if (!this.over) this.#stream.abort(reason);
    this.failed();
  }
}

/** Client side: returns the responses in order. Pauses the stream while the caller does not ask for the next one. */
export class AnswerReader implements StreamEvents {
  readonly #stream: MessageStream;
  readonly #waiting: Buffer[] = [];
  #end: { readonly reason?: Refusal } | undefined;
  #wake: (() => void) | undefined;

  /** Sends the request. */
  constructor(stream: MessageStream, request: Buffer) {
    this.#stream = stream;
    stream.listen(this);
    stream.write(request);
    stream.end();
  }

  message(bytes: Buffer): void {
    this.#waiting.push(bytes);
    this.#stream.pause();
    this.#wake?.();
  }

  ended(): void {
    this.#end = {};
    this.#wake?.();
  }

  failed(reason: Refusal): void {
    this.#end = { reason };
    this.#wake?.();
  }

  /** Returns the next response, or undefined after the last. If the stream failed, rejects with `errorOf(reason)`. */
  async next(errorOf: (reason: Refusal) => Error): Promise<Buffer | undefined> {
    for (;;) {
      const answer = this.#waiting.shift();
      if (answer !== undefined) return answer;
      if (this.#end?.reason !== undefined) throw errorOf(this.#end.reason);
      if (this.#end !== undefined) return undefined;
      this.#stream.resume();
      if (this.#waiting.length === 0 && this.#end === undefined)
        await new Promise<void>((resolve) => (this.#wake = resolve));
    }
  }
}
