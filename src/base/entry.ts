/**
 * Log entries in encoded form. An entry is encoded once: the log in memory, the database and the network use the same
 * bytes. Consensus, disk and network all split and join sequences of entries, so this module imports none of them.
 *
 * Layout of an entry, little endian: payload length u32 · kind u8 · term f64 · leader's time f64 · payload.
 */

import { assert } from "./assert.ts";
import { allocateEntries } from "./entry-memory.ts";

/** `vm` is a command about a VM. Traces contain such commands in full; consensus treats them like any other command. */
export type EntryKind = "noop" | "command" | "configuration" | "vm";

export const entryKinds: readonly EntryKind[] = ["noop", "command", "configuration", "vm"];
const kindAt = 4;
const termAt = 5;
const timeAt = 13;
const headerBytes = 21;

/**
 * Reference to an encoded entry in a buffer that it shares with other entries (`run`). Views of the bytes are created
 * on demand: thousands of entries live for seconds, and a view takes more memory than the reference.
 */
export class Entry {
  readonly index: number;
  readonly term: number;
  readonly kind: EntryKind;
  /** Size of the encoded entry in bytes, header included. */
  readonly size: number;
  readonly #run: Buffer;
  readonly #offset: number;

  constructor(index: number, term: number, kind: EntryKind, run: Buffer, offset: number, size: number) {
    this.index = index;
    this.term = term;
    this.kind = kind;
    this.size = size;
    this.#run = run;
    this.#offset = offset;
  }

  /** Wall clock of the leader when it appended the entry, in milliseconds since the epoch. */
  get timeMs(): number {
    return this.#run.readDoubleLE(this.#offset + timeAt);
  }

  /** Buffer that contains the entry. The entry begins at `offset`; its payload is between `start` and `end`. */
  get run(): Buffer {
    return this.#run;
  }

  get offset(): number {
    return this.#offset;
  }

  get start(): number {
    return this.#offset + headerBytes;
  }

  get end(): number {
    return this.#offset + this.size;
  }

  /** The encoded entry, header included. A view, not a copy. */
  get bytes(): Uint8Array {
    return this.view(0, this.size);
  }

  /**
   * View of the bytes from `start` to `end`, relative to the beginning of the entry. It may reach into the entries that
   * follow.
   */
  view(start: number, end: number): Buffer {
    return this.#run.subarray(this.#offset + start, this.#offset + end);
  }

  /** True when this entry begins in memory where `other` ends. */
  liesBehind(other: Entry): boolean {
    return this.#run === other.#run && this.#offset === other.#offset + other.size;
  }

  /** True when both refer to the same bytes in memory. */
  isSame(other: Entry): boolean {
    return this.#run === other.#run && this.#offset === other.#offset;
  }
}

/** Returns the kind of the entry that begins at `offset`. The bytes must have been validated before. */
export function kindOf(run: Buffer, offset: number): EntryKind {
  return entryKinds[run[offset + kindAt] as number] as EntryKind;
}

/** Encodes an entry. `payload` is copied. */
export function makeEntry(index: number, term: number, timeMs: number, kind: EntryKind, payload: Uint8Array): Entry {
  return makeEntries(index, term, timeMs, [{ kind, payload }])[0] as Entry;
}

interface EntryPart {
  readonly kind: EntryKind;
  readonly payload: Uint8Array;
}

/**
 * Encodes consecutive entries with the same term and time; the first has index `firstIndex`. All payloads are copied
 * into one buffer, so a batch costs one allocation and needs no joining.
 */
export function makeEntries(
  firstIndex: number,
  term: number,
  timeMs: number,
  parts: readonly EntryPart[],
): readonly Entry[] {
  const length = parts.reduce((sum, { payload }) => sum + headerBytes + payload.length, 0);
  const { run, offset } = allocateEntries(length, headerBytes + (parts[0]?.payload.length ?? 0));
  const view = new DataView(run.buffer, run.byteOffset);
  const entries: Entry[] = [];
  let at = offset;
  for (const { kind, payload } of parts) {
    const size = headerBytes + payload.length;
    view.setUint32(at, payload.length, true);
    view.setUint8(at + kindAt, entryKinds.indexOf(kind));
    view.setFloat64(at + termAt, term, true);
    view.setFloat64(at + timeAt, timeMs, true);
    run.set(payload, at + headerBytes);
    entries.push(new Entry(firstIndex + entries.length, term, kind, run, at, size));
    at += size;
  }
  return entries;
}

/** Returns the payload of the entry, without header. A view, not a copy. */
export function payloadOf(entry: Entry): Buffer {
  return entry.view(headerBytes, entry.size);
}

/** Joins the bytes of consecutive entries. Entries that are consecutive in one buffer are not copied. */
export function packEntries(entries: readonly Entry[]): Uint8Array {
  const [first] = entries;
  if (first === undefined) return new Uint8Array(0);
  let length = 0;
  let last: Entry | undefined;
  let joined = true;
  for (const entry of entries) {
    joined &&= last === undefined || entry.liesBehind(last);
    length += entry.size;
    last = entry;
  }
  if (joined) return first.view(0, length);
  const packed = new Uint8Array(length);
  let at = 0;
  for (const entry of entries) {
    packed.set(entry.bytes, at);
    at += entry.size;
  }
  return packed;
}

/**
 * Splits joined bytes into entries; the first has index `firstIndex`. The bytes are copied into memory for entries.
 * Returns undefined if the bytes are not a valid sequence of entries: truncated, of an unknown kind, or with an invalid
 * term.
 */
export function unpackEntries(packed: Uint8Array, firstIndex: number): readonly Entry[] | undefined {
  const first =
    packed.length < headerBytes ? 0 : headerBytes + new DataView(packed.buffer, packed.byteOffset).getUint32(0, true);
  const { run, offset } = allocateEntries(packed.length, first);
  run.set(packed, offset);
  const end = offset + packed.length;
  const view = new DataView(run.buffer, run.byteOffset);
  const entries: Entry[] = [];
  let at = offset;
  while (at < end) {
    if (at + headerBytes > end) return undefined;
    const size = headerBytes + view.getUint32(at, true);
    const kind = entryKinds[view.getUint8(at + kindAt)];
    const term = view.getFloat64(at + termAt, true);
    if (at + size > end || kind === undefined || !Number.isSafeInteger(term) || term < 1) return undefined;
    entries.push(new Entry(firstIndex + entries.length, term, kind, run, at, size));
    at += size;
  }
  assert(at === end, "a run of entries ends where its last entry ends");
  return entries;
}
