/** Cuts the trace files of a node into compressed pieces, for a reader on another machine. Blocks the thread. */

import { closeSync, existsSync, fstatSync, openSync, readdirSync, readSync } from "node:fs";
import { join } from "node:path";
import { gzipSync } from "node:zlib";
import { uninterrupted } from "../../base/os/start-thread.ts";
import { lineBreakBefore } from "../reading/last-line.ts";
import { fileLines, LineFile } from "../reading/line-file.ts";
import { lastRemoved } from "../writing/removed-files.ts";
import { compressedSuffix, readPieces } from "../reading/trace-bytes.ts";
import { isBefore, parseTraceFileName, traceFileName, type TraceFileName } from "../trace-file-name.ts";

/** Where a reader continues. */
export interface TracePosition {
  /**
   * Name of the file in its plain form. If it is empty, the reader begins with the file of the line after `afterSeq`.
   */
  readonly file: string;
  /** Number of bytes of the plain form that the reader has. */
  readonly offset: number;
  readonly afterSeq: number;
  /** Instead of `afterSeq`: begin with the file in which the node has got this entry of the log. */
  readonly fromIndex?: number;
}

export interface TracePiece {
  readonly file: string;
  /** In the format gzip. It is a complete stream, unless `continues`. */
  readonly data: Uint8Array;
  readonly continues: boolean;
  /** Offset of this piece in the uncompressed file. */
  readonly offset: number;
  /** The `offset` with which a reader continues after this piece. */
  readonly nextOffset: number;
  /** The node has removed all lines up to this one. */
  readonly removedSeq: number;
}

export type Content = Omit<TracePiece, "file" | "removedSeq">;

const pieceBytes = 256 * 1024;
const firstLines = 100;
/** The offset of a reader that has all of a closed file. */
const afterFile = Number.MAX_SAFE_INTEGER;

/** Returns the names of the trace files in `directory`, in their plain form, the oldest first. */
export function traceFilesIn(directory: string): readonly string[] {
  const files = readdirSync(directory).flatMap((name) => parseTraceFileName(name) ?? []);
  return [...new Set(files.sort((a, b) => (isBefore(a, b) ? -1 : 1)).map(traceFileName))];
}

/** Returns the number of the first line of a file, or undefined if it has no complete line. */
export function firstSeq(path: string): number | undefined {
  const [first = ""] = fileLines(path);
  const seq = /"seq":\s*(\d+)/.exec(first)?.[1];
  return seq === undefined ? undefined : Number(seq);
}

/** Returns all complete lines after `from` that were written before the first piece is asked for. */
export function* tracePieces(directory: string, from: TracePosition): Generator<TracePiece, void, undefined> {
  const files = traceFilesIn(directory);
  for (const file of filesFrom(directory, files, from)) {
    const offset = file === from.file ? from.offset : 0;
    if (offset === afterFile) continue;
    const removedSeq = offset === 0 ? (lastRemoved(directory)?.lastSeq ?? 0) : 0;
    for (const content of contentOf(join(directory, file), offset, file !== files.at(-1)))
      yield { file, removedSeq, ...content };
  }
}

function filesFrom(directory: string, files: readonly string[], from: TracePosition): readonly string[] {
  const { file, afterSeq, fromIndex = 0 } = from;
  const first = parseTraceFileName(file);
  if (first !== undefined) return files.filter((name) => !isBefore(parseTraceFileName(name) as TraceFileName, first));
  if (afterSeq === 0 && fromIndex === 0) return files;
  const beginsBefore = (path: string): boolean =>
    afterSeq === 0 ? firstLogIndex(path) < fromIndex : (firstSeq(path) ?? Infinity) <= afterSeq + 1;
  const at = files.findLastIndex((name) => beginsBefore(join(directory, name)));
  return files.slice(Math.max(at, 0));
}

/** Returns the end of the log of `meta` at the beginning of a file; infinite if its first lines do not say it. */
function firstLogIndex(path: string): number {
  const lines = new LineFile(path);
  try {
    for (let line = lines.next(); line !== undefined && lines.number <= firstLines; line = lines.next()) {
      const index = /"lastLogIndex":\s*(\d+)/.exec(line)?.[1];
      if (index !== undefined && !/"group":\s*"shard-/.test(line)) return Number(index);
    }
    return Infinity;
  } finally {
    lines.close();
  }
}

export function contentOf(path: string, offset: number, isClosed: boolean): Iterable<Content> {
  if (existsSync(path)) return plainContent(path, offset);
  return offset === 0 && isClosed
    ? storedContent(path + compressedSuffix)
    : contentAfter(readPieces(path, pieceBytes), offset);
}

/** Leaves out an incomplete last line: it is being written, or the next start of the daemon removes it. */
function* plainContent(path: string, from: number): Generator<Content> {
  const descriptor = openSync(path, "r");
  try {
    const { size } = fstatSync(descriptor);
    const end = size <= from ? from : lineBreakBefore(descriptor, size) + 1;
    for (let offset = from; offset < end;) {
      const buffer = Buffer.allocUnsafe(Math.min(pieceBytes, end - offset));
      const read = readSync(descriptor, buffer, 0, buffer.length, offset);
      if (read === 0) return;
      yield compressed(buffer.subarray(0, read), offset);
      offset += read;
    }
  } finally {
    closeSync(descriptor);
  }
}

/** Returns a compressed file as it is. */
export function* storedContent(path: string): Generator<Content> {
  const descriptor = openSync(path, "r");
  try {
    for (let left = fstatSync(descriptor).size; left > 0;) {
      const buffer = new Uint8Array(Math.min(pieceBytes, left));
      const read = readSync(descriptor, buffer);
      left = read === 0 ? 0 : left - read;
      yield { data: buffer.subarray(0, read), continues: left > 0, offset: 0, nextOffset: left > 0 ? 0 : afterFile };
    }
  } finally {
    closeSync(descriptor);
  }
}

/** Compresses the `pieces` of a file, without its first `from` bytes. */
export function* contentAfter(pieces: Iterable<Buffer>, from: number): Generator<Content> {
  let offset = 0;
  for (const piece of pieces) {
    const known = Math.max(0, from - offset);
    if (known < piece.length) yield compressed(piece.subarray(known), offset + known);
    offset += piece.length;
  }
}

function compressed(bytes: Buffer, offset: number): Content {
  return { data: uninterrupted(() => gzipSync(bytes)), continues: false, offset, nextOffset: offset + bytes.length };
}
