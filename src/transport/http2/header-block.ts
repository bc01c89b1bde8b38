/** Reads and writes header blocks of HTTP/2 (HPACK, RFC 7541). Written blocks do not use the dynamic table. */

import { Http2Error, errorCode } from "./frames.ts";
import { decodeHuffman } from "./huffman.ts";

export interface Field {
  readonly name: string;
  readonly value: string;
}

export interface HeaderSection {
  /** The fields that fit in `largestHeaderList`; further ones are omitted. */
  readonly fields: readonly Field[];
  /** Size of all fields, including omitted ones (RFC 9113, 6.5.2). */
  readonly bytes: number;
}

/** Overhead of each field in the size of a table or list (RFC 7541, 4.1). */
const fieldBytes = 32;
/** Size of the dynamic table when no setting changes it. */
const tableBytes = 4096;
/**
 * Upper limit for the fields of one request, in bytes. Within this limit the fields fit in one frame when they are
 * relayed.
 */
export const largestHeaderList = 16_384;
const largestNumber = 2 ** 24;

/** The static table (RFC 7541, appendix A). An entry without `=` has no value. */
const staticTable: readonly Field[] =
  `:authority :method=GET :method=POST :path=/ :path=/index.html :scheme=http :scheme=https :status=200 :status=204
:status=206 :status=304 :status=400 :status=404 :status=500 accept-charset accept-encoding=gzip,_deflate accept-language accept-ranges
accept access-control-allow-origin age allow authorization cache-control content-disposition content-encoding content-language
content-length content-location content-range content-type cookie date etag expect expires from host if-match if-modified-since
if-none-match if-range if-unmodified-since last-modified link location max-forwards proxy-authenticate proxy-authorization range
referer refresh retry-after server set-cookie strict-transport-security transfer-encoding user-agent vary via www-authenticate`
    .split(/\s+/)
    .map((text) => {
      const [name = "", value = ""] = text.split("=");
      return { name, value: value.replace("_", " ") };
    });

const sizeOf = ({ name, value }: Field): number => name.length + value.length + fieldBytes;

/**
 * Reads the header blocks of one connection. They must be read in order, since a block may refer to fields of earlier
 * ones.
 */
export class HeaderReader {
  /** The dynamic table; the newest field is last. */
  readonly #table: Field[] = [];
  #tableSize = 0;
  #limit = tableBytes;
  #bytes: Buffer = Buffer.alloc(0);
  #at = 0;

  /**
   * Decodes a header block. After an `Http2Error` the connection must end, because the dynamic tables of the two sides
   * differ.
   */
  read(bytes: Buffer): HeaderSection {
    this.#bytes = bytes;
    this.#at = 0;
    const fields: Field[] = [];
    let size = 0;
    while (this.#at < this.#bytes.length) {
      const field = this.#field();
      if (field === undefined) {
        // RFC 7541, 4.2.
        if (size > 0) throw new Http2Error(errorCode.compression, "the size of the header table changes after a field");
        continue;
      }
      size += sizeOf(field);
      if (size <= largestHeaderList) fields.push(field);
    }
    return { fields, bytes: size };
  }

  /** Returns the next field, or undefined for a change of the table's size. */
  #field(): Field | undefined {
    const first = this.#bytes[this.#at] as number;
    if (first >= 0x80) return this.#known(this.#number(0x7f));
    if (first >= 0x40) {
      const field = this.#literal(0x3f);
      this.#remember(field);
      return field;
    }
    if (first < 0x20) return this.#literal(0x0f);
    const limit = this.#number(0x1f);
    if (limit > tableBytes) throw new Http2Error(errorCode.compression, "a header table is larger than allowed");
    this.#limit = limit;
    this.#forget(0);
    return undefined;
  }

  #literal(mask: number): Field {
    const index = this.#number(mask);
    const name = index === 0 ? this.#text() : this.#known(index).name;
    return { name, value: this.#text() };
  }

  #known(index: number): Field {
    const field =
      index <= staticTable.length
        ? staticTable[index - 1]
        : this.#table[this.#table.length - (index - staticTable.length)];
    if (field === undefined)
      throw new Http2Error(errorCode.compression, "a header refers to a field that is not there");
    return field;
  }

  /** Adds a field to the table. A field larger than the table empties it (RFC 7541, 4.4). */
  #remember(field: Field): void {
    const size = sizeOf(field);
    this.#forget(size);
    if (size > this.#limit) return;
    this.#table.push(field);
    this.#tableSize += size;
  }

  /** Evicts the oldest fields until `bytes` more fit in the table. */
  #forget(bytes: number): void {
    while (this.#tableSize + bytes > this.#limit) {
      const oldest = this.#table.shift();
      if (oldest === undefined) return;
      this.#tableSize -= sizeOf(oldest);
    }
  }

  /**
   * Reads an integer (RFC 7541, 5.1): a value that does not fit in the bits of `mask` continues with seven bits in each
   * byte.
   */
  #number(mask: number): number {
    let value = this.#byte() & mask;
    if (value < mask) return value;
    for (let scale = 1; scale < largestNumber; scale *= 128) {
      const byte = this.#byte();
      value += (byte & 0x7f) * scale;
      if (byte < 0x80) return value;
    }
    throw new Http2Error(errorCode.compression, "a number in a header is too large");
  }

  #text(): string {
    const huffman = (this.#bytes[this.#at] ?? 0) >= 0x80;
    const length = this.#number(0x7f);
    const from = this.#at;
    this.#at += length;
    if (this.#at > this.#bytes.length) throw cutShort();
    return huffman ? decodeHuffman(this.#bytes, from, this.#at) : this.#bytes.toString("latin1", from, this.#at);
  }

  #byte(): number {
    if (this.#at >= this.#bytes.length) throw cutShort();
    return this.#bytes[this.#at++] as number;
  }
}

const cutShort = (): Http2Error => new Http2Error(errorCode.compression, "a header block is cut short");

function textOf(text: string): Buffer {
  const bytes = Buffer.from(text, "latin1");
  const { length } = bytes;
  if (length < 127) return Buffer.concat([Buffer.from([length]), bytes]);
  const head = [127];
  let rest = length - 127;
  for (; rest >= 128; rest = Math.floor(rest / 128)) head.push((rest % 128) | 128);
  return Buffer.concat([Buffer.from([...head, rest]), bytes]);
}

/**
 * Encodes a header block that does not change the reader's dynamic table, so that grpc-js can send its own blocks on
 * the same connection.
 */
export function headerBlock(fields: Iterable<Field>): Buffer {
  const parts: Buffer[] = [];
  for (const { name, value } of fields) parts.push(Buffer.from([0]), textOf(name), textOf(value));
  return Buffer.concat(parts);
}
