/** A binary format for numbers and texts. Numbers are varints: seven bits per byte, the lowest first. */

/** Large enough for nearly all commands. It can be shared because writing is synchronous. */
const scratch = Buffer.allocUnsafeSlow(64 * 1024);

/** Writes an integer from 0 to 2^53 - 1 at `at`. Returns the position after it. */
function putNumber(buffer: Buffer, at: number, value: number): number {
  let offset = at;
  let rest = value;
  while (rest > 0x7f) {
    buffer[offset++] = (rest % 0x80) | 0x80;
    rest = Math.floor(rest / 0x80);
  }
  buffer[offset++] = rest;
  return offset;
}

/**
 * Caches the DataView of the last buffer. Many commands are in the same run, and creating a view costs more than
 * reading a command.
 */
export class LastView {
  #bytes: Buffer = Buffer.alloc(0);
  #view: DataView = new DataView(new ArrayBuffer(0));

  of(bytes: Buffer): DataView {
    if (this.#bytes !== bytes) {
      this.#bytes = bytes;
      this.#view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
    }
    return this.#view;
  }
}

export class PackedWriter {
  readonly #buffer: Buffer;
  #at = 0;

  /** `capacity` is an upper limit of the bytes that will be written. */
  constructor(capacity: number) {
    this.#buffer = capacity <= scratch.length ? scratch : Buffer.allocUnsafe(capacity);
  }

  /** Writes an integer from 0 to 2^53 - 1. */
  number(value: number): void {
    this.#at = putNumber(this.#buffer, this.#at, value);
  }

  /** Writes text with its length before it. */
  text(value: string): void {
    this.number(Buffer.byteLength(value));
    this.lastText(value);
  }

  /** Writes text without its length. It must be the last value. */
  lastText(value: string): void {
    this.#at += this.#buffer.write(value, this.#at);
  }

  /** Returns a copy of the written bytes. */
  toBytes(): Uint8Array {
    const bytes = Buffer.allocUnsafe(this.#at);
    this.#buffer.copy(bytes, 0, 0, this.#at);
    return bytes;
  }
}

/** A range of bytes in a larger buffer, from `start` to `end`. It avoids creating a view for each range. */
export interface Passage {
  readonly run: Buffer;
  readonly start: number;
  readonly end: number;
}

/** A text with its UTF-8 encoding. */
export interface KnownText {
  readonly text: string;
  readonly bytes: Buffer;
}

/** Reads what `PackedWriter` wrote. It never throws, whatever the bytes are; check `isShort` afterwards. */
export class PackedReader {
  /** True after an attempt to read more than there is. */
  isShort = false;
  /** Position of the next byte to read. */
  at: number;
  readonly #buffer: Buffer;
  readonly #end: number;

  constructor({ run, start, end }: Passage) {
    this.#buffer = run;
    this.at = start;
    this.#end = end;
  }

  number(): number {
    let value = 0;
    let weight = 1;
    for (;;) {
      if (this.at >= this.#end) {
        this.isShort = true;
        return 0;
      }
      const byte = this.#buffer[this.at++] as number;
      value += (byte & 0x7f) * weight;
      if (byte < 0x80) return value;
      weight *= 0x80;
    }
  }

  text(): string {
    return this.#textOf(this.number());
  }

  #textOf(length: number): string {
    const from = this.at;
    this.at += length;
    if (this.at > this.#end) this.isShort = true;
    return this.isShort ? "" : this.#buffer.toString("utf8", from, this.at);
  }

  /** Reads a text like `text()`, but returns the string of `known` if it is equal, instead of creating a new one. */
  textLike(known: KnownText): string {
    const length = this.number();
    if (!this.#continuesWith(known.bytes, length)) return this.#textOf(length);
    this.at += length;
    return known.text;
  }

  lastText(): string {
    return this.#buffer.toString("utf8", this.at, this.#end);
  }

  /** Compares in a loop, because for so few bytes a call into native code takes longer. */
  #continuesWith(bytes: Uint8Array, length: number): boolean {
    const { at } = this;
    const buffer = this.#buffer;
    if (length !== bytes.length || at + length > this.#end) return false;
    for (let index = 0; index < length; index += 1) if (buffer[at + index] !== bytes[index]) return false;
    return true;
  }
}
