/**
 * A patch for a replica while it is received (`volume-patch.ts`). Only the daemon that has begun a draft commits it.
 * That daemon has had the files open since before their first write, so the kernel tells it of each write that is lost,
 * and there was no power cut.
 */

import type { BigIntStats } from "node:fs";
import { type FileHandle, mkdir, open, stat } from "node:fs/promises";
import { dirname, join } from "node:path";

import { UserError } from "../../../base/errors.ts";
import { logUnexpected, reportedElsewhere } from "../../../base/os/expected-errors.ts";
import { SerialQueue } from "../../../base/serial-queue.ts";
import type { Chunk, Section } from "../../../base/os/disk-section.ts";
import { syncDirectory } from "../../../base/os/own-directory.ts";
import { chunkBytes, ChunkReader } from "../volumes/chunk-reader.ts";
import { chunkRecordBytes, clusterBytes, writeChunk, writeEmptyImage } from "./patch-files.ts";
import { commitPatch, patchDirectory, patchFiles, removeDraft, requirePatchSpace } from "./volume-patch.ts";
import { confirmSize, hashSection, type ReceiveOptions, SectionFetcher } from "../volumes/volume-transfer.ts";
import { otherNamesOfVolume } from "../volumes/volume-names.ts";
import type { DiskPermit, RunDir } from "../../driver.ts";

/** Number of chunks after which the draft is synced, and the free space is checked. */
const checkEveryChunks = 16;

export class PatchDraft {
  readonly #volume: string;
  readonly #former: BigIntStats;
  /** The size of the copy after the patch. */
  readonly bytes: number;
  readonly #chunks: FileHandle;
  readonly #blocks: FileHandle;
  #chunkCount = 0;
  #chunksEnd = 0;
  /** The kernel reports a lost write only once, so syncs do not overlap, and none succeeds after a failure. */
  readonly #syncs = new SerialQueue();
  #failure: Error | null = null;
  #isClosed = false;

  private constructor(volume: string, former: BigIntStats, bytes: number, chunks: FileHandle, blocks: FileHandle) {
    this.#volume = volume;
    this.#former = former;
    this.bytes = bytes;
    this.#chunks = chunks;
    this.#blocks = blocks;
  }

  /** Nothing else may write the copy `volume` until the draft is closed. */
  static async begin(volume: string, bytes: number): Promise<PatchDraft> {
    // The patch omits what the copy has, so that must survive a power cut.
    const copy = await open(volume, "r");
    const former = await copy
      .sync()
      .then(() => copy.stat({ bigint: true }))
      .finally(() => copy.close());
    const directory = patchDirectory(volume);
    await removeDraft(volume);
    await mkdir(directory, { mode: 0o700 });
    const opened: FileHandle[] = [];
    const create = async (name: string): Promise<FileHandle> => {
      const file = await open(join(directory, name), "wx", 0o600);
      opened.push(file);
      return file;
    };
    try {
      const chunks = await create(patchFiles.chunks);
      const blocks = await create(patchFiles.blocks);
      await writeEmptyImage(blocks, bytes);
      await Promise.all([chunks.sync(), ...[directory, dirname(volume)].map((path) => syncDirectory(path))]);
      return new PatchDraft(volume, former, bytes, chunks, blocks);
    } catch (error) {
      for (const file of opened) await file.close();
      await removeDraft(volume);
      throw error;
    }
  }

  /** The image to which QEMU sends blocks. */
  get imagePath(): string {
    return join(patchDirectory(this.#volume), patchFiles.blocks);
  }

  /** Fetches the chunks whose hashes differ. Both workers read their file once, and at the same time. */
  async compare(ask: ReceiveOptions["ask"]): Promise<void> {
    await confirmSize(ask, this.bytes);
    const count = Math.ceil(this.bytes / chunkBytes);
    const reader = await ChunkReader.open(this.#volume);
    const hashFrom = (first: number): Promise<Section> => {
      const section = hashSection(reader, first, count, this.bytes);
      section.catch(reportedElsewhere); // the loop reports it
      return section;
    };
    const fetcher = new SectionFetcher(ask, this.bytes);
    let next = hashFrom(0);
    try {
      for (let known = await next; known.first < count; known = await next) {
        next = hashFrom(known.until);
        await fetcher.fetch(known, (chunk) => this.#store(chunk));
      }
    } finally {
      await next.catch(logUnexpected);
      await reader.close();
    }
    await this.check();
    await confirmSize(ask, this.bytes);
  }

  async #store({ place, data }: Chunk): Promise<void> {
    const offset = this.#chunksEnd;
    this.#chunksEnd += chunkRecordBytes(data);
    const isCheckDue = ++this.#chunkCount % checkEveryChunks === 0;
    await writeChunk(this.#chunks, offset, place, data);
    if (isCheckDue) await this.check();
  }

  /** Syncs what has arrived. Throws if a write is lost, or if too little space would be left to apply the chunks. */
  async check(): Promise<void> {
    await this.#sync();
    await requirePatchSpace(this.#volume, this.#chunksEnd);
  }

  #sync(): Promise<void> {
    return this.#syncs.run(async () => {
      if (this.#isClosed) return;
      try {
        await Promise.all([this.#chunks.sync(), this.#blocks.sync()]);
      } catch (error) {
        this.#failure ??= error as Error;
      }
      if (this.#failure !== null) throw this.#failure;
    });
  }

  /**
   * Applies the patch to the replica. QEMU has sent `sentBytes` to the image, whose server must have ended. A killed
   * server loses qcow2 table entries, so the patch is refused unless the tables cover `sentBytes`.
   */
  async commit(permit: DiskPermit, sentBytes: number): Promise<void> {
    const { bytes } = this;
    const formerBytes = Number(this.#former.size);
    const marker = { formerBytes, bytes, chunks: this.#chunkCount, blocks: Math.ceil(sentBytes / clusterBytes) };
    await this.#sync();
    await commitPatch(permit, this.#volume, marker, () => this.#requireOwnFile(permit.dir));
  }

  async #requireOwnFile(dir: RunDir): Promise<void> {
    const { ino, size, mtimeNs, nlink } = await stat(this.#volume, { bigint: true });
    const former = this.#former;
    if (this.#isClosed || ino !== former.ino || size !== former.size || mtimeNs !== former.mtimeNs)
      throw new UserError("CONFLICT", "the copy of the disk has changed during its resync");
    if (nlink !== 1n || (await otherNamesOfVolume(dir)).length > 0)
      throw new UserError("CONFLICT", "the copy of the disk has become a snapshot during its resync");
  }

  /** Deletes the patch, unless it is committed and not complete. */
  async close(): Promise<void> {
    await this.#syncs.run(async () => {
      this.#isClosed = true;
      await Promise.all([this.#chunks.close(), this.#blocks.close()]);
    });
    await removeDraft(this.#volume);
  }
}
