/**
 * Compression of closed trace files. There is a complete form of the file at all times: the compressed file gets its
 * name when it is complete and synced, and the plain file is deleted after that.
 */

import { existsSync, readdirSync, rmSync, statfsSync, statSync, utimesSync } from "node:fs";
import { dirname, join } from "node:path";
import { gzipSync } from "node:zlib";
import { uninterrupted } from "../../base/os/start-thread.ts";
import { writeWholeSync } from "../../base/os/whole-file.ts";
import { compressedSuffix, readPieces } from "../reading/trace-bytes.ts";
import { isBefore, parseTraceFileName, traceFileName, type TraceFileName } from "../trace-file-name.ts";
import { fullerForm } from "../reading/trace-forms.ts";

const level = 6;
/** Each piece becomes its own gzip stream; a file may contain several (RFC 1952, 2.2). */
const pieceBytes = 256 * 1024;
/** Nothing is compressed if the disk has less free space, because the node needs the rest. */
const leastFreeBytes = 16 * 1024 * 1024;
/** Time for which the plain file is kept, for readers that listed the directory before the compressed file existed. */
const bothFormsMs = 1000;

/** Returns the paths of the uncompressed files in `directory` that are older than `open`, the oldest first. */
export function uncompressedFiles(directory: string, open: TraceFileName): readonly string[] {
  const names = readdirSync(directory).filter((name) => !name.endsWith(compressedSuffix));
  const files = names.flatMap((name) => parseTraceFileName(name) ?? []).filter((file) => isBefore(file, open));
  return files.sort((a, b) => (isBefore(a, b) ? -1 : 1)).map((file) => join(directory, traceFileName(file)));
}

/**
 * Replaces `path` by `path`.gz. If this fails, the plain file is kept. Blocks the thread, and pauses half of the time.
 */
export function compressFile(path: string): void {
  const compressed = path + compressedSuffix;
  // There may be a compressed file from a killed daemon or from a user. It is written again, because it may be
  // incomplete or not synced.
  const source = existsSync(compressed) ? fullerForm(path, compressed) : path;
  const { atime, mtime } = statSync(source);
  writeWholeSync(compressed, (append) => compress(source, append));
  // The time of the file says when its last line was written.
  utimesSync(compressed, atime, mtime);
  pause(bothFormsMs);
  rmSync(path);
}

function compress(path: string, append: (bytes: Buffer) => void): void {
  let began = performance.now();
  for (const piece of readPieces(path, pieceBytes)) {
    const { bavail, bsize } = statfsSync(dirname(path));
    if (bavail * bsize < leastFreeBytes) throw new Error("the disk is too full");
    append(uninterrupted(() => gzipSync(piece, { level })));
    pause(performance.now() - began);
    began = performance.now();
  }
}

const nobodyWakes = new Int32Array(new SharedArrayBuffer(4));

function pause(ms: number): void {
  Atomics.wait(nobodyWakes, 0, 0, ms);
}
