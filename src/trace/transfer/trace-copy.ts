/**
 * The copy of the trace of a node on another machine. Its files have the names of the originals and are compressed:
 * each piece is appended as it arrives. They can be read like the originals, also while they grow.
 */

import { appendFileSync, existsSync, mkdirSync, renameSync, rmSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { gzipSync } from "node:zlib";
import { uninterrupted } from "../../base/os/start-thread.ts";
import { UserError } from "../../base/errors.ts";
import { writeWholeSync } from "../../base/os/whole-file.ts";
import { TraceFault } from "../fault.ts";
import { removeOldFiles } from "../writing/removal.ts";
import { lastRemoved, recordRemoval } from "../writing/removed-files.ts";
import { compressedSuffix, TraceBytes } from "../reading/trace-bytes.ts";
import { parseTraceFileName, unfinishedSuffix } from "../trace-file-name.ts";
import { firstSeq, traceFilesIn, type TracePiece, type TracePosition } from "./trace-pieces.ts";

const pieceBytes = 256 * 1024;
/** Age at which checked files are removed. The voters have archived them by then (`archive/`). */
const retentionMs = 7 * 86_400_000;

export class TraceCopy {
  readonly directory: string;
  readonly #node: string;
  #position: TracePosition;
  /** Size of the last file on disk, as this process has left it. */
  #bytes = 0;
  /** Whether the last piece ended inside a gzip stream. */
  #isInStream = false;

  /** Opens or creates the copy. Lines up to `afterSeq` are not needed. */
  constructor(directory: string, node: string, afterSeq: number) {
    this.directory = directory;
    this.#node = node;
    this.#position = { file: "", offset: 0, afterSeq };
    mkdirSync(directory, { recursive: true, mode: 0o700 });
    const files = traceFilesIn(directory);
    const first = files[0];
    const file = files.at(-1);
    if (first === undefined || file === undefined) return;
    const offset = repairedLength(this.#pathOf(file));
    this.#bytes = statSync(this.#pathOf(file)).size;
    const missingUpTo = (firstSeq(this.#pathOf(first)) ?? 1) - 1;
    if (missingUpTo <= Math.max(afterSeq, lastRemoved(directory)?.lastSeq ?? 0))
      this.#position = { file, offset, afterSeq };
  }

  /** Returns the position from which the node must send. The rest of an interrupted gzip stream is not expected. */
  resume(): TracePosition {
    this.#isInStream = false;
    return this.#position;
  }

  /** Adds the next piece. A file appears under its name when it can be read. */
  add({ file, data, continues, offset, nextOffset, removedSeq }: TracePiece): void {
    const isNext = offset === 0 || (file === this.#position.file && offset === this.#position.offset);
    if (parseTraceFileName(file) === undefined || file.endsWith(compressedSuffix) || !isNext) {
      const what = `node ${this.#node} has sent bytes from ${offset} on of ${JSON.stringify(file)}, which do not follow`;
      throw new TraceFault("TRACE_INVALID", this.directory, 0, what, "Copy the files of this node by hand.");
    }
    const path = this.#pathOf(file);
    if (offset > 0) this.#append(path, data);
    else {
      const unfinished = join(this.directory, `.arriving${unfinishedSuffix}`);
      writeFileSync(unfinished, data, { flag: this.#isInStream ? "a" : "w", mode: 0o600 });
      this.#isInStream = continues;
      if (continues) return;
      this.#noteRemoval(file, removedSeq, unfinished);
      renameSync(unfinished, path);
      this.#bytes = statSync(path).size;
    }
    this.#position = { ...this.#position, file, offset: nextOffset };
  }

  /** Removes the oldest files that end before `checkedSeq`, until the copy is no larger than `mostBytes`. */
  shrink(mostBytes: number, checkedSeq: number): void {
    const needed = traceFilesIn(this.directory).findLast(
      (file) => (firstSeq(this.#pathOf(file)) ?? Infinity) <= checkedSeq + 1,
    );
    const open = parseTraceFileName(needed ?? "");
    if (open !== undefined) removeOldFiles(this.directory, open, { mostBytes, checkedSeq, retentionMs });
  }

  #append(path: string, data: Uint8Array): void {
    if (statSync(path, { throwIfNoEntry: false })?.size !== this.#bytes) {
      throw new UserError("CONFLICT", `another program has changed ${path} while this one copies a trace to it`, {
        next: "Give each check a directory of its own.",
      });
    }
    appendFileSync(path, data);
    this.#bytes += data.length;
  }

  /** Explains why the lines before this file are missing, if the node has removed them. */
  #noteRemoval(file: string, removedSeq: number, content: string): void {
    if (removedSeq <= (lastRemoved(this.directory)?.lastSeq ?? 0) || removedSeq + 1 !== firstSeq(content)) return;
    const removal = { file: `before ${file}`, node: this.#node, lastSeq: removedSeq, sha256: "" };
    recordRemoval(this.directory, { ...removal, removedAt: new Date().toISOString() });
  }

  #pathOf(file: string): string {
    const path = join(this.directory, file);
    // A user may have decompressed the file.
    if (existsSync(path)) {
      recompress(path, path + compressedSuffix);
      rmSync(path);
    }
    return path + compressedSuffix;
  }
}

/** Returns the length of the content. If a crash has cut off the last piece, the file is written again without it. */
function repairedLength(path: string): number {
  const { bytes, isDamaged } = readAll(path, () => {});
  return isDamaged ? recompress(path, path) : bytes;
}

function recompress(from: string, to: string): number {
  let length = 0;
  writeWholeSync(
    to,
    (append) => (length = readAll(from, (bytes) => append(uninterrupted(() => gzipSync(bytes)))).bytes),
  );
  return length;
}

/** Passes on the content of a file, up to the place where it is damaged. */
function readAll(path: string, take: (bytes: Buffer) => void): { readonly bytes: number; readonly isDamaged: boolean } {
  const file = new TraceBytes(path);
  const buffer = Buffer.allocUnsafe(pieceBytes);
  let bytes = 0;
  try {
    for (let read = file.read(buffer, 0, pieceBytes); read > 0; read = file.read(buffer, 0, pieceBytes)) {
      take(buffer.subarray(0, read));
      bytes += read;
    }
    return { bytes, isDamaged: false };
  } catch (error) {
    if (error instanceof TraceFault) return { bytes, isDamaged: true };
    throw error;
  } finally {
    file.close();
  }
}
