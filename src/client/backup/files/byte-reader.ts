/** Reads a stream of bytes by lengths and by markers. It takes from the stream only when it is asked for more. */

export class ByteReader {
  readonly #chunks: AsyncIterator<Buffer>;
  #rest: Buffer = Buffer.alloc(0);

  constructor(chunks: AsyncIterable<Buffer>) {
    this.#chunks = chunks[Symbol.asyncIterator]();
  }

  /** Returns null if the stream ends before. */
  async read(length: number): Promise<Buffer | null> {
    while (this.#rest.length < length) if (!(await this.#fill())) return null;
    return this.#take(length);
  }

  /** Passes on all bytes before `marker`, and skips it. Returns false if the stream ends without it. */
  async readUntil(marker: Buffer, take: (data: Buffer) => Promise<void> | void): Promise<boolean> {
    for (;;) {
      const at = this.#rest.indexOf(marker);
      // The last bytes may be the beginning of the marker.
      const length = at === -1 ? this.#rest.length - marker.length + 1 : at;
      if (length > 0) await take(this.#take(length));
      if (at !== -1) return this.#take(marker.length).length > 0;
      if (!(await this.#fill())) return false;
    }
  }

  #take(length: number): Buffer {
    const taken = this.#rest.subarray(0, length);
    this.#rest = this.#rest.subarray(length);
    return taken;
  }

  async #fill(): Promise<boolean> {
    const next = await this.#chunks.next();
    if (next.done !== true) this.#rest = Buffer.concat([this.#rest, next.value]);
    return next.done !== true;
  }
}
