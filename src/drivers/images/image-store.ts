/**
 * Stores the files of images on this node. The name of a file is its SHA-256. It gets this name only when it is
 * complete, verified and durable; until then it has another path.
 *
 *     blobs/SHA256          complete files (0600)
 *     partial/SHA256        incomplete files, whose transfer can be resumed
 *     spare/SHA256          copies of disks for the next VMs (`spare-disk.ts`)
 */

import { createHash } from "node:crypto";
import { type FileHandle, mkdir, open, readdir, rename, rm, stat, statfs, truncate } from "node:fs/promises";
import { join } from "node:path";

import { UserError } from "../../base/errors.ts";
import { fallBack } from "../../base/os/expected-errors.ts";
import { SerialQueues } from "../../base/serial-queue.ts";
import type { ImageBlob } from "../../core/state-machine/model/vms/image-record.ts";
import { withFile } from "../../base/os/open-file.ts";
import { syncDirectory } from "../../base/os/own-directory.ts";
import { writeAll } from "../../base/os/write-all.ts";
import { isAllZero, type SparsePiece } from "../../base/zero-runs.ts";
import { renameToFreeName } from "../disks/permits/destructive-calls.ts";

/** Size of the pieces in which files are read and sent. It limits the memory that a transfer needs. */
export const pieceBytes = 256 * 1024;
/** The longest run of zeros in one piece. The receiver takes a long silence for a failure. */
const mostZeros = 64 * 1024 * 1024;
/** Disk space that images must leave free, because the log needs it. */
const sparedBytes = 64 * 1024 * 1024;

/** State of a file: complete, missing, or with content that does not match its name. */
export type BlobState = "whole" | "absent" | "damaged";

export class ImageStore {
  readonly #directory: string;
  /** Operations on the same file run one after another. */
  readonly #queues = new SerialQueues<string>();

  constructor(directory: string) {
    this.#directory = directory;
  }

  /** Returns the path that the complete file has or will have. */
  pathOf(sha256: string): string {
    return join(this.#directory, "blobs", named(sha256));
  }

  /** Reads and verifies the whole file. */
  async check({ sha256, bytes }: ImageBlob, signal?: AbortSignal): Promise<BlobState> {
    const size = await sizeOf(this.pathOf(sha256));
    if (size === null) return "absent";
    return size === bytes && (await hashOf(this.pathOf(sha256), signal)) === sha256 ? "whole" : "damaged";
  }

  /**
   * True when a file with this name and size exists. Its content is verified when it is received and when it is used.
   */
  async has({ sha256, bytes }: ImageBlob): Promise<boolean> {
    return (await sizeOf(this.pathOf(sha256))) === bytes;
  }

  /** Returns how many bytes of the file are stored: all if it is complete. */
  async received(blob: ImageBlob): Promise<number> {
    if (await this.has(blob)) return blob.bytes;
    return this.#begun(blob);
  }

  /**
   * The offset at which a partial transfer continues. A partial file with all its bytes begins again at 0: its sync
   * failed or was never reached, and after a failed sync the bytes can be read although they are not on disk.
   */
  async #begun({ sha256, bytes }: ImageBlob): Promise<number> {
    const size = (await sizeOf(this.#partial(sha256))) ?? 0;
    return size < bytes ? size : 0;
  }

  /**
   * Appends a piece that begins at byte `offset`, and `zeros` zero bytes as a hole. The last piece completes the file.
   * Returns how many bytes are stored.
   * A piece at another offset is ignored. Throws `IMAGE_DAMAGED` and deletes the file if its content does not match its
   * hash.
   */
  append(blob: ImageBlob, offset: number, data: Uint8Array, zeros = 0): Promise<number> {
    return this.#queues.run(blob.sha256, async () => {
      if (await this.has(blob)) return blob.bytes;
      const here = await this.received(blob);
      const end = here + data.length + zeros;
      if (offset !== here || end === here) return here;
      if (end > blob.bytes)
        throw new UserError("INVALID_ARGUMENT", `sha256:${blob.sha256}: the piece is longer than the rest of the file`);
      if (here === 0) await this.#freeUpSpace(blob.bytes);
      await this.#write(blob.sha256, here, [data]);
      if (zeros > 0) await truncate(this.#partial(blob.sha256), end);
      return end === blob.bytes ? this.#complete(blob) : end;
    });
  }

  /**
   * Downloads the missing part of a file. `from` returns the bytes from an offset on. With `force`, the file is
   * downloaded again even if it exists. `onBytes` is called with the number of bytes that are stored.
   */
  fetch(
    blob: ImageBlob,
    from: (offset: number) => AsyncIterable<Uint8Array>,
    onBytes: (bytes: number) => void,
    force = false,
  ): Promise<void> {
    return this.#queues.run(blob.sha256, async () => {
      if (!force && (await this.has(blob))) return;
      let here = await this.#begun(blob);
      await this.#freeUpSpace(blob.bytes - here);
      onBytes(here);
      const counted = async function* (): AsyncGenerator<Uint8Array> {
        for await (const piece of from(here)) {
          if (here + piece.length > blob.bytes) throw damaged(blob.sha256, "more data arrived than it has");
          yield piece;
          onBytes((here += piece.length));
        }
      };
      if (here < blob.bytes) await this.#write(blob.sha256, here, counted());
      if (here < blob.bytes)
        throw new UserError("UNREACHABLE", `sha256:${blob.sha256} broke off after ${here} of ${blob.bytes} bytes`);
      await this.#complete(blob);
    });
  }

  /**
   * Yields the bytes of a complete file from `offset` on, in pieces. Throws `NOT_FOUND` if this node does not have it.
   */
  async *read(sha256: string, offset: number, countsZeros = false): AsyncGenerator<SparsePiece> {
    const file = await open(this.pathOf(sha256), "r").catch((error: NodeJS.ErrnoException) => {
      throw error.code === "ENOENT" ? new UserError("NOT_FOUND", `this node does not hold sha256:${sha256}`) : error;
    });
    try {
      let zeros = 0;
      for await (const piece of piecesOf(file, offset)) {
        const isCounted = countsZeros && isAllZero(piece);
        if (isCounted) zeros += piece.length;
        if (isCounted && zeros < mostZeros) continue;
        if (zeros > 0) yield { zeros };
        zeros = 0;
        if (!isCounted) yield { data: Buffer.from(piece) };
      }
      if (zeros > 0) yield { zeros };
    } finally {
      await file.close();
    }
  }

  /** Deletes the file, whether complete or partial. Does nothing if it does not exist. */
  remove(sha256: string): Promise<void> {
    return this.#queues.run(sha256, async () => {
      await rm(this.pathOf(sha256), { force: true });
      await rm(this.#partial(sha256), { force: true });
      for (const spare of [sha256, `${sha256}.new`]) await rm(join(this.#directory, "spare", spare), { force: true });
    });
  }

  /** Returns all files, complete or partial, with the time of their last change in milliseconds since the epoch. */
  async list(): Promise<readonly { readonly sha256: string; readonly changedMs: number }[]> {
    const found = new Map<string, number>();
    for (const folder of ["blobs", "partial"]) {
      const names = await readdir(join(this.#directory, folder)).catch(fallBack([], "absent"));
      for (const name of names) {
        const changedMs = await stat(join(this.#directory, folder, name)).then(
          (it) => it.mtimeMs,
          fallBack(null, "absent"),
        );
        if (changedMs !== null && isSha256(name)) found.set(name, Math.max(changedMs, found.get(name) ?? 0));
      }
    }
    return [...found].map(([sha256, changedMs]) => ({ sha256, changedMs }));
  }

  #partial(sha256: string): string {
    return join(this.#directory, "partial", named(sha256));
  }

  async #freeUpSpace(bytes: number): Promise<void> {
    await mkdir(join(this.#directory, "blobs"), { recursive: true, mode: 0o700 });
    await mkdir(join(this.#directory, "partial"), { recursive: true, mode: 0o700 });
    const { bavail, bsize } = await statfs(this.#directory);
    if (bavail * bsize - sparedBytes >= bytes) return;
    throw new UserError("DISK_FULL", `${bytes} bytes of an image do not fit on the disk of ${this.#directory}`, {
      next: "Remove unused images, or free some space.",
    });
  }

  /**
   * Writes pieces to a partial file. If the source fails, the written part is kept for a later attempt; if the disk is
   * full, it is deleted.
   */
  async #write(
    sha256: string,
    offset: number,
    pieces: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
  ): Promise<void> {
    const path = this.#partial(sha256);
    const file = await open(path, offset === 0 ? "w" : "r+", 0o600);
    let position = offset;
    try {
      for await (const piece of pieces) {
        // The size of the file says where a later attempt continues.
        await (isAllZero(piece) ? file.truncate(position + piece.length) : writeAll(file, piece, position));
        position += piece.length;
      }
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== "ENOSPC") throw error;
      await rm(path, { force: true });
      throw new UserError("DISK_FULL", `the disk of ${this.#directory} is full`, {
        next: "Remove unused images, or free some space.",
      });
    } finally {
      await file.close();
    }
  }

  /** Verifies the partial file as it is on disk, syncs it, renames it and syncs the directory. */
  async #complete({ sha256, bytes }: ImageBlob): Promise<number> {
    const path = this.#partial(sha256);
    const found = await hashOf(path);
    if (found !== sha256) {
      await rm(path, { force: true });
      throw damaged(sha256, `its content is sha256:${found}`);
    }
    await withFile(path, "r", (file) => file.sync());
    await rename(path, this.pathOf(sha256));
    await syncDirectory(join(this.#directory, "blobs"));
    return bytes;
  }
}

/** Returns the SHA-256 of a file in hexadecimal digits. */
export async function hashOf(path: string, signal?: AbortSignal): Promise<string> {
  const hash = createHash("sha256");
  await withFile(path, "r", async (file) => {
    for await (const piece of piecesOf(file, 0)) {
      signal?.throwIfAborted();
      hash.update(piece);
    }
  });
  return hash.digest("hex");
}

/**
 * Copies a raw disk to `offset` and verifies its hash. Pieces that contain only zeros become holes. The copy is
 * written to a draft, synced and renamed, so `to` is either complete or absent, even after a power failure.
 */
export async function copyDisk(from: string, to: string, sha256: string, offset = 0): Promise<void> {
  const draft = `${to}.new`;
  const hash = createHash("sha256");
  {
    await using source = await open(from, "r");
    await using target = await open(draft, "w", 0o600);
    let position = offset;
    for await (const piece of piecesOf(source, 0)) {
      hash.update(piece);
      if (!isAllZero(piece)) await writeAll(target, piece, position);
      position += piece.length;
    }
    await target.truncate(position);
    await target.sync();
  }
  const found = hash.digest("hex");
  if (found === sha256) return renameToFreeName(draft, to);
  await rm(draft, { force: true });
  throw damaged(sha256, `its content is sha256:${found}`);
}

/** Each piece is valid until the next one is read. */
async function* piecesOf(file: FileHandle, offset: number): AsyncGenerator<Buffer> {
  const piece = Buffer.allocUnsafe(pieceBytes);
  for (let position = offset; ;) {
    const { bytesRead } = await file.read(piece, 0, pieceBytes, position);
    if (bytesRead === 0) return;
    position += bytesRead;
    yield piece.subarray(0, bytesRead);
  }
}

async function sizeOf(path: string): Promise<number | null> {
  return stat(path).then((it) => it.size, fallBack(null, "absent"));
}

function isSha256(text: string): boolean {
  return /^[0-9a-f]{64}$/.test(text);
}

/** Validates a hash before it becomes part of a path. */
function named(sha256: string): string {
  if (isSha256(sha256)) return sha256;
  throw new UserError("INVALID_ARGUMENT", `${JSON.stringify(sha256.slice(0, 80))} is not a SHA-256`);
}

export function damaged(sha256: string, how: string): UserError {
  return new UserError("IMAGE_DAMAGED", `sha256:${sha256} is damaged: ${how}`, { next: "Import the image again." });
}
