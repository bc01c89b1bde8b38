/**
 * The file of a segment. It is a gzip file, so `zcat` reads it:
 *
 *     {"format":1,"after":120,"upTo":988}
 *     [index, place, timeMs, kind, what, subject, node, text, by, request, credential, source, vmUuid]
 *     …
 *
 * The extra field of the gzip header (RFC 1952, 2.3.1.1) has the filter of its search keys. The checksum of gzip does
 * not cover that field, so the filter begins with a checksum of its own.
 */

import { createHash } from "node:crypto";
import { promisify } from "node:util";
import { gunzip, gzip } from "node:zlib";
import type { ShownEvent } from "../machine/state/events.ts";
import { buildFilter } from "./key-filter.ts";
import { keysOf } from "./search-keys.ts";
import type { IndexRange, SegmentContent } from "./segment.ts";

const format = 1;
const gzipHeaderBytes = 10;
const flagsAt = 3;
const hasExtraField = 4;
const filterId = "Bx";
const checksumBytes = 4;
/** The header of gzip, the length of the extra field, and the id and the length of its only part. */
const checksumAt = gzipHeaderBytes + 6;
const filterAt = checksumAt + checksumBytes;
/** A segment has at most about 2,000 events with four keys each. */
export const longestHeadBytes = 20 * 1024;
/** Guards against a damaged file that expands without end. */
const longestTextBytes = 64 * 1024 * 1024;
const newline = 10;

/** The bytes are not the file of a segment. */
export class DamagedSegment extends Error {}

export async function encodeSegment({ after, upTo, events }: SegmentContent): Promise<Buffer> {
  const lines = [JSON.stringify({ format, after, upTo }), ...events.map(lineOf), ""];
  const packed = await promisify(gzip)(lines.join("\n"));
  const filter = buildFilter(new Set(events.flatMap(keysOf)));
  const head = Buffer.alloc(checksumAt);
  packed.copy(head, 0, 0, gzipHeaderBytes);
  head[flagsAt] = hasExtraField;
  head.writeUInt16LE(4 + checksumBytes + filter.length, gzipHeaderBytes);
  head.write(filterId, gzipHeaderBytes + 2, "latin1");
  head.writeUInt16LE(checksumBytes + filter.length, gzipHeaderBytes + 4);
  return Buffer.concat([head, checksumOf(filter), filter, packed.subarray(gzipHeaderBytes)]);
}

/** Returns a copy of the filter in the first bytes of a file; null if it is damaged. */
export function filterIn(head: Buffer): Buffer | null {
  if (head.length <= filterAt) return null;
  const filter = head.subarray(filterAt, checksumAt + head.readUInt16LE(gzipHeaderBytes + 4));
  if (filter.length === 0 || !checksumOf(filter).equals(head.subarray(checksumAt, filterAt))) return null;
  const copy = Buffer.alloc(filter.length);
  filter.copy(copy);
  return copy;
}

/**
 * Reads a file. With `texts`, it returns only the events whose line contains one of them, which is much faster. Throws
 * `DamagedSegment`.
 */
export async function decodeSegment(file: Buffer, texts?: readonly string[]): Promise<SegmentContent> {
  try {
    // With the size from the end of the file, one job of the thread pool does all the work.
    const chunkSize = Math.min(Math.max(file.readUInt32LE(file.length - 4) + 1, 1024), 1024 * 1024);
    const text = await promisify(gunzip)(file, { chunkSize, maxOutputLength: longestTextBytes });
    const bodyAt = text.indexOf(newline) + 1;
    const range = rangeIn(text.toString("utf8", 0, bodyAt));
    const body = text.subarray(bodyAt);
    const lines = texts === undefined ? body.toString().split("\n").slice(0, -1) : linesWith(body, texts);
    return { ...range, events: lines.map((line) => eventIn(line, range)) };
  } catch (error) {
    throw new DamagedSegment((error as Error).message);
  }
}

function rangeIn(line: string): IndexRange {
  const { after, upTo, ...head } = JSON.parse(line) as IndexRange & { readonly format: unknown };
  if (head.format !== format) throw new Error("its format is not known");
  if (!Number.isSafeInteger(after) || !Number.isSafeInteger(upTo) || after >= upTo) throw new Error("it has no range");
  return { after, upTo };
}

function linesWith(body: Buffer, texts: readonly string[]): readonly string[] {
  const ends = new Map<number, number>();
  for (const text of texts) {
    for (let at = body.indexOf(text); at !== -1;) {
      const end = body.indexOf(newline, at);
      if (end === -1) throw new Error("its last line is cut");
      ends.set(body.lastIndexOf(newline, at) + 1, end);
      at = body.indexOf(text, end);
    }
  }
  return [...ends].sort(([one], [other]) => one - other).map(([start, end]) => body.toString("utf8", start, end));
}

type Text = string | null;
type Line = [number, number, number, ShownEvent["kind"], string, string, Text, string, Text, Text, Text, Text, Text];

function lineOf(event: ShownEvent): string {
  const { index, place, timeMs, kind, what, subject, node, text, by, request } = event;
  const { credential = null, source = null, vmUuid = null } = event;
  const line: Line = [index, place, timeMs, kind, what, subject, node, text, by, request, credential, source, vmUuid];
  return JSON.stringify(line);
}

function eventIn(line: string, { after, upTo }: IndexRange): ShownEvent {
  const fields = JSON.parse(line) as Line;
  const [index, place, timeMs, kind, what, subject, node, text, by, request, credential, source, vmUuid] = fields;
  if (!(index > after && index <= upTo) || vmUuid === undefined) throw new Error("a line is not one of its events");
  return {
    index,
    place,
    timeMs,
    kind,
    what,
    subject,
    node,
    text,
    by,
    request,
    ...(credential !== null && { credential }),
    ...(source !== null && { source }),
    ...(vmUuid !== null && { vmUuid }),
  };
}

function checksumOf(filter: Buffer): Buffer {
  return createHash("sha256").update(filter).digest().subarray(0, checksumBytes);
}
