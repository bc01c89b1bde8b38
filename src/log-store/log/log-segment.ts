/**
 * A segment: one file of the log. Records are appended, and each is durable when its write returns (O_DSYNC: one system
 * call and one task in the thread pool). The file may be that of a deleted segment; its old records then remain after
 * the last new one until they are overwritten.
 */

import { constants, writev, writeSync } from "node:fs";
import { open, type FileHandle } from "node:fs/promises";

import { encodeRecord, sectorEnd, type LogRecord } from "./log-record.ts";

/**
 * Limits for the growth of a file. Making a new length durable takes as long as writing the content, so a full file
 * grows by as much as it already has, within these limits.
 */
const growthBytes = { least: 64 * 1024, most: 1024 * 1024 } as const;
/**
 * The file grows page by page. The kernel keeps data from one large write in one unit, and writes the whole unit again
 * when a part of it changes.
 */
const page = Buffer.alloc(4096);

export class LogSegment {
  readonly number: number;
  readonly #file: FileHandle;
  /** The same file without O_DSYNC, for growing it. */
  readonly #filler: FileHandle;
  #length: number;
  #at = 0;

  private constructor(number: number, file: FileHandle, filler: FileHandle, length: number) {
    this.number = number;
    this.#file = file;
    this.#filler = filler;
    this.#length = length;
  }

  /** Opens the file at `path` for writing from its beginning, and creates it if necessary. */
  static async begin(path: string, number: number): Promise<LogSegment> {
    const file = await open(path, constants.O_RDWR | constants.O_CREAT | constants.O_DSYNC, 0o600);
    const { size } = await file.stat();
    return new LogSegment(number, file, await open(path, "r+"), size - (size % page.length));
  }

  /** Position after the last record. */
  get bytes(): number {
    return this.#at;
  }

  /**
   * Appends a record, chained to the previous one by its checksum `previous`. Returns the new checksum when the record
   * is durable.
   */
  async append(record: LogRecord, sequence: number, previous: number): Promise<number> {
    const { buffers, bytes, sum } = encodeRecord(record, sequence, previous);
    const end = this.#at + sectorEnd(bytes);
    if (end > this.#length) await this.#grow(end);
    await writeAll(this.#file.fd, [...buffers, page.subarray(0, end - this.#at - bytes)], this.#at);
    this.#at = end;
    return sum;
  }

  async #grow(end: number): Promise<void> {
    const wanted = end + Math.min(Math.max(end, growthBytes.least), growthBytes.most);
    while (this.#length < wanted) this.#length += writeSync(this.#filler.fd, page, 0, page.length, this.#length);
    await this.#filler.datasync();
  }

  async close(): Promise<void> {
    await this.#filler.close();
    await this.#file.close();
  }
}

/** Writes all buffers. The system may write only a part of them at once. */
function writeAll(file: number, buffers: readonly Uint8Array[], at: number): Promise<void> {
  return new Promise((resolve, reject) => {
    writev(file, buffers, at, (error, written) => {
      if (error !== null) return reject(error);
      const rest = behind(buffers, written);
      if (rest.length === 0) resolve();
      else writeAll(file, rest, at + written).then(resolve, reject);
    });
  });
}

/** Returns the buffers without their first `bytes` bytes. */
function behind(buffers: readonly Uint8Array[], bytes: number): readonly Uint8Array[] {
  let skipped = bytes;
  return buffers.flatMap((buffer) => {
    const taken = Math.min(skipped, buffer.length);
    skipped -= taken;
    return taken === buffer.length ? [] : [buffer.subarray(taken)];
  });
}
