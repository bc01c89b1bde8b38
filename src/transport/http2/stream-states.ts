/** The states of the streams of one connection, as its server sees them (RFC 9113, 5.1). */

export type StreamState =
  | "idle"
  | "open"
  /** The client has ended its request, and the server has not ended its response. */
  | "half-closed"
  /** The server has reset the stream. Frames that the client has sent meanwhile must be discarded. */
  | "reset"
  | "closed";

/** At least this many streams are added between two searches for those that the server has reset. */
const sweepInterval = 128;

export class StreamStates {
  /** The highest stream that the client has opened. */
  last = 0;
  readonly #isServed: (stream: number) => boolean;
  /** The streams on which the client may still send, with the bytes that their `content-length` still announces. */
  readonly #sending = new Map<number, number | undefined>();
  /** A client need not answer a reset, so such streams are forgotten. Any stream up to this one may be among them. */
  #forgotten = 0;
  #sweepAt = sweepInterval;

  /** `isServed` returns true while the server has a call on the stream. */
  constructor(isServed: (stream: number) => boolean) {
    this.#isServed = isServed;
  }

  of(stream: number): StreamState {
    if (stream > this.last || stream % 2 === 0) return "idle";
    if (this.#isServed(stream)) return this.#sending.has(stream) ? "open" : "half-closed";
    return this.#sending.has(stream) || stream <= this.#forgotten ? "reset" : "closed";
  }

  /** The client opens a stream. `isComplete`: the request ends with its headers. */
  open(stream: number, isComplete: boolean, contentLength: number | undefined): void {
    this.last = stream;
    if (!isComplete) this.#add(stream, contentLength);
  }

  /** Counts `bytes` of content. Returns false if the request contradicts its `content-length` (8.1.1). */
  receive(stream: number, bytes: number, isLast: boolean): boolean {
    const announced = this.#sending.get(stream);
    if (isLast) this.#sending.delete(stream);
    if (announced === undefined) return true;
    if (isLast) return bytes === announced;
    this.#sending.set(stream, announced - bytes);
    return bytes <= announced;
  }

  resetByClient(stream: number): void {
    this.#sending.delete(stream);
  }

  /** The server resets a stream because of an error, perhaps after the end of its request. */
  resetByServer(stream: number): void {
    this.#add(stream, undefined);
  }

  #add(stream: number, contentLength: number | undefined): void {
    if (this.#sending.size >= this.#sweepAt) this.#sweep();
    this.#sending.set(stream, contentLength);
  }

  #sweep(): void {
    for (const stream of this.#sending.keys()) {
      if (this.#isServed(stream)) continue;
      this.#sending.delete(stream);
      this.#forgotten = Math.max(this.#forgotten, stream);
    }
    this.#sweepAt = 2 * this.#sending.size + sweepInterval;
  }
}
