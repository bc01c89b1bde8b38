/**
 * The file of a segment. It is a gzip file with several members, so `zcat` reads it:
 *
 *     member 0        {"format":1,"after":120,"upTo":988,"counts":[131,127,…]}
 *     members 1 to 8  [index, place, timeMs, kind, what, subject, node, text, by, request, credential, source, vmUuid]
 *                     … with the project as a further item, if the VM has one; then the phrase, if the event has one
 *
 * All events of a VM are in the same one of the eight buckets, so a search inflates an eighth of a file. The extra
 * field of the first header (RFC 1952, 2.3.1.1) is the index of the file. The checksum of gzip does not cover it:
 *
 *     checksum · for each member, its end after this header, u32 · filter of the search keys
 */

import { createHash } from "node:crypto";
import { promisify } from "node:util";
import { gunzip, gunzipSync, gzip } from "node:zlib";
import type { ShownEvent } from "../../core/state-machine/state/events.ts";
import { buildFilter } from "./key-filter.ts";
import { bucketOf, buckets, keysOf, type SearchKey } from "./search-keys.ts";
import type { IndexRange, SegmentContent } from "./segment.ts";
import type { Phrase } from "../../base/phrase.ts";

const format = 1;
const gzipHeaderBytes = 10;
const flagsAt = 3;
const hasExtraField = 4;
const indexId = "Bx";
const checksumBytes = 4;
/** The header of gzip, the length of the extra field, and the id and the length of its only part. */
const checksumAt = gzipHeaderBytes + 6;
const indexAt = checksumAt + checksumBytes;
const endsBytes = 4 * (buckets + 1);
/** A segment has at most about 2,000 events with four keys each. */
export const longestHeadBytes = 20 * 1024;
/** Guards against a damaged file that expands without end. */
const longestTextBytes = 64 * 1024 * 1024;
/** With enough space for the text of a bucket, one job of the thread pool does all the work. */
const usualBucketBytes = 32 * 1024;
/** Inflating this many bytes synchronously takes about 0.2 ms, less than a round trip to the thread pool. */
const mostInlineBytes = 16 * 1024;
const newline = 10;
const allBuckets = Array.from({ length: buckets }, (_, bucket) => bucket);

/** The bytes are not the file of a segment. */
export class DamagedSegment extends Error {}

interface Head extends IndexRange {
  /** The number of events in each bucket. gzip does not notice that a whole member is missing. */
  readonly counts: readonly number[];
}

export async function encodeSegment({ after, upTo, events }: SegmentContent): Promise<Buffer> {
  const lines = allBuckets.map((): string[] => []);
  for (const event of events) lines[bucketOf(keysOf(event)[0] ?? "")]?.push(`${lineOf(event)}\n`);
  const head = JSON.stringify({ format, after, upTo, counts: lines.map(({ length }) => length) });
  const first = await promisify(gzip)(`${head}\n`);
  const members = [first.subarray(gzipHeaderBytes)];
  for (const bucket of lines) members.push(await promisify(gzip)(bucket.join("")));
  const ends = Buffer.alloc(endsBytes);
  let end = 0;
  for (const [at, { length }] of members.entries()) ends.writeUInt32LE((end += length), 4 * at);
  const index = Buffer.concat([ends, buildFilter(new Set(events.flatMap(keysOf)))]);
  return Buffer.concat([headerWith(first, index), ...members]);
}

/** Returns the header of a gzip member with `index` as its extra field. */
function headerWith(member: Buffer, index: Buffer): Buffer {
  const header = Buffer.alloc(checksumAt);
  member.copy(header, 0, 0, gzipHeaderBytes);
  header[flagsAt] = hasExtraField;
  header.writeUInt16LE(4 + checksumBytes + index.length, gzipHeaderBytes);
  header.write(indexId, gzipHeaderBytes + 2, "latin1");
  header.writeUInt16LE(checksumBytes + index.length, gzipHeaderBytes + 4);
  return Buffer.concat([header, checksumOf(index), index]);
}

/** Returns null if the index is damaged. */
function indexIn(file: Buffer): Buffer | null {
  if (file.length <= indexAt) return null;
  const index = file.subarray(indexAt, checksumAt + file.readUInt16LE(gzipHeaderBytes + 4));
  return index.length > endsBytes && checksumOf(index).equals(file.subarray(checksumAt, indexAt)) ? index : null;
}

/** Returns a copy of the filter in the first bytes of a file; null if it is damaged. */
export function filterIn(head: Buffer): Buffer | null {
  const filter = indexIn(head)?.subarray(endsBytes);
  return filter === undefined ? null : Buffer.alloc(filter.length, filter);
}

/**
 * Reads a file. With `keys`, it may leave out events that have none of them, which is much faster. With an empty list,
 * it only checks the file. Throws `DamagedSegment`.
 */
export async function decodeSegment(file: Buffer, keys?: readonly SearchKey[]): Promise<SegmentContent> {
  try {
    const { packed, read } = bucketsFor(file, keys ?? []);
    const limits = { chunkSize: usualBucketBytes * read.length, maxOutputLength: longestTextBytes };
    const text =
      packed.length <= mostInlineBytes ? gunzipSync(packed, limits) : await promisify(gunzip)(packed, limits);
    const body = text.subarray(text.indexOf(newline) + 1);
    const { after, upTo, counts } = headIn(text.toString("utf8", 0, text.length - body.length));
    if (countLines(body) !== read.reduce((sum, bucket) => sum + (counts[bucket] ?? NaN), 0))
      throw new Error("some of its events are missing");
    const lines = keys === undefined ? body.toString().split("\n").slice(0, -1) : linesWith(body, keys);
    const events = lines.map((line) => eventIn(line, { after, upTo }));
    return { after, upTo, events: events.sort((one, other) => one.index - other.index || one.place - other.place) };
  } catch (error) {
    throw new DamagedSegment((error as Error).message);
  }
}

/** Returns the first member and the buckets that can have these keys, or else the whole file. */
function bucketsFor(file: Buffer, keys: readonly SearchKey[]): { packed: Buffer; read: readonly number[] } {
  const index = keys.length === 0 || keys.some(({ bucket }) => bucket === null) ? null : indexIn(file);
  if (index === null) return { packed: file, read: allBuckets };
  const endOf = (member: number): number => indexAt + index.length + index.readUInt32LE(4 * member);
  const read = allBuckets.filter((bucket) => keys.some((key) => key.bucket === bucket));
  const members = read.map((bucket) => file.subarray(endOf(bucket), endOf(bucket + 1)));
  return { packed: Buffer.concat([file.subarray(0, endOf(0)), ...members]), read };
}

function headIn(line: string): Head {
  const head = JSON.parse(line) as Head & { readonly format: unknown };
  const { after, upTo } = head;
  if (head.format !== format) throw new Error("its format is not known");
  if (!Number.isSafeInteger(after) || !Number.isSafeInteger(upTo) || after >= upTo) throw new Error("it has no range");
  return head;
}

function countLines(body: Buffer): number {
  let count = 0;
  for (let at = body.indexOf(newline); at !== -1; at = body.indexOf(newline, at + 1)) count++;
  return count;
}

function linesWith(body: Buffer, keys: readonly SearchKey[]): readonly string[] {
  const ends = new Map<number, number>();
  for (const { text } of keys) {
    for (let at = body.indexOf(text); at !== -1;) {
      const end = body.indexOf(newline, at);
      if (end === -1) throw new Error("its last line is cut");
      ends.set(body.lastIndexOf(newline, at) + 1, end);
      at = body.indexOf(text, end);
    }
  }
  return [...ends].map(([start, end]) => body.toString("utf8", start, end));
}

type Text = string | null;
type Line = [number, number, number, ShownEvent["kind"], string, string, Text, string, Text, Text, Text, Text, Text];

function lineOf(event: ShownEvent): string {
  const { index, place, timeMs, kind, what, subject, node, text, by, request } = event;
  const { credential = null, source = null, vmUuid = null } = event;
  const line: Line = [index, place, timeMs, kind, what, subject, node, text, by, request, credential, source, vmUuid];
  if (event.phrase !== undefined) return JSON.stringify([...line, event.project ?? "", event.phrase]);
  return JSON.stringify(event.project === undefined ? line : [...line, event.project]);
}

function eventIn(line: string, { after, upTo }: IndexRange): ShownEvent {
  const fields = JSON.parse(line) as [...Line, string?, Phrase?];
  const [index, position, timeMs, kind, what, subject, node, text, by, request, credential, source, vmUuid, ...more] =
    fields;
  const [project, phrase] = more;
  if (!(index > after && index <= upTo) || vmUuid === undefined) throw new Error("a line is not one of its events");
  return {
    index,
    place: position,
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
    ...(project && { project }),
    ...(phrase && { phrase }),
  };
}

function checksumOf(index: Buffer): Buffer {
  return createHash("sha256").update(index).digest().subarray(0, checksumBytes);
}
