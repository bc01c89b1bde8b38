/**
 * Values of the tree that have not been decoded yet. Most puts are followed by another one to the same key before the
 * row is written to disk. So the value stays in the entries of the log, until these are removed from memory, and
 * becomes a string only when it is read.
 */

import { isAscii } from "node:buffer";
import { valueBytesLimit } from "../model/check-value.ts";
import type { KvOperation } from "../model/commands.ts";
import { absorb, absorbAscii, type Lanes } from "./hash.ts";
import type { Passage } from "./packed-bytes.ts";
import type { KvRecord } from "../model/records.ts";

/** Smaller runs share their memory with unrelated data, and a single value would keep all of it in memory. */
const leastRun = 4 * 1024;
/** A shorter string is no larger than the reference to its position. */
const leastValue = 64;

/**
 * Returns whether the value from `start` to the end of `passage` may stay there. It must certainly be within the size
 * limit, whatever its bytes are.
 */
export function mayStay({ run, end }: Passage, start: number): boolean {
  const size = end - start;
  return size >= leastValue && size * 3 <= valueBytesLimit && run.length > leastRun;
}

/** A put whose value has not been decoded. */
export class UnreadPut {
  readonly kind: "kv-put" | "kv-put-if-absent";
  readonly key: string;
  readonly #run: Buffer;
  readonly #start: number;
  readonly #end: number;

  constructor(
    kind: Extract<KvOperation["kind"], "kv-put" | "kv-put-if-absent">,
    key: string,
    { run, end }: Passage,
    start: number,
  ) {
    this.kind = kind;
    this.key = key;
    this.#run = run;
    this.#start = start;
    this.#end = end;
  }

  get value(): string {
    return this.#run.toString("utf8", this.#start, this.#end);
  }

  /** Returns the record that the put creates. */
  record(key: string, version: number, createdIndex: number, changedIndex: number): KvRecord {
    return recordOf(key, version, createdIndex, changedIndex, this.#run, this.#start, this.#end);
  }
}

/** A record that decodes its value each time it is read. */
export class UnreadRecord implements KvRecord {
  readonly key: string;
  readonly version: number;
  readonly createdIndex: number;
  readonly changedIndex: number;
  readonly #run: Buffer;
  readonly #start: number;
  readonly #end: number;

  constructor(
    key: string,
    version: number,
    createdIndex: number,
    changedIndex: number,
    run: Buffer,
    start: number,
    end: number,
  ) {
    this.key = key;
    this.version = version;
    this.createdIndex = createdIndex;
    this.changedIndex = changedIndex;
    this.#run = run;
    this.#start = start;
    this.#end = end;
  }

  get value(): string {
    return this.#run.toString("utf8", this.#start, this.#end);
  }

  /** The run that contains the value, from `start` to `end`. */
  get run(): Buffer {
    return this.#run;
  }

  get start(): number {
    return this.#start;
  }

  get end(): number {
    return this.#end;
  }

  /** The size of the value in UTF-8. Bytes that are no UTF-8 become longer when they are decoded. */
  get valueBytes(): number {
    return isAscii(this.#run.subarray(this.#start, this.#end))
      ? this.#end - this.#start
      : Buffer.byteLength(this.value);
  }

  /** Does the same as `absorb` with the value. */
  absorbValue(into: Lanes): void {
    if (!absorbAscii(into, this.#run, this.#start, this.#end)) absorb(into, this.value);
  }

  toJSON(): KvRecord {
    const { key, value, version, createdIndex, changedIndex } = this;
    return { key, value, version, createdIndex, changedIndex };
  }
}

/** Makes a record. `source` is its value, or the run that contains it from `start` to `end`. */
export function recordOf(
  key: string,
  version: number,
  createdIndex: number,
  changedIndex: number,
  source: Buffer | string,
  start: number,
  end: number,
): KvRecord {
  if (typeof source === "string") return { key, value: source, version, createdIndex, changedIndex };
  return new UnreadRecord(key, version, createdIndex, changedIndex, source, start, end);
}

/** Returns the value, or the run that contains it. */
export function sourceOf(record: KvRecord): Buffer | string {
  return record instanceof UnreadRecord ? record.run : record.value;
}

/** Returns the approximate number of bytes of the value. */
export function valueSize(record: KvRecord): number {
  return record instanceof UnreadRecord ? record.end - record.start : record.value.length;
}
