/**
 * Format of a log record. A record contains one write: the changes of all groups that became durable together, with one
 * checksum.
 *
 * Layout, little endian: magic number u32 · length of the text u32 · length of the entries u32 · checksum u32 ·
 * checksum of the previous record u32 · sequence f64 · the parts as JSON · the packed entries of the parts · zeros up
 * to the end of the sector. Each record begins in a new sector, so that writing it does not touch durable data.
 */

import { crc32 } from "node:zlib";

import { assert } from "../../base/assert.ts";
import type { GroupId } from "../../core/raft/message.ts";
import type { HardState, StoredIdentity } from "../storage.ts";

export const sectorBytes = 512;
const magic = 0x676c7862;
export const headBytes = 28;
/** The checksum covers all bytes from here on. */
const coveredFrom = 16;

/** Position of an entry in the log. */
export interface LogPosition {
  readonly index: number;
  readonly term: number;
}

/** Packed consecutive entries. `term` is that of the last one. */
export interface Run {
  readonly first: number;
  readonly last: number;
  readonly term: number;
  readonly packed: Uint8Array;
}

/** Changes of the log of one group, in this order. */
export interface LogPart {
  readonly group: GroupId;
  /** The log already ended here before this record, according to older segments, which may have been deleted. */
  readonly at?: LogPosition;
  /** The log begins again after this entry. */
  readonly base?: LogPosition;
  /**
   * With `base`: a transaction of the database follows, which stores the rows of a snapshot. If it is missing, the
   * whole record is invalid.
   */
  readonly installs?: true;
  /** Remove the entries from this index on. */
  readonly truncateFrom?: number;
  /**
   * With `truncateFrom`: the entry before it. If older segments were deleted, this may be all that is known about the
   * log.
   */
  readonly left?: LogPosition;
  readonly run?: Run;
  readonly hardState?: HardState;
  /** Runs that end at this index or before are trimmed. */
  readonly trimTo?: number;
}

export interface LogRecord {
  /**
   * Set in the first record of a segment: its number. That record also repeats the data that must outlive older
   * segments.
   */
  readonly segment?: number;
  readonly identity?: StoredIdentity;
  readonly parts: readonly LogPart[];
}

/** A record from disk, with its position and that of the next record. */
export interface FoundRecord {
  readonly record: LogRecord;
  readonly at: number;
  readonly sequence: number;
  readonly sum: number;
  readonly previous: number;
  readonly end: number;
  /** The record as stored in the file. */
  readonly stored: Buffer;
}

export const sectorEnd = (bytes: number): number => Math.ceil(bytes / sectorBytes) * sectorBytes;

/** Replaces the entries of a run by their length, for the JSON text. */
function lengthOf({ first, last, term, packed }: Run): { readonly [Field in keyof Run]: number } {
  return { first, last, term, packed: packed.length };
}

/**
 * Returns the record as buffers to write, without the zeros at its end. `previous` is the checksum of the previous
 * record.
 */
export function encodeRecord(
  record: LogRecord,
  sequence: number,
  previous: number,
): { readonly buffers: readonly Uint8Array[]; readonly bytes: number; readonly sum: number } {
  const runs = record.parts.flatMap(({ run }) => (run === undefined ? [] : [run.packed]));
  const runBytes = runs.reduce((sum, run) => sum + run.length, 0);
  const text = JSON.stringify({
    ...record,
    parts: record.parts.map((part) => (part.run === undefined ? part : { ...part, run: lengthOf(part.run) })),
  });
  const textBytes = Buffer.byteLength(text);
  const head = Buffer.allocUnsafe(headBytes + textBytes);
  head.writeUInt32LE(magic, 0);
  head.writeUInt32LE(textBytes, 4);
  head.writeUInt32LE(runBytes, 8);
  head.writeUInt32LE(previous, coveredFrom);
  head.writeDoubleLE(sequence, coveredFrom + 4);
  head.write(text, headBytes);
  const sum = runs.reduce((before, run) => crc32(run, before), crc32(head.subarray(coveredFrom)));
  head.writeUInt32LE(sum, 12);
  return { buffers: [head, ...runs], bytes: head.length + runBytes, sum };
}

/** Returns the number of the record that begins at `at`, without verifying its checksum; 0 if there is none. */
export function sequenceAt(bytes: Buffer, at: number): number {
  return at + headBytes <= bytes.length && bytes.readUInt32LE(at) === magic
    ? bytes.readDoubleLE(at + coveredFrom + 4)
    : 0;
}

/** Returns the length of the record with this head, without the zeros at its end; undefined if the head is invalid. */
export function recordLength(head: Buffer): number | undefined {
  return head.length < headBytes || head.readUInt32LE(0) !== magic
    ? undefined
    : headBytes + head.readUInt32LE(4) + head.readUInt32LE(8);
}

/** Returns the record that begins at `at`; undefined if there is none or it is not intact. */
export function decodeRecord(bytes: Buffer, at: number): FoundRecord | undefined {
  if (at + headBytes > bytes.length || bytes.readUInt32LE(at) !== magic) return undefined;
  const runsAt = at + headBytes + bytes.readUInt32LE(at + 4);
  const end = runsAt + bytes.readUInt32LE(at + 8);
  const sum = bytes.readUInt32LE(at + 12);
  if (end > bytes.length || crc32(bytes.subarray(at + coveredFrom, end)) !== sum) return undefined;
  const record = JSON.parse(bytes.toString("utf8", at + headBytes, runsAt)) as LogRecord;
  let runAt = runsAt;
  const parts = record.parts.map((part) => {
    if (part.run === undefined) return part;
    // The JSON text contains the length of the run in place of its bytes.
    const packed = bytes.subarray(runAt, (runAt += part.run.packed as unknown as number));
    return { ...part, run: { ...part.run, packed } };
  });
  assert(runAt === end, "the entries of a record fill it");
  const sequence = bytes.readDoubleLE(at + coveredFrom + 4);
  const previous = bytes.readUInt32LE(at + coveredFrom);
  return {
    record: { ...record, parts },
    at,
    sequence,
    sum,
    previous,
    end: sectorEnd(end),
    stored: bytes.subarray(at, sectorEnd(end)),
  };
}
