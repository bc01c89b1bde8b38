/**
 * Reads a volume sequentially, in chunks, and finds its holes. It bypasses the page cache if the file system supports
 * that: where holes cannot be found, reading them through the cache takes ten times as long.
 */

import { constants } from "node:fs";
import { type FileHandle, open } from "node:fs/promises";

import { sectionChunks } from "../../../base/os/disk-section.ts";
import { recover } from "../../../base/os/expected-errors.ts";
import { type Holes, holesOfFile } from "../../../base/os/holes.ts";
import { isAllZero } from "../../../base/zero-runs.ts";

export const chunkBytes = 1024 * 1024;
/** The content of a hole. Nobody writes to it. */
export const zeros = Buffer.alloc(chunkBytes);
/** Most bytes that are read at once. */
export const blockBytes = 4 * chunkBytes;
const wasmPageBytes = 64 * 1024;
const blocks: Buffer[] = [];

interface WithMemory {
  readonly WebAssembly: {
    readonly Memory: new (size: { readonly initial: number }) => { readonly buffer: ArrayBuffer };
  };
}

/** Allocates a page-aligned buffer, which direct I/O requires. The memory of WebAssembly is page-aligned. */
export function alignedBuffer(bytes: number): Buffer {
  const { Memory } = (globalThis as unknown as WithMemory).WebAssembly;
  return Buffer.from(new Memory({ initial: bytes / wasmPageBytes }).buffer, 0, bytes);
}

/** Source of the chunks of a volume. */
export interface ChunkSource {
  /** Returns the chunk `chunkIndex` of a volume with `total` bytes. The result is valid until the next call. */
  read(chunkIndex: number, total: number): Promise<Buffer>;
  /** Returns the first chunk from `chunkIndex` on that may contain data, or Infinity. Absent if no holes are known. */
  readonly nextData?: (chunkIndex: number) => Promise<number>;
  /** Only for a plain file: a path of the open file, which another thread can read. */
  readonly openPath?: string;
}

/** All chunks before `until` that may contain data. */
export interface DataList {
  readonly places: readonly number[];
  readonly until: number;
}

export class ChunkReader implements ChunkSource {
  readonly #path: string;
  readonly #block: Buffer;
  readonly #readBytes: number;
  #file: FileHandle;
  readonly nextData = nextDataBy(holesOfFile(() => this.#file));
  #isDirect: boolean;
  /** Position of the block's content in the file; -1 if it is empty. */
  #position = -1;

  private constructor(path: string, file: FileHandle, isDirect: boolean, readBytes: number) {
    this.#readBytes = readBytes;
    this.#path = path;
    this.#file = file;
    this.#isDirect = isDirect;
    this.#block = blocks.pop() ?? alignedBuffer(blockBytes);
  }

  /** `readBytes` are read at once: one to four chunks. */
  static async open(path: string, readBytes = blockBytes): Promise<ChunkReader> {
    const direct = await open(path, constants.O_RDONLY | constants.O_DIRECT).catch(recover(null, "EINVAL"));
    return new ChunkReader(path, direct ?? (await open(path, "r")), direct !== null, readBytes);
  }

  async close(): Promise<void> {
    await this.#file.close();
    blocks.push(this.#block);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  get openPath(): string {
    return `/proc/self/fd/${this.#file.fd}`;
  }

  /** If the file is shorter than the volume, the rest is zeros. This never searches for holes. */
  async read(index: number, total: number): Promise<Buffer> {
    const position = index * chunkBytes;
    const start = position - (position % this.#readBytes);
    if (this.#position !== start) await this.#fill(start);
    return this.#block.subarray(position - start, position - start + lengthOf(index, total));
  }

  async #fill(start: number): Promise<void> {
    this.#position = -1;
    let done = 0;
    while (done < this.#readBytes) {
      const bytesRead = await this.#readAt(start + done, done);
      done += bytesRead;
      // The last block of a file may be shorter.
      if (bytesRead === 0 || (this.#isDirect && bytesRead % 512 !== 0)) break;
    }
    this.#block.fill(0, done, this.#readBytes);
    this.#position = start;
  }

  async #readAt(position: number, offset: number): Promise<number> {
    try {
      return (await this.#file.read(this.#block, offset, this.#readBytes - offset, position)).bytesRead;
    } catch (error) {
      if (!this.#isDirect || (error as NodeJS.ErrnoException).code !== "EINVAL") throw error;
      await this.#file.close();
      this.#file = await open(this.#path, "r");
      this.#isDirect = false;
      return this.#readAt(position, offset);
    }
  }
}

export function nextDataBy(holes: Holes): (chunkIndex: number) => Promise<number> {
  return async (chunkIndex) => Math.floor((await holes.nextData(chunkIndex * chunkBytes)) / chunkBytes);
}

/** Returns the first chunk from `chunkIndex` on that may contain data, or `until` if there is none before it. */
export async function nextDataIn(source: ChunkSource, chunkIndex: number, until: number): Promise<number> {
  return Math.min(until, chunkIndex < until ? ((await source.nextData?.(chunkIndex)) ?? chunkIndex) : chunkIndex);
}

/** Lists the data of one section, which begins at `first`, and ends at `until` or earlier. */
export async function listData(source: ChunkSource, first: number, until: number): Promise<DataList> {
  const chunkIndexes: number[] = [];
  let next = first;
  while (chunkIndexes.length < sectionChunks) {
    const chunkIndex = await nextDataIn(source, next, until);
    if (chunkIndex === until) return { places: chunkIndexes, until };
    chunkIndexes.push(chunkIndex);
    next = chunkIndex + 1;
  }
  return { places: chunkIndexes, until: next };
}

export function lengthOf(index: number, total: number): number {
  return Math.max(0, Math.min(chunkBytes, total - index * chunkBytes));
}

export function isZero(chunk: Uint8Array): boolean {
  return chunk.buffer === zeros.buffer || isAllZero(chunk);
}
