/** Format and storage of the rows of the tree. */

import { absorb, absorbAscii, absorbNumber, beginHash, beyondAscii, endHash, type Lanes } from "./hash.ts";
import type { KvRecord } from "../model/records.ts";
import { Row, type RowCodec } from "./table.ts";
import { recordOf, sourceOf, UnreadRecord, valueSize } from "./unread-value.ts";

/**
 * Format of a row of the tree. It does not use `JSON.stringify`, because puts are the hot path: the text does not
 * repeat the key, and the hash is calculated from the fields, since the text is a rope that would have to be flattened
 * first.
 */
export const kvCodec: Required<RowCodec<KvRecord>> = {
  encode: ({ value, version, createdIndex, changedIndex }) =>
    `[${version},${createdIndex},${changedIndex},${quote(value)}]`,
  decode: (key, text) => {
    const plain = plainRecord(key, text);
    if (plain !== undefined) return plain;
    const [version, createdIndex, changedIndex, value] = JSON.parse(text) as [number, number, number, string];
    return { key, value, version, createdIndex, changedIndex };
  },
  hash: (into, seed, key, record) => {
    beginHash(into, seed, key);
    absorbNumber(into, record.version);
    absorbNumber(into, record.createdIndex);
    absorbNumber(into, record.changedIndex);
    if (record instanceof UnreadRecord) record.absorbValue(into);
    else absorb(into, record.value);
    endHash(into);
  },
  hashPacked(into, seed, bytes, { keyAt, keyEnd, valueEnd }) {
    into.low = seed.low;
    into.high = seed.high;
    if (!absorbAscii(into, bytes, keyAt, keyEnd)) return false;
    const quoted = absorbFields(into, bytes, keyEnd + 2);
    if (quoted === 0 || bytes[keyEnd + 1] !== 0x5b || bytes[valueEnd - 1] !== 0x5d || bytes[valueEnd - 2] !== 0x22)
      return false;
    if (valueEnd - 2 <= quoted || !absorbAscii(into, bytes, quoted + 1, valueEnd - 2, notPlain)) return false;
    endHash(into);
    return true;
  },
  bytesOf: (record) =>
    bytesPerKey +
    record.key.length +
    (record instanceof UnreadRecord ? record.valueBytes : Buffer.byteLength(record.value)),
  bytesOfPacked(bytes, { keyAt, keyEnd, valueEnd }) {
    let quoted = keyEnd;
    while (bytes[quoted] !== 0x22) quoted += 1;
    return bytesPerKey + (keyEnd - keyAt) + (valueEnd - 3 - quoted);
  },
};

/** The memory for a row apart from its key and value. Decisions depend on this number, so it cannot change. */
const bytesPerKey = 512;

/** Returns at least `bytesOf`, without reading the value. */
export function mostBytesOf(record: KvRecord): number {
  return bytesPerKey + record.key.length + 3 * valueSize(record);
}

/**
 * Is 0 for bytes that JSON stores unchanged between quotes. Text of only these bytes needs no decoding and has no other
 * encoding.
 */
const notPlain = beyondAscii.map((is, byte) => (is === 1 || byte === 0x5c || byte === 0x22 || byte < 0x20 ? 1 : 0));

/**
 * Absorbs the three numbers that begin at `at`. Returns the position of the quoted value that follows, or 0 if the
 * format differs.
 */
function absorbFields(into: Lanes, bytes: Uint8Array, at: number): number {
  let offset = at;
  for (let field = 0; field < 3; field += 1) {
    let number = 0;
    for (let digit = (bytes[offset] as number) - 48; digit >= 0 && digit <= 9; digit = (bytes[offset] as number) - 48) {
      number = number * 10 + digit;
      offset += 1;
    }
    if (number < 1 || bytes[offset] !== 0x2c) return 0;
    absorbNumber(into, number);
    offset += 1;
  }
  return bytes[offset] === 0x22 ? offset : 0;
}

/** A row that stores the fields of its record instead of the record, so that a put leaves no object behind. */
export class LeafRow extends Row<KvRecord> {
  #version = 0;
  #createdIndex = 0;
  #changedIndex = 0;
  /**
   * The value, or the log run that contains it from `#start` to `#end`. Where the value is stored is not part of the
   * replicated state.
   */
  #source: Buffer | string | undefined;
  #start = 0;
  #end = 0;

  override get record(): KvRecord | undefined {
    if (this.#source === undefined) return undefined;
    return recordOf(
      this.key,
      this.#version,
      this.#createdIndex,
      this.#changedIndex,
      this.#source,
      this.#start,
      this.#end,
    );
  }

  override set record(record: KvRecord | undefined) {
    this.willChange();
    this.#source = record === undefined ? undefined : sourceOf(record);
    if (record === undefined) return;
    this.#version = record.version;
    this.#createdIndex = record.createdIndex;
    this.#changedIndex = record.changedIndex;
    if (!(record instanceof UnreadRecord)) return;
    this.#start = record.start;
    this.#end = record.end;
  }

  override get isGone(): boolean {
    return this.#source === undefined;
  }

  override isOlderThan(index: number): boolean {
    return this.#changedIndex <= index;
  }

  /** True if the value is stored only among the entries of the log. */
  get liesInLog(): boolean {
    return this.#source instanceof Buffer;
  }

  /**
   * Copies the value to a string if it is in the log up to `index`. Call this before that part of the log is removed
   * from memory.
   */
  leaveLog(index: number): void {
    if (this.#changedIndex <= index && this.#source instanceof Buffer)
      this.#source = this.#source.toString("utf8", this.#start, this.#end);
  }

  /** Reading the value for the disk also copies it out of the log. */
  override get value(): string | null {
    this.leaveLog(Infinity);
    return super.value;
  }
}

/**
 * Decodes a row whose value contains no escapes, as nearly all do. Returns undefined for other texts. This is faster
 * than `JSON.parse`, and a restart may read a million rows.
 */
function plainRecord(key: string, text: string): KvRecord | undefined {
  const quoted = text.indexOf('"');
  if (text.indexOf('"', quoted + 1) !== text.length - 2 || text.includes("\\") || !text.endsWith("]")) return undefined;
  const fields = [0, 0, 0];
  let field = 0;
  for (let at = 1; at < quoted - 1; at += 1) {
    const digit = text.charCodeAt(at) - 48;
    if (digit >= 0 && digit <= 9) fields[field] = (fields[field] as number) * 10 + digit;
    else if (text[at] !== "," || ++field > 2) return undefined;
  }
  const [version = 0, createdIndex = 0, changedIndex = 0] = fields;
  if (
    field !== 2 ||
    !text.startsWith("[") ||
    text[quoted - 1] !== "," ||
    Math.min(version, createdIndex, changedIndex) < 1
  )
    return undefined;
  return { key, value: text.slice(quoted + 1, -2), version, createdIndex, changedIndex };
}

/** Matches characters that JSON.stringify may escape: quotes, backslashes, control characters and surrogates. */
const needsEscape = /[^ !#-[\]-\ud7ff\ue000-\uffff]/;

/** Returns the same as JSON.stringify. For text without escapes it takes half the time. */
export function quote(text: string): string {
  return needsEscape.test(text) ? JSON.stringify(text) : `"${text}"`;
}
