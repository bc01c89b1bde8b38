/**
 * Reads the bytes of a trace file, compressed or not. A daemon may compress `NAME.jsonl` to `NAME.jsonl.gz` while the
 * file is being read, and users may compress or decompress files by hand. Therefore the first bytes decide whether a
 * file is compressed, and a file that is missing under one name is opened under the other.
 */

import { closeSync, openSync, readSync } from "node:fs";
import { TraceFault } from "../fault.ts";
import { CompressionFault, Gunzip, isGzip } from "./gunzip.ts";

export const compressedSuffix = ".gz";
const inputBytes = 32 * 1024;

/** Returns the name of the file in its uncompressed form. */
export function plainName(path: string): string {
  return path.endsWith(compressedSuffix) ? path.slice(0, -compressedSuffix.length) : path;
}

/** Calls `act` with `path`. If this file does not exist, calls it with the path of the other form. */
export function inEitherForm<T>(path: string, act: (path: string) => T): T {
  try {
    return act(path);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "ENOENT") throw error;
    const plain = plainName(path);
    try {
      return act(plain === path ? path + compressedSuffix : plain);
    } catch {
      throw error;
    }
  }
}

export class TraceBytes {
  /** Path of the file that was opened. */
  readonly path: string;
  #descriptor: number;
  readonly #gunzip: Gunzip | undefined;
  /** Decompressed bytes that were not returned yet. */
  #piece: Buffer;

  constructor(path: string) {
    [this.path, this.#descriptor] = inEitherForm(path, (found) => [found, openSync(found, "r")]);
    const beginning = this.#beginning();
    const isCompressed = isGzip(beginning[0], beginning[1]);
    this.#gunzip = isCompressed ? this.#decompress(beginning) : undefined;
    this.#piece = isCompressed ? Buffer.alloc(0) : beginning;
  }

  get isCompressed(): boolean {
    return this.#gunzip !== undefined;
  }

  /**
   * Reads at most `length` bytes into `target` from position `at`. Returns their number, or 0 at the end. Throws
   * `TraceFault` if the file is damaged.
   */
  read(target: Buffer, at: number, length: number): number {
    if (this.#piece.length === 0) {
      if (this.#gunzip === undefined) return readSync(this.#descriptor, target, at, length, null);
      this.#piece = this.#next(this.#gunzip);
    }
    const read = this.#piece.copy(target, at, 0, length);
    this.#piece = this.#piece.subarray(read);
    return read;
  }

  /** Reads until `target` is full or the file ends. */
  fill(target: Buffer): Buffer {
    let filled = 0;
    for (let read = -1; read !== 0 && filled < target.length; filled += read)
      read = this.read(target, filled, target.length - filled);
    return target.subarray(0, filled);
  }

  /** Reads the rest of a compressed file and throws `TraceFault` if it is damaged. Nothing can be read afterwards. */
  checkRest(): void {
    if (this.#gunzip !== undefined) while (this.#next(this.#gunzip).length > 0);
  }

  close(): void {
    if (this.#descriptor !== -1) closeSync(this.#descriptor);
    this.#descriptor = -1;
  }

  /** Reads the first two bytes. They are kept and not read again, because the file may be a pipe. */
  #beginning(): Buffer {
    const bytes = Buffer.alloc(2);
    const first = readSync(this.#descriptor, bytes, 0, 2, null);
    return bytes.subarray(0, first === 1 ? 1 + readSync(this.#descriptor, bytes, 1, 1, null) : first);
  }

  #decompress(beginning: Buffer): Gunzip {
    const input = Buffer.allocUnsafe(inputBytes);
    let known: Buffer | undefined = beginning;
    return new Gunzip(() => {
      const bytes = known ?? input.subarray(0, readSync(this.#descriptor, input, 0, input.length, null));
      known = undefined;
      return bytes;
    });
  }

  #next(gunzip: Gunzip): Buffer {
    try {
      return gunzip.next();
    } catch (error) {
      if (!(error instanceof CompressionFault)) throw error;
      const next = "Copy the file from its node again, or put the file back that was compressed.";
      throw new TraceFault("TRACE_INVALID", this.path, 0, `the compressed file is damaged: ${error.message}`, next);
    }
  }
}

/** Yields the content of a file in pieces of `pieceBytes`. Each piece overwrites the one before. */
export function* readPieces(path: string, pieceBytes: number): Generator<Buffer, void, undefined> {
  const file = new TraceBytes(path);
  const buffer = Buffer.allocUnsafe(pieceBytes);
  try {
    for (let piece = file.fill(buffer); piece.length > 0; piece = file.fill(buffer)) yield piece;
  } finally {
    file.close();
  }
}
