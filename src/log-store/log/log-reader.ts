/**
 * Finds the records of the log after a restart, and distinguishes an interrupted last write from damage.
 *
 * A crash may leave a torn record, which was never acknowledged and can be ignored. A damaged record looks the same,
 * but ignoring it would lose acknowledged entries. Each record has a sequence number and the checksum of its
 * predecessor. The reader follows this chain through the segments, and stops in each at the first record that does not
 * continue it.
 *
 * A record is written only when its predecessor is durable. So if an intact record with a higher number follows the
 * break, the log is damaged. The chain cannot show the loss of the very last records: `log.ts` checks the end against
 * the high-water mark.
 */

import { readSync } from "node:fs";
import { readdir, readFile } from "node:fs/promises";
import { join } from "node:path";

import { present } from "../../base/assert.ts";
import { withFileSync } from "../../base/os/open-file.ts";
import { damaged } from "../disk/disk-error.ts";
import type { ReadRecord } from "./group-log.ts";
import { decodeRecord, headBytes, recordLength, sectorBytes, sequenceAt, type FoundRecord } from "./log-record.ts";

export interface PlacedRecord extends FoundRecord {
  readonly segment: number;
}

export const segmentName = (segment: number): string => `${String(segment).padStart(10, "0")}.log`;

/**
 * Returns all valid records in order, and the numbers of all segments in the directory `log`. `directory` is the data
 * directory, for errors. Throws `DATABASE_DAMAGED` if a record is missing and a later one exists.
 */
export async function findRecords(
  directory: string,
  log: string,
): Promise<{ readonly records: PlacedRecord[]; readonly segments: readonly number[] }> {
  const segments = (await readdir(log))
    .filter((name) => /^\d{10}\.log$/.test(name))
    .map((name) => parseInt(name, 10))
    .sort((a, b) => a - b);
  // Segments before a gap were being deleted.
  const gap = segments.findLastIndex((number, at) => at > 0 && segments[at - 1] !== number - 1);
  const records: PlacedRecord[] = [];
  for (const segment of segments.slice(Math.max(0, gap))) {
    const lost = addSegment(records, segment, await readFile(join(log, segmentName(segment))));
    if (lost !== undefined) throw damaged(directory, `segment ${segment} of the log`, lost);
  }
  return { records, segments };
}

/**
 * Reads the record at position `at` of the file `path`; undefined if it is not intact. Reads synchronously, because
 * this is rare and the records are small.
 */
export function readRecord(path: string, at: number): ReadRecord | undefined {
  return withFileSync(path, "r", (file) => {
    const read = (bytes: number): Buffer => {
      const buffer = Buffer.allocUnsafe(bytes);
      return buffer.subarray(0, readSync(file, buffer, 0, bytes, at));
    };
    const found = decodeRecord(read(recordLength(read(headBytes)) ?? 0), 0);
    return found === undefined ? undefined : { record: found.record, end: at + found.end };
  });
}

/** Adds the records of a segment. Returns a description of the damage, or undefined. */
function addSegment(records: PlacedRecord[], segment: number, bytes: Buffer): string | undefined {
  const found = recordsIn(bytes);
  const [first] = found;
  if (first?.record.segment !== segment) {
    // The segment was created but never written. Its file may be reused, and still contain an older segment.
    return hasLaterRecord(bytes, 0, records.at(-1)?.sequence ?? 0) ? "its beginning is gone" : undefined;
  }
  // Drop earlier records whose numbers this segment uses again. They were never acknowledged, and the start that began
  // this segment ignored them.
  while ((records.at(-1)?.sequence ?? 0) >= first.sequence) records.pop();
  const before = records.at(-1);
  if (before !== undefined && (before.sequence + 1 !== first.sequence || before.sum !== first.previous)) {
    return `it begins with record ${first.sequence}, and the last one before it is ${before.sequence}`;
  }
  for (const record of found) records.push({ ...record, segment });
  const { end, sequence } = present(found.at(-1), "a segment that begins has a record");
  return hasLaterRecord(bytes, end, sequence) ? `record ${sequence + 1} is gone, and later ones are there` : undefined;
}

/** Returns the records of a file, up to the first one that does not continue the chain. */
function recordsIn(bytes: Buffer): readonly FoundRecord[] {
  const found: FoundRecord[] = [];
  for (let next = decodeRecord(bytes, 0); next !== undefined; next = decodeRecord(bytes, next.end)) {
    const last = found.at(-1);
    if (last !== undefined && (next.sequence !== last.sequence + 1 || next.previous !== last.sum)) break;
    found.push(next);
  }
  return found;
}

/**
 * True when a record with a higher number than `sequence` exists after position `at`. Each record is written only when
 * the one before it is durable, so an invalid record before it is damage and not an interrupted write.
 */
function hasLaterRecord(bytes: Buffer, at: number, sequence: number): boolean {
  for (let next = at; next < bytes.length; next += sectorBytes) {
    if (sequenceAt(bytes, next) > sequence && decodeRecord(bytes, next) !== undefined) return true;
  }
  return false;
}
