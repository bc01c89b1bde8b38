/**
 * Writes JSON to a buffer that is reused. A daemon writes its trace lines before other nodes can see their effects, a
 * few at a time. Creating, joining and encoding strings for them would take twice as long.
 */

const quote = 0x22;
const colon = 0x3a;
const comma = 0x2c;
const backslash = 0x5c;
const firstPlain = 0x20;
const lastPlain = 0x7e;
const zero = 0x30;
const openBrace = 0x7b;
const closeBrace = 0x7d;
const openBracket = 0x5b;
const closeBracket = 0x5d;
/** Larger numbers are rare and are left to `JSON.stringify`. */
const mostByHand = 1e9;
const startBytes = 16 * 1024;
/** A buffer that has grown beyond this size, for example by a line about a thousand VMs, is replaced by a small one. */
const keptBytes = 256 * 1024;

export class JsonBytes {
  #bytes: Buffer;
  #length = 0;

  constructor(size = startBytes) {
    this.#bytes = Buffer.allocUnsafeSlow(size);
  }

  get length(): number {
    return this.#length;
  }

  /** The buffer. Its first `length` bytes are valid until the next write. */
  get bytes(): Buffer {
    return this.#bytes;
  }

  clear(): void {
    this.#length = 0;
    if (this.#bytes.length > keptBytes) this.#bytes = Buffer.allocUnsafeSlow(startBytes);
  }

  /** Writes bytes unchanged. */
  raw(bytes: Uint8Array): void {
    this.#reserve(bytes.length);
    this.#bytes.set(bytes, this.#length);
    this.#length += bytes.length;
  }

  /** Writes plain data like `JSON.stringify`. */
  value(value: unknown): void {
    if (typeof value === "number") this.#number(value);
    else if (typeof value === "string") this.#string(value);
    else if (Array.isArray(value)) this.#array(value);
    else if (typeof value === "object" && value !== null) {
      this.#byte(openBrace);
      this.fields(value);
    } else this.#letters(value === true ? "true" : value === false ? "false" : "null");
  }

  /** Writes the fields of an object and the closing brace. */
  fields(value: object): void {
    let isFirst = true;
    for (const key in value) {
      const field = (value as Record<string, unknown>)[key];
      if (field === undefined) continue;
      if (!isFirst) this.#byte(comma);
      isFirst = false;
      this.#string(key);
      this.#byte(colon);
      this.value(field);
    }
    this.#byte(closeBrace);
  }

  #array(values: readonly unknown[]): void {
    this.#byte(openBracket);
    for (let at = 0; at < values.length; at += 1) {
      if (at > 0) this.#byte(comma);
      this.value(values[at]);
    }
    this.#byte(closeBracket);
  }

  #byte(byte: number): void {
    if (this.#length === this.#bytes.length) this.#reserve(1);
    this.#bytes[this.#length++] = byte;
  }

  #number(value: number): void {
    if (!(value >= 0 && value < mostByHand) || (value | 0) !== value) return this.#letters(JSON.stringify(value));
    this.#reserve(10);
    let end = this.#length + 1;
    for (let limit = 10; value >= limit; limit *= 10) end += 1;
    const bytes = this.#bytes;
    let rest = value;
    for (let at = end - 1; at >= this.#length; at -= 1) {
      const next = (rest / 10) | 0;
      bytes[at] = zero + rest - next * 10;
      rest = next;
    }
    this.#length = end;
  }

  /** Writes ASCII text that needs no escapes. */
  #letters(text: string): void {
    for (let at = 0; at < text.length; at += 1) this.#byte(text.charCodeAt(at));
  }

  #string(text: string): void {
    const { length } = text;
    this.#reserve(length + 2);
    const bytes = this.#bytes;
    let to = this.#length;
    bytes[to++] = quote;
    for (let at = 0; at < length; at += 1) {
      const code = text.charCodeAt(at);
      if (code < firstPlain || code > lastPlain || code === quote || code === backslash) return this.#escape(text);
      bytes[to++] = code;
    }
    bytes[to++] = quote;
    this.#length = to;
  }

  #escape(text: string): void {
    const escaped = JSON.stringify(text);
    this.#reserve(escaped.length * 3);
    this.#length += this.#bytes.write(escaped, this.#length, "utf8");
  }

  #reserve(more: number): void {
    if (this.#length + more <= this.#bytes.length) return;
    const grown = Buffer.allocUnsafeSlow(Math.max(this.#bytes.length * 2, this.#length + more));
    this.#bytes.copy(grown, 0, 0, this.#length);
    this.#bytes = grown;
  }
}
