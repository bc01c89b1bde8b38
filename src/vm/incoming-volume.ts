/**
 * The volume of a VM that is to be created from an archive or as a clone. It is written beside the run directories, and
 * becomes the volume of the VM when it is complete and durable.
 *
 *     UUID.incoming/disk.raw     incomplete; deleted when the daemon starts
 *     UUID/disk.raw              complete
 */

import { type FileHandle, mkdir, open, readdir, rename, rm } from "node:fs/promises";
import { dirname, join } from "node:path";

import { UserError } from "../base/errors.ts";
import { syncDirectory } from "../system/own-directory.ts";
import { writeAll } from "../system/write-all.ts";
import { chunkBytes, lengthOf } from "./chunk-reader.ts";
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
import type { RunDir } from "./driver.ts";
import { copyHeldVolume, type HeldCopyOptions } from "./held-copy.ts";
import type { HeldVolume } from "./held-volume.ts";
import { deleteRunDirectory } from "./run-directory.ts";
import { noteSize } from "./volume-integrity.ts";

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
  /** A volume with this content. If the new one can share its blocks, it is complete at once. */
  readonly like?: HeldVolume | undefined;
  /** Copy `like` if its blocks cannot be shared. */
  readonly copying?: Pick<HeldCopyOptions, "onBytes" | "signal"> | undefined;
  /** Fetches the content from another worker. */
  readonly fetching?: Pick<ReceiveOptions, "ask" | "onProgress"> | undefined;
  /** Returns the free disk space in a directory. For tests. */
  readonly freeBytes?: (directory: string) => Promise<number>;
}

export class IncomingVolume {
  readonly #dir: RunDir;
  readonly #file: FileHandle;
  /** Size of the volume. */
  readonly bytes: number;
  readonly #received = new Set<number>();
  /** True if the volume had its content from the beginning. */
  readonly isFilled: boolean;
  #unsyncedBytes = 0;
  #completion: Promise<void> | null = null;

  readonly #freeBytes: (directory: string) => Promise<number>;

  private constructor(dir: RunDir, file: FileHandle, { bytes, freeBytes = freeAt }: NewVolume, isFilled: boolean) {
    this.#dir = dir;
    this.#file = file;
    this.bytes = bytes;
    this.isFilled = isFilled;
    this.#freeBytes = freeBytes;
  }

  /** Throws `DISK_FULL` if the data does not fit. */
  static async open(dir: RunDir, wanted: NewVolume): Promise<IncomingVolume> {
    const { bytes, dataBytes, freeBytes = freeAt } = wanted;
    const parent = dirname(dir.path);
    await mkdir(parent, { recursive: true, mode: 0o700 });
    requireRoom(await freeBytes(parent), dataBytes);
    const directory = dir.path + ending;
    await mkdir(directory, { mode: 0o700 });
    try {
      const path = join(directory, "disk.raw");
      const isFilled = await fill(path, wanted, async (more) => requireRoom(await freeBytes(parent), more));
      if (!isFilled) await createSparse(path, bytes);
      return new IncomingVolume(dir, await open(path, "r+"), wanted, isFilled);
    } catch (error) {
      await rm(directory, { recursive: true, force: true });
      throw explain(error, parent);
    }
  }

  async write({ place, sha256, data }: DiskChunk): Promise<void> {
    if (data.length === 0 || data.length !== lengthOf(place, this.bytes) || !isEqual(sha256, await hashOf(data)))
      throw new UserError("UNREACHABLE", `the disk arrived damaged at ${place} MiB`);
    try {
      // How much will come is not always known before.
      if (this.#unsyncedBytes === 0)
        requireRoom(await this.#freeBytes(dirname(this.#dir.path)), Math.min(this.bytes, syncEveryBytes));
      await writeAll(this.#file, data, place * chunkBytes);
      this.#unsyncedBytes += data.length;
      if (this.#unsyncedBytes >= syncEveryBytes) await this.#sync();
    } catch (error) {
      throw explain(error, dirname(this.#dir.path));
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
      throw explain(error, dirname(this.#dir.path));
    });
    return this.#completion;
  }

  /** Instead of `complete`: makes the volume durable, and calls `take`, which moves its file to an existing VM. */
  handOver(chunks: number, take: (file: string) => Promise<void>): Promise<void> {
    this.#completion = this.#syncAll(chunks)
      .then(() => take(join(this.#dir.path + ending, "disk.raw")))
      .catch((error: unknown) => {
        throw explain(error, dirname(this.#dir.path));
      });
    return this.#completion;
  }

  async #syncAll(chunks: number): Promise<void> {
    if (this.#received.size !== chunks)
      throw new UserError("UNREACHABLE", `${this.#received.size} of ${chunks} MiB of the disk arrived`);
    await this.#sync();
  }

  async #complete(chunks: number): Promise<void> {
    await this.#syncAll(chunks);
    await noteSize({ path: this.#dir.path + ending });
    await syncDirectory(this.#dir.path + ending);
    // Fails if the directory exists and is not empty, so it never replaces the volume of another VM.
    await rename(this.#dir.path + ending, this.#dir.path);
    await syncDirectory(dirname(this.#dir.path));
  }

  /** Deletes the complete volume, because its VM was not created. */
  async withdraw(): Promise<void> {
    this.#completion = null;
    await deleteRunDirectory(this.#dir);
  }

  /** Deletes what has arrived, unless it is complete. */
  async close(): Promise<void> {
    // The client may have gone while its last request is in progress.
    await this.#completion?.catch(() => undefined);
    await this.#file.close();
    await rm(this.#dir.path + ending, { recursive: true, force: true });
  }

  async #sync(): Promise<void> {
    this.#unsyncedBytes = 0;
    await this.#file.sync();
  }
}

/**
 * Creates the volume with its content, if that is here or can be fetched. Returns false and creates nothing if the
 * client must send it.
 */
async function fill(
  path: string,
  { like, copying, fetching }: NewVolume,
  requireRoom: HeldCopyOptions["requireRoom"],
): Promise<boolean> {
  if (fetching !== undefined) {
    await receiveVolume({ path, other: otherWorker, ...fetching });
    return true;
  }
  if (like === undefined) return false;
  if (copying !== undefined) await copyHeldVolume(like, path, { ...copying, requireRoom });
  else if ((await like.shareTo?.(path)) !== true) return false;
  else await like.check();
  return true;
}

async function createSparse(path: string, bytes: number): Promise<void> {
  const file = await open(path, "wx", 0o600);
  try {
    await file.truncate(bytes);
  } finally {
    await file.close();
  }
}

/** Deletes the incomplete volumes that an earlier daemon left in `parent`. */
export async function removeIncomingVolumes(parent: string): Promise<void> {
  const names = await readdir(parent).catch(() => []);
  for (const name of names.filter((it) => it.endsWith(ending)))
    await rm(join(parent, name), { recursive: true, force: true });
}

function requireRoom(freeBytes: number, bytes: number): void {
  const free = freeBytes - sparedBytes;
  if (free < bytes) throw diskFull(`${mebibytes(bytes)} MiB are needed, ${mebibytes(free)} MiB are free`);
}

const mebibytes = (bytes: number): number => Math.max(0, Math.ceil(bytes / chunkBytes));

function explain(error: unknown, directory: string): unknown {
  if (isDiskFull(error)) return diskFull("its file system is full");
  return isFileError(error) ? unwritable(directory, error, otherWorker) : error;
}

function diskFull(why: string): UserError {
  return new UserError("DISK_FULL", `the disk of the VM does not fit on this worker: ${why}`, {
    next: `Make room there, or ${otherWorker}.`,
  });
}
