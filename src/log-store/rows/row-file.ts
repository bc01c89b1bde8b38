/**
 * File with most rows of a large group, as pages in key order. It comes from a snapshot or was written by `Gatherer`,
 * and never changes. Rows that changed since are in the database and take precedence. Each page is preceded by its
 * length: four bytes, little endian.
 */

import { open, type FileHandle } from "node:fs/promises";
import { crc32 } from "node:zlib";

import { assert } from "../../base/assert.ts";
import { ignore, reportedElsewhere } from "../../base/os/expected-errors.ts";
import { rowSumModulus } from "../disk/checksum.ts";
import type { PageMemory } from "./page-memory.ts";
import { RowPage, rowsPerPage } from "./row-page.ts";
import type { PageSource, RowTotals } from "./row-walk.ts";

/** Description of a group's row file in the database. */
export interface RowFile extends RowTotals {
  /** Number that determines the name of the file. */
  readonly number: number;
  readonly bytes: number;
  /** The file includes the rows of the database up to this generation, unless they changed later. */
  readonly generation: number;
}

const headBytes = 4;
/** Smaller pages are joined up to this size. */
const pageBytes = 1024 * 1024;
/**
 * Data is synced in portions of this size while more is being written, so that only the last portion remains at the
 * end. A concurrent write of the log has to wait for a portion: 1 to 4 ms; with 16 MiB it would be 12 to 28 ms.
 */
const syncedAtOnce = 1024 * 1024;

/**
 * CRC-32 of pages whose rows were verified, by position. While the daemon runs, a page with the same CRC-32 need not be
 * verified row by row again.
 */
export type PageSums = Map<number, number>;

export class RowFileWriter {
  readonly number: number;
  readonly sums: PageSums = new Map();
  readonly #file: FileHandle;
  #bytes = 0;
  #count = 0;
  #sum = 0;
  #last: RowPage | undefined;
  #joined: RowPage[] = [];
  #joinedBytes = 0;
  #joinedRows = 0;
  #unsynced = 0;
  #syncing: Promise<void> = Promise.resolve();

  private constructor(number: number, file: FileHandle) {
    this.number = number;
    this.#file = file;
  }

  static async begin(path: string, number: number): Promise<RowFileWriter> {
    return new RowFileWriter(number, await open(path, "wx", 0o600));
  }

  /** True when all rows of `page` come after those that were added. */
  isBehind(page: RowPage): boolean {
    return this.#last === undefined || this.#last.compare(this.#last.length - 1, page, 0) < 0;
  }

  /** Adds verified rows. */
  async add(page: RowPage): Promise<void> {
    assert(this.isBehind(page), "rows of a file follow each other in the order of their keys");
    if (this.#joinedRows + page.length > rowsPerPage || this.#joinedBytes + page.bytes.length > pageBytes)
      await this.#flush();
    this.#joined.push(page);
    this.#joinedBytes += page.bytes.length;
    this.#joinedRows += page.length;
    this.#count += page.length;
    this.#sum = page.addSums(this.#sum) % rowSumModulus;
    this.#last = page;
  }

  async #flush(): Promise<void> {
    if (this.#joinedRows === 0) return;
    const head = Buffer.alloc(headBytes);
    head.writeUInt32LE(this.#joinedBytes);
    const joined = this.#joined;
    const page = [head, ...joined.map(({ bytes }) => bytes)];
    this.sums.set(
      this.#bytes,
      joined.reduce((sum, { bytes }) => crc32(bytes, sum), 0),
    );
    this.#joined = [];
    this.#joinedRows = 0;
    this.#bytes += headBytes + this.#joinedBytes;
    this.#joinedBytes = 0;
    // On a full disk, the system writes only a part. `finish` detects this by the length of the file.
    const { bytesWritten } = await this.#file.writev(page);
    this.#unsynced += bytesWritten;
    if (this.#unsynced < syncedAtOnce) return;
    this.#unsynced = 0;
    // A failed sync is not repeated: the kernel would report success although data is lost.
    this.#syncing = this.#syncing.then(() => this.#file.datasync());
    this.#syncing.catch(reportedElsewhere);
  }

  /** Completes the file. Its content is durable when the promise resolves; its directory entry is not. */
  async finish(generation: number): Promise<RowFile> {
    await this.#flush();
    await this.#syncing;
    await this.#file.datasync();
    const { size } = await this.#file.stat();
    if (size !== this.#bytes)
      throw Object.assign(new Error(`${size} of ${this.#bytes} bytes were written`), { code: "ENOSPC" });
    await this.#file.close();
    const { number } = this;
    const bytes = this.#bytes;
    const count = this.#count;
    const sum = this.#sum;
    return { number, bytes, count, sum, generation };
  }

  async abandon(): Promise<void> {
    await this.#syncing.catch(ignore("disk-full"));
    await this.#file.close();
  }
}

/** The pages of a file. A position is the offset of a page in bytes. */
export class RowFilePages implements PageSource<number> {
  readonly name: string;
  readonly start = 0;
  readonly #handle: FileHandle;
  readonly #file: RowFile;
  readonly #sums: PageSums;
  readonly #memory: PageMemory | undefined;

  /**
   * `sums` are the known checksums of the file. `memory` is for pages that are released soon; each such page has a
   * `release`.
   */
  constructor(handle: FileHandle, file: RowFile, sums: PageSums, memory?: PageMemory) {
    this.#sums = sums;
    this.#memory = memory;
    this.name = `file ${file.number} of its rows`;
    this.#handle = handle;
    this.#file = file;
  }

  async read(offset: number): Promise<Buffer | null> {
    if (offset >= this.#file.bytes) return null;
    const head = await this.#fill(Buffer.alloc(headBytes), offset);
    const length = head.length < headBytes ? Infinity : head.readUInt32LE();
    // The length is wrong, so do not allocate memory for the page.
    if (offset + headBytes + length > this.#file.bytes) return Buffer.alloc(0);
    // Most pages stay in memory while the node runs. A SharedArrayBuffer avoids needless garbage collection: V8 counts
    // other memory outside of its heap as future garbage, and collects everything for each 20 MB.
    return await this.#fill(
      this.#memory?.allocate(length) ?? Buffer.from(new SharedArrayBuffer(length)),
      offset + headBytes,
    );
  }

  async #fill(bytes: Buffer, offset: number): Promise<Buffer> {
    const { bytesRead } = await this.#handle.read(bytes, 0, bytes.length, offset);
    return bytes.subarray(0, bytesRead);
  }

  pageOf(bytes: Buffer, offset: number): RowPage | undefined {
    const page = RowPage.of(bytes, false, this.#sums.get(offset));
    const memory = this.#memory;
    if (page !== undefined && memory !== undefined) page.release = () => memory.free(bytes);
    return page;
  }

  behind(offset: number, page: RowPage): number {
    return offset + headBytes + page.bytes.length;
  }
}
