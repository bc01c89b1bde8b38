/**
 * The volume of a VM that is to be created from an archive or as a clone. It is written beside the run directories, and
 * becomes the volume of the VM when it is complete and durable.
 *
 *     UUID.incoming/disk.raw     incomplete; deleted when the daemon starts
 *     UUID/disk.raw              complete
 *
 * In a pool, the file has its final path from the beginning. Only the directory with the link to it is renamed.
 */

import { mkdir, readdir } from "node:fs/promises";
import { basename, dirname, join } from "node:path";

import { UserError } from "../../../base/errors.ts";
import { fallBack, ignore, reportedElsewhere } from "../../../base/os/expected-errors.ts";
import { withFile } from "../../../base/os/open-file.ts";
import { syncDirectory } from "../../../base/os/own-directory.ts";
import { chunkBytes, lengthOf } from "./chunk-reader.ts";
import { ChunkWriter } from "./chunk-writer.ts";
import {
  freeAt,
  hashOf,
  isDiskFull,
  isEqual,
  isFileError,
  receiveVolume,
  type ReceiveOptions,
  sparedBytes,
  unwritable,
} from "./volume-transfer.ts";
import type { RunDir } from "../../driver.ts";
import { copyViewToFile, type ViewCopyOptions } from "../snapshots/view-copy.ts";
import type { PointInTimeView } from "../snapshots/point-in-time-view.ts";
import { deleteRunDirectory, volumePath } from "../../run-directory.ts";
import { noteSize } from "./volume-integrity.ts";
import { deleteLinked, makeVolumeDirectory, poolOf, volumeDirectory } from "./volume-directory.ts";
import { forDraft, openToChange, removeTree, renameToFreeName } from "../permits/destructive-calls.ts";
import { permitDestruction } from "./disk-gate.ts";

const ending = ".incoming";
const otherWorker = "name another worker with --node";
/** Amount of data after which the file is synced, so that the last sync is short. */
const syncEveryBytes = 64 * chunkBytes;

export interface DiskChunk {
  readonly place: number;
  readonly sha256: Uint8Array;
  readonly data: Uint8Array;
}

export interface NewVolume {
  readonly bytes: number;
  /** Size of the data without holes, as far as it is known. */
  readonly dataBytes: number;
  /** A view with the same content. If it can be reflinked, the new volume is complete at once. */
  readonly like?: PointInTimeView | undefined;
  /** Copy `like` if it cannot be reflinked. */
  readonly copying?: Pick<ViewCopyOptions, "onBytes" | "signal"> | undefined;
  /** Fetches the content from another worker. */
  readonly fetching?: Pick<ReceiveOptions, "ask" | "onProgress"> | undefined;
  /** Returns the free disk space in a directory. For tests. */
  readonly freeBytes?: (directory: string) => Promise<number>;
}

export class IncomingVolume {
  readonly #dir: RunDir;
  readonly #draft: RunDir;
  readonly #file: ChunkWriter;
  /** Size of the volume. */
  readonly bytes: number;
  readonly #received = new Set<number>();
  /** True if the volume had its content from the beginning. */
  readonly isFilled: boolean;
  #unsyncedBytes = 0;
  #completion: Promise<void> | null = null;

  readonly #freeBytes: (directory: string) => Promise<number>;

  private constructor(dir: RunDir, file: ChunkWriter, { bytes, freeBytes = freeAt }: NewVolume, isFilled: boolean) {
    this.#dir = dir;
    this.#draft = draftOf(dir);
    this.#file = file;
    this.bytes = bytes;
    this.isFilled = isFilled;
    this.#freeBytes = freeBytes;
  }

  /** Throws `DISK_FULL` if the data does not fit. */
  static async open(dir: RunDir, wanted: NewVolume): Promise<IncomingVolume> {
    const { bytes, dataBytes, freeBytes = freeAt } = wanted;
    const draft = draftOf(dir);
    await mkdir(dirname(dir.path), { recursive: true, mode: 0o700 });
    await mkdir(draft.path, { mode: 0o700 });
    try {
      await makeVolumeDirectory(draft, basename(dir.path));
      const requireSpaceFor = async (more: number) => requireSpace(await freeBytes(volumeDirectory(draft)), more);
      await requireSpaceFor(dataBytes);
      const path = volumePath(draft);
      const isFilled = await fill(path, wanted, requireSpaceFor);
      if (!isFilled) await createSparse(path, bytes);
      const file = await ChunkWriter.open((flags) => openToChange(forDraft(path), path, flags));
      return new IncomingVolume(dir, file, wanted, isFilled);
    } catch (error) {
      const explained = explain(error, draft);
      await removeDraft(draft);
      throw explained;
    }
  }

  async write(chunk: DiskChunk): Promise<void> {
    const { place, data } = chunk;
    await requireIntactChunk(chunk, this.bytes);
    try {
      // Check the free space repeatedly, because the amount of data is not always known in advance.
      if (this.#unsyncedBytes === 0)
        requireSpace(await this.#freeBytes(volumeDirectory(this.#draft)), Math.min(this.bytes, syncEveryBytes));
      if (this.#completion !== null) throw new UserError("WRONG_STATE", "the disk is complete, and takes no more data");
      await this.#file.write(data, place);
      this.#unsyncedBytes += data.length;
      if (this.#unsyncedBytes >= syncEveryBytes) await this.#sync();
    } catch (error) {
      throw explain(error, this.#draft);
    }
    this.#received.add(place);
  }

  /**
   * Makes this the volume of the VM. `chunks` is the number of chunks that were sent. Has no effect on a complete
   * volume, so that a request can be repeated.
   */
  complete(chunks: number): Promise<void> {
    this.#completion ??= this.#complete(chunks).catch((error: unknown) => {
      this.#completion = null;
      throw explain(error, this.#draft);
    });
    return this.#completion;
  }

  /** Instead of `complete`: makes the volume durable, and calls `take`, which moves its file to an existing VM. */
  handOver(chunks: number, take: (file: string) => Promise<void>): Promise<void> {
    this.#completion = this.#syncAll(chunks)
      .then(() => take(volumePath(this.#draft)))
      .catch((error: unknown) => {
        throw explain(error, this.#draft);
      });
    return this.#completion;
  }

  async #syncAll(chunks: number): Promise<void> {
    requireAllChunks(this.#received.size, chunks);
    await this.#sync();
  }

  async #complete(chunks: number): Promise<void> {
    await this.#syncAll(chunks);
    await noteSize(this.#draft);
    await syncDirectory(volumeDirectory(this.#draft));
    // Fails if the directory exists and is not empty, so it never replaces the volume of another VM.
    await renameToFreeName(this.#draft.path, this.#dir.path);
    await syncDirectory(dirname(this.#dir.path));
  }

  /** Deletes the complete volume, because its VM was not created. */
  async withdraw(): Promise<void> {
    this.#completion = null;
    await deleteRunDirectory(await permitDestruction(this.#dir, { kind: "withdraw" }));
  }

  /** Deletes what has arrived, unless it is complete. */
  async close(): Promise<void> {
    // The client may have gone while its last request is in progress.
    await this.#completion?.catch(reportedElsewhere);
    await this.#file.close();
    await removeDraft(this.#draft);
  }

  async #sync(): Promise<void> {
    this.#unsyncedBytes = 0;
    await this.#file.sync();
  }
}

/** A chunk does not have its length or its hash. */
export class DamagedChunk extends UserError {}

/** `bytes` is the size of the volume. */
export async function requireIntactChunk({ place, sha256, data }: DiskChunk, bytes: number): Promise<void> {
  if (data.length === 0 || data.length !== lengthOf(place, bytes) || !isEqual(sha256, await hashOf(data)))
    throw new DamagedChunk("UNREACHABLE", `the disk arrived damaged at ${place} MiB`);
}

export function requireAllChunks(received: number, sent: number): void {
  if (received !== sent) throw new UserError("UNREACHABLE", `${received} of ${sent} MiB of the disk arrived`);
}

/**
 * Creates the volume with its content, if that is here or can be fetched. Returns false and creates nothing if the
 * client must send it.
 */
async function fill(
  path: string,
  { like, copying, fetching }: NewVolume,
  requireSpace: ViewCopyOptions["requireSpace"],
): Promise<boolean> {
  if (fetching !== undefined) {
    await receiveVolume({ path, other: otherWorker, ...fetching });
    return true;
  }
  if (like === undefined) return false;
  if (copying !== undefined) await copyViewToFile(like, path, { ...copying, requireSpace });
  else if ((await like.reflinkTo?.(path)) !== true) return false;
  else await like.check();
  return true;
}

async function createSparse(path: string, bytes: number): Promise<void> {
  await withFile(path, "wx", (file) => file.truncate(bytes));
}

function draftOf(dir: RunDir): RunDir {
  return { path: dir.path + ending, pools: dir.pools };
}

/** If the pool is unavailable, the draft stays until the next start of the daemon. */
async function removeDraft(draft: RunDir): Promise<void> {
  await deleteLinked(forDraft(draft.path), draft).catch(ignore("POOL_UNAVAILABLE"));
  if (poolOf(draft) === null) await removeTree(forDraft(draft.path), draft.path);
}

/** Deletes the incomplete volumes that an earlier daemon left in `parent`: those in `pool`, or those in none. */
export async function removeIncomingVolumes(parent: string, pool: string | null = null): Promise<void> {
  const names = await readdir(parent).catch(fallBack([], "absent"));
  const drafts = names.filter((name) => name.endsWith(ending)).map((name) => ({ path: join(parent, name) }));
  for (const draft of drafts) if (poolOf(draft) === pool) await removeDraft(draft);
}

function requireSpace(freeBytes: number, bytes: number): void {
  const free = freeBytes - sparedBytes;
  if (free < bytes) throw diskFull(`${mebibytes(bytes)} MiB are needed, ${mebibytes(free)} MiB are free`);
}

const mebibytes = (bytes: number): number => Math.max(0, Math.ceil(bytes / chunkBytes));

function explain(error: unknown, draft: RunDir): unknown {
  const directory = poolOf(draft) ?? dirname(draft.path);
  if (isDiskFull(error)) return diskFull("its file system is full");
  return isFileError(error) ? unwritable(directory, error, otherWorker) : error;
}

function diskFull(why: string): UserError {
  return new UserError("DISK_FULL", `the disk of the VM does not fit on this worker: ${why}`, {
    next: `Free up space there, or ${otherWorker}.`,
  });
}
