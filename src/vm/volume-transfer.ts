/**
 * Copies a volume from one worker to another, in chunks of 1 MiB. For each section of the volume, the receiver sends
 * the hashes of the chunks that it has, and the sender answers with the chunks that differ. So an interrupted copy can
 * be resumed, and if the receiver has an older copy, only the changes are sent.
 *
 *     disk.raw.part    the incomplete copy; no VM starts from it
 *     disk.raw         the complete copy: verified, synced, then renamed
 */

import { webcrypto } from "node:crypto";
import { constants } from "node:fs";
import { type FileHandle, open, rename, rm, stat, statfs } from "node:fs/promises";
import { dirname } from "node:path";

import { returnMemory, takeMemory } from "../base/chunk-memory.ts";
import { UserError } from "../base/errors.ts";
import { syncDirectory } from "../system/own-directory.ts";
import { writeAll } from "../system/write-all.ts";
import { chunkBytes, ChunkReader, lengthOf, zeros } from "./chunk-reader.ts";

export const hashBytes = 32;
/** Number of chunks in a section. It limits the hashes that both sides keep in memory. */
export const sectionChunks = 256;
/** Amount of data after which a copy is synced. */
const syncEveryBytes = 64 * chunkBytes;
/** Disk space that a copy must leave free, because the log needs it. */
export const sparedBytes = 64 * 1024 * 1024;

/**
 * Request for the chunks of a section, which begins with chunk `first`. `hashes` contains the hashes of the receiver's
 * chunks one after another; a hash of zeros stands for a hole.
 */
export interface SectionRequest {
  readonly first: number;
  readonly hashes: Uint8Array;
}

/** Part of the answer to a `SectionRequest`. */
export type VolumePiece =
  /** Always the first part. */
  | { readonly kind: "size"; readonly bytes: number }
  /** A chunk that differs. `data` is empty if the chunk contains only zeros. */
  | { readonly kind: "chunk"; readonly place: number; readonly sha256: Uint8Array; readonly data: Uint8Array }
  /** Always the last part. `sha256` is the hash of the hashes of all chunks in the section. */
  | { readonly kind: "end"; readonly sha256: Uint8Array };

export interface VolumeProgress {
  readonly bytes: number;
  readonly total: number;
  /** Number of bytes that the sender had to send. */
  readonly sent: number;
}

/** Answers a request for a section. If a VM uses the volume, the caller must also get what it writes meanwhile. */
export async function* readSection(path: string, request: SectionRequest): AsyncGenerator<VolumePiece> {
  // The data must be durable here as well; otherwise a power failure could make the two copies differ.
  await syncVolume(path);
  const { size } = await stat(path);
  if (request.hashes.length === 0) return yield { kind: "size", bytes: size };
  const reader = await ChunkReader.open(path);
  try {
    yield* sectionOf(reader, size, request);
  } finally {
    await reader.close();
  }
}

/** Makes the data of a volume durable before it is copied. */
export async function syncVolume(path: string): Promise<void> {
  const file = await open(path, "r").catch((error: NodeJS.ErrnoException) => {
    throw error.code === "ENOENT" ? new UserError("NOT_FOUND", `the disk ${path} is missing`) : unreadable("", error);
  });
  try {
    await file.sync();
  } catch (error) {
    throw unreadable("", error as Error);
  } finally {
    await file.close();
  }
}

/** Source of the chunks of a volume. The result of `read` is valid until the next call. */
export type ChunkSource = Pick<ChunkReader, "read">;

/** Reads a chunk. If the volume cannot be read, the error says where it is damaged. */
export async function readChunk(source: ChunkSource, index: number, size: number): Promise<Buffer> {
  try {
    return await source.read(index, size);
  } catch (error) {
    throw error instanceof UserError ? error : unreadable(` at ${index} MiB`, error as Error);
  }
}

/** Sends the chunks of a section that differ from those of the caller. */
export async function* sectionOf(
  source: ChunkSource,
  size: number,
  { first, hashes }: SectionRequest,
): AsyncGenerator<VolumePiece> {
  yield { kind: "size", bytes: size };
  if (hashes.length === 0) return;
  const own = new Uint8Array(hashes.length);
  for await (const chunk of hashedChunks(source, size, first, hashes.length / hashBytes)) {
    const slot = chunk.place - first;
    own.set(chunk.sha256, slot * hashBytes);
    if (isEqual(chunk.sha256, slotOf(hashes, slot))) returnMemory(chunk.data);
    else yield chunk;
  }
  yield { kind: "end", sha256: await digest(own) };
}

export type Chunk = Extract<VolumePiece, { kind: "chunk" }>;

/** Reads and hashes chunks. While one is hashed, the next one is read. */
async function* hashedChunks(source: ChunkSource, size: number, first: number, count: number): AsyncGenerator<Chunk> {
  let before: Promise<Chunk> | undefined;
  for (let place = first; place < first + count; place += 1) {
    const read = await readChunk(source, place, size);
    // What was read is valid until the next call.
    const data = isZero(read) ? noBytes : copyOf(read);
    const chunk = hashOf(data).then((sha256): Chunk => ({ kind: "chunk", place, sha256, data }));
    if (before !== undefined) yield await before;
    before = chunk;
  }
  if (before !== undefined) yield await before;
}

function copyOf(chunk: Buffer): Buffer {
  const copy = takeMemory(chunk.length);
  copy.set(chunk);
  return copy;
}

export interface ReceiveOptions {
  /** Path of the complete copy. An older copy at this path is replaced when the new one is complete. */
  readonly path: string;
  /** Path of an older copy that stays. Default: `path`. */
  readonly older?: string;
  /** Puts the complete and durable copy at `path`. Default: a rename. */
  readonly place?: (file: string) => Promise<void>;
  readonly ask: (request: SectionRequest) => AsyncIterable<VolumePiece>;
  readonly onProgress?: ((progress: VolumeProgress) => void) | undefined;
  /** How a user can use another worker if this one cannot store the volume. Default: move the VM. */
  readonly other?: string;
  /** Returns the free disk space at `path`. For tests. */
  readonly freeBytes?: () => Promise<number>;
}

/**
 * Receives a volume. Resolves when it is complete and durable. An interrupted copy is kept, so that it can be resumed,
 * unless the disk of this worker is full.
 */
export async function receiveVolume(options: ReceiveOptions): Promise<VolumeProgress> {
  const { path, other = "move the VM to another worker" } = options;
  const part = `${path}.part`;
  const copy = await IncompleteCopy.open(options, part);
  let progress: VolumeProgress;
  try {
    progress = await copy.run();
  } catch (error) {
    // The chunks of an incomplete section count as progress, too.
    options.onProgress?.(copy.progress);
    const directory = dirname(dirname(path));
    const isFull = isDiskFull(error) || (error instanceof UserError && error.code === "DISK_FULL");
    if (!isFull && !isFileError(error)) throw error;
    await rm(part, { force: true });
    if (!isFull) throw unwritable(directory, error as Error, other);
    throw new UserError("DISK_FULL", `its disk does not fit into ${directory}`, {
      next: `Make room there, or ${other}.`,
    });
  } finally {
    await copy.close();
  }
  await (options.place?.(part) ?? rename(part, path));
  await syncDirectory(dirname(path));
  return progress;
}

class IncompleteCopy {
  readonly #options: ReceiveOptions;
  readonly #file: FileHandle;
  /** Reads the chunks that an earlier attempt has received. */
  readonly #part: ChunkReader;
  /** An older copy, whose chunks can be used again. */
  #older: ChunkReader | null;
  #total = 0;
  #sent = 0;
  /** The number of chunks in all complete sections. */
  #done = 0;
  #unsyncedBytes = 0;
  #syncing: Promise<void> = Promise.resolve();

  private constructor(options: ReceiveOptions, file: FileHandle, part: ChunkReader, older: ChunkReader | null) {
    this.#options = options;
    this.#file = file;
    this.#part = part;
    this.#older = older;
  }

  static async open(options: ReceiveOptions, part: string): Promise<IncompleteCopy> {
    // The source has all that a missing or unreadable older copy had.
    const older = await ChunkReader.open(options.older ?? options.path).catch(() => null);
    const file = await open(part, constants.O_RDWR | constants.O_CREAT, 0o600);
    return new IncompleteCopy(options, file, await ChunkReader.open(part), older);
  }

  async close(): Promise<void> {
    await this.#file.close();
    await this.#part.close();
    await this.#older?.close();
  }

  async run(): Promise<VolumeProgress> {
    this.#total = await askSize(this.#options.ask);
    const { size } = await this.#file.stat();
    if (size !== this.#total) await this.#file.truncate(this.#total);
    const chunks = Math.ceil(this.#total / chunkBytes);
    for (let first = 0; first < chunks; first += sectionChunks) {
      await this.#checkRoom();
      await this.#receiveSection(first, Math.min(sectionChunks, chunks - first), first * chunkBytes >= size);
      this.#done = Math.min(chunks, first + sectionChunks);
      this.#options.onProgress?.(this.progress);
    }
    await this.#syncing;
    await this.#file.sync();
    await confirmSize(this.#options.ask, this.#total);
    return this.progress;
  }

  get progress(): VolumeProgress {
    return { bytes: Math.min(this.#total, this.#done * chunkBytes), total: this.#total, sent: this.#sent };
  }

  /** Receives a section. `isNew` is true if no earlier attempt has received a part of it. */
  async #receiveSection(first: number, count: number, isNew: boolean): Promise<void> {
    const here = isNew ? new Uint8Array(count * hashBytes) : await hashesOf(this.#part, first, count, this.#total);
    const known = await this.#withOlder(here, first, count);
    const wanted = await fetchSection(this.#options.ask, this.#total, { first, hashes: known }, (chunk) =>
      this.#store(chunk, slotOf(here, chunk.place - first)),
    );
    await this.#copyFromOlder(here, wanted, first, count);
  }

  /** Returns the hashes of the received chunks, and those of the older copy for the other chunks. */
  async #withOlder(here: Uint8Array, first: number, count: number): Promise<Uint8Array> {
    if (this.#older === null) return here;
    const older = await hashesOf(this.#older, first, count, this.#total).catch(() => null);
    // The source has all that an unreadable older copy had.
    if (older === null) {
      await this.#older.close();
      this.#older = null;
      return here;
    }
    for (let slot = 0; slot < count; slot += 1)
      if (!isHole(slotOf(here, slot))) older.set(slotOf(here, slot), slot * hashBytes);
    return older;
  }

  /** Writes a chunk. `before`: hash of the chunk that the file has; it is replaced. */
  async #store({ place, sha256, data }: Chunk, before: Uint8Array): Promise<void> {
    const chunk = data.length === 0 ? zeros.subarray(0, lengthOf(place, this.#total)) : data;
    this.#sent += data.length;
    // Leave holes as they are, so that they need no disk space.
    if (!isHole(sha256) || !isHole(before)) await this.#write(chunk, place);
    before.set(sha256);
  }

  /**
   * Data is synced while more arrives. Otherwise the last sync would take long, and the log of the daemon would wait
   * for it.
   */
  async #write(chunk: Uint8Array, index: number): Promise<void> {
    await writeAll(this.#file, chunk, index * chunkBytes);
    this.#unsyncedBytes += chunk.length;
    if (this.#unsyncedBytes < syncEveryBytes) return;
    this.#unsyncedBytes = 0;
    await this.#syncing;
    this.#syncing = this.#file.datasync();
    this.#syncing.catch(() => undefined); // the next sync waits for this one
  }

  /** Copies the chunks that the sender has omitted because the older copy contains them. */
  async #copyFromOlder(here: Uint8Array, wanted: Uint8Array, first: number, count: number): Promise<void> {
    if (this.#older === null) return;
    for (let slot = 0; slot < count; slot += 1) {
      const sha256 = slotOf(wanted, slot);
      if (isEqual(sha256, slotOf(here, slot))) continue;
      const chunk = await this.#older.read(first + slot, this.#total);
      if (!isEqual(sha256, await hashOf(chunk))) throw damaged(first + slot);
      await this.#write(chunk, first + slot);
    }
  }

  async #checkRoom(): Promise<void> {
    const free = this.#options.freeBytes ?? (() => freeAt(dirname(this.#options.path)));
    if ((await free()) < sparedBytes) throw new UserError("DISK_FULL", "too little room is left");
  }
}

export async function askSize(ask: ReceiveOptions["ask"]): Promise<number> {
  for await (const piece of ask({ first: 0, hashes: noBytes })) if (piece.kind === "size") return piece.bytes;
  throw brokenOff();
}

/**
 * Must follow the last section. The sender answers only while its volume may be copied. If it still answers, no section
 * was read from a volume that changed unnoticed.
 */
export async function confirmSize(ask: ReceiveOptions["ask"], total: number): Promise<void> {
  if ((await askSize(ask)) !== total) throw sizeChanged();
}

/**
 * Fetches and verifies the chunks of a section that differ, and calls `store` with each; two calls may overlap. Returns
 * the hashes of the sender's chunks.
 */
export async function fetchSection(
  ask: ReceiveOptions["ask"],
  total: number,
  { first, hashes }: SectionRequest,
  store: (chunk: Chunk) => Promise<void>,
): Promise<Uint8Array> {
  const wanted = Uint8Array.from(hashes);
  const verifyAndStore = async (chunk: Chunk): Promise<void> => {
    const { place, sha256, data } = chunk;
    const hasLength = data.length === 0 || data.length === lengthOf(place, total);
    if (!hasLength || !isEqual(sha256, await hashOf(data))) throw damaged(place);
    await store(chunk);
    returnMemory(data);
  };
  const storing = new Pair();
  let isWhole = false;
  try {
    for await (const piece of ask({ first, hashes })) {
      if (piece.kind === "size" && piece.bytes !== total) throw sizeChanged();
      if (piece.kind === "chunk") {
        const slot = piece.place - first;
        if (slot < 0 || slot >= hashes.length / hashBytes) throw damaged(piece.place);
        // Once the chunk is stored, the memory of the piece is used again.
        wanted.set(piece.sha256, slot * hashBytes);
        await storing.add(verifyAndStore(piece));
      }
      if (piece.kind === "end") {
        if (!isEqual(piece.sha256, await digest(wanted))) throw damaged(first);
        isWhole = true;
      }
    }
  } finally {
    await storing.settled();
  }
  if (!isWhole) throw brokenOff();
  return wanted;
}

/** Runs two tasks at a time: a chunk is verified while the one before is written. */
class Pair {
  #before: Promise<void> = Promise.resolve();
  #latest: Promise<void> = Promise.resolve();

  /** Resolves when another task may begin. Rejects if an earlier task has failed. */
  add(task: Promise<void>): Promise<void> {
    task.catch(() => undefined); // a later call, or `settled`, reports it
    this.#before = this.#latest;
    this.#latest = task;
    return this.#before;
  }

  /** Waits for both tasks. Rejects if one has failed. */
  async settled(): Promise<void> {
    await Promise.allSettled([this.#before, this.#latest]);
    await Promise.all([this.#before, this.#latest]);
  }
}

const noBytes = new Uint8Array(0);

export async function freeAt(directory: string): Promise<number> {
  const { bavail, bsize } = await statfs(directory);
  return bavail * bsize;
}

/** Returns the hashes of these chunks as they are in the file now. */
export async function hashesAt(path: string, places: readonly number[]): Promise<Uint8Array> {
  const { size } = await stat(path);
  const reader = await ChunkReader.open(path);
  try {
    const hashes = new Uint8Array(places.length * hashBytes);
    for (const [slot, place] of places.entries())
      hashes.set(await hashOf(await readChunk(reader, place, size)), slot * hashBytes);
    return hashes;
  } finally {
    await reader.close();
  }
}

export async function hashesOf(reader: ChunkReader, first: number, count: number, total: number): Promise<Uint8Array> {
  const hashes = new Uint8Array(count * hashBytes);
  for (let slot = 0; slot < count; slot += 1)
    hashes.set(await hashOf(await reader.read(first + slot, total)), slot * hashBytes);
  return hashes;
}

/** Returns the hash of a chunk. For a chunk of zeros it is zero, so that holes are neither stored nor sent. */
export async function hashOf(chunk: Uint8Array): Promise<Uint8Array> {
  return isZero(chunk) ? new Uint8Array(hashBytes) : digest(chunk);
}

export function isZero(chunk: Uint8Array): boolean {
  return chunk.buffer === zeros.buffer || Buffer.compare(chunk, zeros.subarray(0, chunk.length)) === 0;
}

/** Computes a hash in another thread, so that the daemon is not blocked. */
async function digest(bytes: Uint8Array): Promise<Uint8Array> {
  return new Uint8Array(await webcrypto.subtle.digest("SHA-256", bytes));
}

export function slotOf(hashes: Uint8Array, slot: number): Uint8Array {
  return hashes.subarray(slot * hashBytes, (slot + 1) * hashBytes);
}

export function isEqual(one: Uint8Array, other: Uint8Array): boolean {
  return Buffer.compare(one, other) === 0;
}

export function isHole(sha256: Uint8Array): boolean {
  return isEqual(sha256, zeros.subarray(0, hashBytes));
}

function damaged(index: number): UserError {
  return new UserError("UNREACHABLE", `the disk arrived damaged at ${index} MiB`, {
    next: "The disk itself is unchanged. Check the memory, the disk and the network of both workers.",
  });
}

function unreadable(where: string, error: Error): UserError {
  return new UserError("DISK_FAILED", `the disk cannot be read${where}: ${error.message}`, {
    next: "It stays on its worker. Save what can be read, or use an older copy: see `blixard volume list`.",
  });
}

/** True if an operation on a file has failed. */
export function isFileError(error: unknown): error is NodeJS.ErrnoException {
  return error instanceof Error && "syscall" in error;
}

export function isDiskFull(error: unknown): boolean {
  const { code } = error as NodeJS.ErrnoException;
  return code === "ENOSPC" || code === "EDQUOT";
}

/** Error for a file system that fails while it gets a copy. `other`: how to use another one. */
export function unwritable(directory: string, error: Error, other: string): UserError {
  return new UserError("DISK_FAILED", `the copy of the disk cannot be stored in ${directory}: ${error.message}`, {
    next: `The disk itself is unchanged. Check the file system of the copy, or ${other}.`,
  });
}

function sizeChanged(): UserError {
  return new UserError("CONFLICT", "the size of the disk changed while it was copied");
}

function brokenOff(): UserError {
  return new UserError("UNREACHABLE", "the sender stopped before the end of the disk");
}
