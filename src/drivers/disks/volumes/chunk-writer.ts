/**
 * Writes whole chunks past the page cache. Filling that cache costs more than unpacking and hashing them, and would
 * push out what others need. A guest does not read through it.
 */

import { constants } from "node:fs";
import type { FileHandle } from "node:fs/promises";
import { isError, recover } from "../../../base/os/expected-errors.ts";
import { writeAll } from "../../../base/os/write-all.ts";
import { alignedBuffer, chunkBytes } from "./chunk-reader.ts";

/** Number of free buffers that are kept: those of two restores. */
const mostFree = 8;
const buffers: Buffer[] = [];

export class ChunkWriter {
  readonly #file: FileHandle;
  /** Null if the file system has no direct I/O. */
  readonly #direct: FileHandle | null;

  private constructor(file: FileHandle, direct: FileHandle | null) {
    this.#file = file;
    this.#direct = direct;
  }

  /** `open` opens the file with these flags. */
  static async open(open: (flags: number) => Promise<FileHandle>): Promise<ChunkWriter> {
    const file = await open(constants.O_RDWR);
    try {
      return new ChunkWriter(file, await open(constants.O_RDWR | constants.O_DIRECT).catch(recover(null, "EINVAL")));
    } catch (error) {
      await file.close();
      throw error;
    }
  }

  async write(chunk: Uint8Array, index: number): Promise<void> {
    if (this.#direct === null || chunk.length < chunkBytes) return writeAll(this.#file, chunk, index * chunkBytes);
    const aligned = buffers.pop() ?? alignedBuffer(chunkBytes);
    aligned.set(chunk);
    try {
      await writeAll(this.#direct, aligned, index * chunkBytes);
    } catch (error) {
      // Some file systems refuse direct I/O only now, and the rest of a short write may not be aligned.
      if (!isError(error, "EINVAL")) throw error;
      await writeAll(this.#file, aligned, index * chunkBytes);
    } finally {
      if (buffers.length < mostFree) buffers.push(aligned);
    }
  }

  /** Makes all chunks durable, by whichever way they were written. */
  sync(): Promise<void> {
    return this.#file.sync();
  }

  async close(): Promise<void> {
    await Promise.all([this.#file.close(), this.#direct?.close()]);
  }
}
