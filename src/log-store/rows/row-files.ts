/** Manages the row files in the data directory of a node. */

import { mkdir, open, readdir, rm, statfs, type FileHandle } from "node:fs/promises";
import { join } from "node:path";

import { syncDirectory } from "../../base/os/own-directory.ts";
import { codeOf, damaged } from "../disk/disk-error.ts";
import { RowFileWriter, type PageSums, type RowFile } from "./row-file.ts";

const nameOf = (number: number): string => `${String(number).padStart(10, "0")}.rows`;

export class RowFiles {
  readonly #node: string;
  readonly #directory: string;
  #next: number;
  /** Checksums of the files that were written since the daemon started. */
  readonly #sums = new Map<number, PageSums>();

  private constructor(node: string, directory: string, next: number) {
    this.#node = node;
    this.#directory = directory;
    this.#next = next;
  }

  /**
   * Opens `node`/rows and deletes all files except `used`. The others remain from a crash, before the database referred
   * to them or after it had stopped doing so.
   */
  static async open(node: string, used: readonly RowFile[]): Promise<RowFiles> {
    const directory = join(node, "rows");
    if ((await mkdir(directory, { recursive: true, mode: 0o700 })) !== undefined) await syncDirectory(node);
    const names = new Set(used.map(({ number }) => nameOf(number)));
    for (const name of await readdir(directory)) if (!names.has(name)) await rm(join(directory, name));
    return new RowFiles(node, directory, Math.max(0, ...used.map(({ number }) => number)) + 1);
  }

  /** True when the disk has free space for `bytes`, and for as many that others write at the same time. */
  async haveSpaceFor(bytes: number): Promise<boolean> {
    const { bavail, bsize } = await statfs(this.#directory);
    return bavail * bsize > 2 * bytes;
  }

  begin(): Promise<RowFileWriter> {
    const number = this.#next++;
    return RowFileWriter.begin(join(this.#directory, nameOf(number)), number);
  }

  /** Completes a file. It survives a power failure when the promise resolves. */
  async finish(writer: RowFileWriter, generation: number): Promise<RowFile> {
    const file = await writer.finish(generation);
    await syncDirectory(this.#directory);
    this.#sums.set(file.number, writer.sums);
    return file;
  }

  async abandon(writer: RowFileWriter): Promise<void> {
    await writer.abandon();
    await this.remove(writer);
  }

  /** Deletes a file. Readers that have it open can continue. */
  async remove({ number }: Pick<RowFile, "number">): Promise<void> {
    this.#sums.delete(number);
    await rm(join(this.#directory, nameOf(number)), { force: true });
  }

  async read({ number }: RowFile): Promise<FileHandle> {
    try {
      return await open(join(this.#directory, nameOf(number)), "r");
    } catch (error) {
      throw codeOf(error) === "ENOENT" ? damaged(this.#node, `file ${number} of rows`, "it is gone") : error;
    }
  }

  /** Returns the known checksums of the pages of a file. */
  sumsOf({ number }: RowFile): PageSums {
    return this.#sums.get(number) ?? new Map();
  }
}
