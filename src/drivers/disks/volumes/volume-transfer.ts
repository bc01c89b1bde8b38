/**
 * Copies a volume file from one worker to another. A transfer may take hours and be interrupted, and the receiver often
 * has an older copy. So it works by sections (`base/os/disk-section.ts`), and sends only what the receiver lacks:
 *
 * 1. The receiver sends the hashes of the chunks that it has in a section, from an earlier attempt or an older copy.
 * 2. The sender answers with the chunks that differ. The receiver verifies the hash of each, and writes it.
 * 3. After the last section, the receiver syncs the file, and asks the sender for the size once more (`confirmSize`).
 * 4. It renames or installs the file, and syncs the directory.
 *
 *     disk.raw.part    the incomplete copy; no VM starts from it
 *     disk.raw         the complete copy: verified, synced, then renamed
 *
 * The transfer only reads the older copy. A crash leaves the incomplete file, and the next attempt hashes its content
 * again, so it relies on no record of progress.
 */

import { webcrypto } from "node:crypto";
import { constants } from "node:fs";
import { type FileHandle, open, stat, statfs } from "node:fs/promises";
import { dirname } from "node:path";

import { assert } from "../../../base/assert.ts";
import { returnMemory, takeMemory } from "../../../base/chunk-memory.ts";
import { fallBack, reportedElsewhere } from "../../../base/os/expected-errors.ts";
import { UserError } from "../../../base/errors.ts";
import {
  type AskSection,
  asksForSize,
  type Chunk,
  endOf,
  hashBytes,
  holeHash,
  isHole,
  isSparse,
  partOf,
  dataChunksOf,
  type Section,
  sectionChunks,
  SectionClient,
  sectionIn,
  type SectionRequest,
  setHash,
  sizeRequest,
  type VolumePiece,
} from "../../../base/os/disk-section.ts";
import { syncDirectory } from "../../../base/os/own-directory.ts";
import { writeAll } from "../../../base/os/write-all.ts";
import {
  chunkBytes,
  ChunkReader,
  type ChunkSource,
  type DataList,
  isZero,
  lengthOf,
  listData,
  nextDataIn,
  zeros,
} from "./chunk-reader.ts";
import { hashesInThread } from "./file-hashes.ts";
import { removeTemporary, forTemporary, openToChange, renameToFreeName } from "../permits/destructive-calls.ts";

export type { ChunkSource, SectionRequest, VolumePiece };

/** Amount of data after which a copy is synced. */
const syncEveryBytes = 64 * chunkBytes;
/** Disk space that a copy must leave free, because the log needs it. */
export const sparedBytes = 64 * 1024 * 1024;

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
  if (asksForSize(request)) return yield { kind: "size", bytes: size };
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
  request: SectionRequest,
): AsyncGenerator<VolumePiece> {
  yield { kind: "size", bytes: size };
  if (asksForSize(request)) return;
  const asked = sectionIn(request);
  const most = isSparse(request) ? sectionChunks : Infinity;
  const hashes = new Map<number, Uint8Array>();
  let { until } = asked;
  let count = 0;
  for await (const chunk of hashedChunks(source, size, asked, most)) {
    const { place, sha256, data } = chunk;
    setHash(hashes, place, sha256);
    if (++count === most) until = place + 1;
    if (isEqual(sha256, asked.hashes.get(place) ?? holeHash)) returnMemory(data);
    else yield chunk;
  }
  yield endOf(request, { first: asked.first, until, hashes });
}

/**
 * Hashes the first `most` chunks that either side has. While one is hashed, the next one is read. A chunk that the
 * caller has is mostly equal, so these are hashed first and all at once. One that is equal comes without its data.
 */
async function* hashedChunks(source: ChunkSource, size: number, asked: Section, most: number): AsyncGenerator<Chunk> {
  const listed = dataChunksOf(asked).toReversed();
  const end = Math.min(asked.until, Math.ceil(size / chunkBytes));
  const within = dataChunksOf(asked).filter((chunkIndex) => chunkIndex < end);
  const early = await hashesInThread(source, within.slice(0, most), size);
  let before: Promise<Chunk> | undefined;
  for (let next = asked.first, count = 0; count < most; count += 1) {
    const withData = await nextDataIn(source, next, end);
    const own = withData < end ? withData : Infinity;
    const chunkIndex = Math.min(own, listed.at(-1) ?? Infinity);
    if (chunkIndex === Infinity) break;
    if (chunkIndex === listed.at(-1)) listed.pop();
    next = chunkIndex + 1;
    const found = early?.get(chunkIndex);
    const isSame = found !== undefined && isEqual(found, asked.hashes.get(chunkIndex) ?? holeHash);
    const read = chunkIndex === own && !isSame ? await readChunk(source, chunkIndex, size) : zeros;
    // What was read is valid until the next call.
    const data = isZero(read) ? noBytes : copyOf(read);
    const hashing = isSame ? Promise.resolve(found) : hashOf(data);
    const chunk = hashing.then((sha256): Chunk => ({ kind: "chunk", place: chunkIndex, sha256, data }));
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
  /** Path of the complete copy. */
  readonly path: string;
  /** Path of an older copy that stays. Default: `path`. */
  readonly older?: string;
  /** Puts the complete and durable copy at `path`. Default: a rename, which replaces no file. */
  readonly install?: (file: string) => Promise<void>;
  readonly ask: AskSection;
  readonly onProgress?: ((progress: VolumeProgress) => void) | undefined;
  /** How a user can use another worker if this one cannot store the volume. Default: move the VM. */
  readonly other?: string;
  /** Returns the free disk space at `path`. For tests. */
  readonly freeBytes?: () => Promise<number>;
}

/**
 * Receives a volume. Resolves when it is complete and durable. An interrupted copy is kept, so that it can be resumed,
 * unless the disk of this worker is full or a file operation has failed here.
 */
export async function receiveVolume(options: ReceiveOptions): Promise<VolumeProgress> {
  const { path, other = "move the VM to another worker" } = options;
  const part = `${path}.part`;
  assert(options.older !== part, "a transfer never writes the older copy that it reads");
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
    await removeTemporary(part);
    if (!isFull) throw unwritable(directory, error as Error, other);
    throw new UserError("DISK_FULL", `its disk does not fit into ${directory}`, {
      next: `Free up space there, or ${other}.`,
    });
  } finally {
    await copy.close();
  }
  await (options.install?.(part) ?? renameToFreeName(part, path));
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
    await using opened = new AsyncDisposableStack();
    // The older copy only saves traffic. If it is missing or unreadable, the source sends everything.
    const older = await ChunkReader.open(options.older ?? options.path).catch(fallBack(null, "absent"));
    opened.defer(async () => older?.close());
    const file = opened.use(await openToChange(forTemporary, part, constants.O_RDWR | constants.O_CREAT));
    const copy = new IncompleteCopy(options, file, await ChunkReader.open(part), older);
    opened.move();
    return copy;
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
    const fetcher = new SectionFetcher(this.#options.ask, this.#total);
    await this.#checkSpace();
    while (this.#done < chunks) await this.#receiveSection(fetcher, chunks, size === 0);
    await this.#syncing;
    await this.#file.sync();
    await confirmSize(this.#options.ask, this.#total);
    return this.progress;
  }

  get progress(): VolumeProgress {
    return { bytes: Math.min(this.#total, this.#done * chunkBytes), total: this.#total, sent: this.#sent };
  }

  /** Receives the next section. `isNew` is true if no earlier attempt has received anything. */
  async #receiveSection(fetcher: SectionFetcher, chunks: number, isNew: boolean): Promise<void> {
    const first = this.#done;
    const received = isNew ? { places: [], until: chunks } : await listData(this.#part, first, chunks);
    const older = await this.#hashOlder(first, received.until);
    const { until } = older;
    const chunkIndexes = received.places.filter((chunkIndex) => chunkIndex < until);
    const here = await hashChunks(this.#part, chunkIndexes, this.#total);
    const known = { first, until, hashes: new Map([...older.hashes, ...here]) };
    const store = (chunk: Chunk): Promise<void> => this.#store(chunk, here);
    await fetcher.fetch(known, store, async (wanted) => {
      await this.#copyFromOlder(wanted, here);
      await this.#checkSpace();
      this.#done = wanted.until;
      this.#options.onProgress?.(this.progress);
    });
  }

  /** Returns the next section of the older copy. */
  async #hashOlder(first: number, until: number): Promise<Section> {
    const older = this.#older && (await hashSection(this.#older, first, until, this.#total).catch(fallBack(null)));
    if (older !== null) return older;
    // Drop an unreadable older copy; the source sends those chunks instead.
    await this.#older?.close();
    this.#older = null;
    return { first, until, hashes: new Map() };
  }

  /** Writes a chunk. `here` has the hashes of the file, and gets that of this chunk. */
  async #store({ place, sha256, data }: Chunk, here: Map<number, Uint8Array>): Promise<void> {
    const chunk = data.length === 0 ? zeros.subarray(0, lengthOf(place, this.#total)) : data;
    this.#sent += data.length;
    // Leave holes as they are, so that they need no disk space.
    if (!isHole(sha256) || here.has(place)) await this.#write(chunk, place);
    setHash(here, place, sha256);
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
    this.#syncing.catch(reportedElsewhere); // the next sync waits for this one
  }

  /** Copies the chunks that the sender has omitted because the older copy contains them. */
  async #copyFromOlder(wanted: Section, here: Section["hashes"]): Promise<void> {
    if (this.#older === null) return;
    for (const [chunkIndex, sha256] of wanted.hashes) {
      if (isEqual(sha256, here.get(chunkIndex) ?? holeHash)) continue;
      const chunk = await this.#older.read(chunkIndex, this.#total);
      if (!isEqual(sha256, await hashOf(chunk))) throw damaged(chunkIndex);
      await this.#write(chunk, chunkIndex);
    }
  }

  async #checkSpace(): Promise<void> {
    const free = this.#options.freeBytes ?? (() => freeAt(dirname(this.#options.path)));
    if ((await free()) < sparedBytes) throw new UserError("DISK_FULL", "too little free space is left");
  }
}

export async function askSize(ask: ReceiveOptions["ask"]): Promise<number> {
  for await (const piece of ask(sizeRequest)) if (piece.kind === "size") return piece.bytes;
  throw brokenOff();
}

/**
 * Must follow the last section. The sender answers only while its volume may be copied. If it still answers, no section
 * was read from a volume that changed unnoticed.
 */
export async function confirmSize(ask: ReceiveOptions["ask"], total: number): Promise<void> {
  if ((await askSize(ask)) !== total) throw sizeChanged();
}

/** Fetches and verifies the chunks of a volume with `total` bytes. */
export class SectionFetcher {
  readonly #client: SectionClient;
  readonly #total: number;

  constructor(ask: AskSection, total: number) {
    this.#client = new SectionClient(ask, { damaged, brokenOff });
    this.#total = total;
  }

  /**
   * Calls `store` with each chunk that differs from `known`; two calls may overlap. After each request, it calls
   * `onStored` with the sender's section for that part.
   */
  async fetch(
    known: Section,
    store: (chunk: Chunk) => Promise<void>,
    onStored: (wanted: Section) => Promise<void> | void = () => undefined,
  ): Promise<void> {
    for (let { first } = known; first < known.until;) {
      const wanted = await this.#fetchPart(partOf(known, first, known.until), store);
      await onStored(wanted);
      first = wanted.until;
    }
  }

  async #fetchPart(known: Section, store: (chunk: Chunk) => Promise<void>): Promise<Section> {
    const verifyAndStore = async (chunk: Chunk): Promise<void> => {
      const { place, sha256, data } = chunk;
      const hasLength = data.length === 0 || data.length === lengthOf(place, this.#total);
      if (!hasLength || !isEqual(sha256, await hashOf(data))) throw damaged(place);
      await store(chunk);
      returnMemory(data);
    };
    const storing = new Pair();
    try {
      return await this.#client.fetch(known, async (piece) => {
        if (piece.kind === "size" && piece.bytes !== this.#total) throw sizeChanged();
        if (piece.kind === "chunk") await storing.add(verifyAndStore(piece));
      });
    } finally {
      await storing.settled();
    }
  }
}

/** Runs two tasks at a time: a chunk is verified while the one before is written. */
class Pair {
  #before: Promise<void> = Promise.resolve();
  #latest: Promise<void> = Promise.resolve();

  /** Resolves when another task may begin. Rejects if an earlier task has failed. */
  add(task: Promise<void>): Promise<void> {
    task.catch(reportedElsewhere); // a later call, or `settled`, reports it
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
export async function hashesAt(path: string, chunkIndexes: readonly number[]): Promise<Uint8Array> {
  const { size } = await stat(path);
  const reader = await ChunkReader.open(path);
  try {
    const hashes = new Uint8Array(chunkIndexes.length * hashBytes);
    for (const [slot, chunkIndex] of chunkIndexes.entries())
      hashes.set(await hashOf(await readChunk(reader, chunkIndex, size)), slot * hashBytes);
    return hashes;
  } finally {
    await reader.close();
  }
}

/** Lists the data of the section of a file that begins at `first`. */
export async function listDataAt(path: string, first: number): Promise<DataList> {
  const { size } = await stat(path);
  const reader = await ChunkReader.open(path);
  return listData(reader, first, Math.ceil(size / chunkBytes)).finally(() => reader.close());
}

/** Returns the section that begins at `first`, and ends at `until` or earlier. */
export async function hashSection(source: ChunkSource, first: number, until: number, total: number): Promise<Section> {
  const data = await listData(source, first, until);
  return { first, until: data.until, hashes: await hashChunks(source, data.places, total) };
}

async function hashChunks(
  source: ChunkSource,
  chunkIndexes: readonly number[],
  total: number,
): Promise<Map<number, Uint8Array>> {
  const found = await hashesInThread(source, chunkIndexes, total);
  if (found !== null) return found;
  const hashes = new Map<number, Uint8Array>();
  for (const chunkIndex of chunkIndexes)
    setHash(hashes, chunkIndex, await hashOf(await source.read(chunkIndex, total)));
  return hashes;
}

/** Returns the hash of a chunk. For a chunk of zeros it is zero, so that holes are neither stored nor sent. */
export async function hashOf(chunk: Uint8Array): Promise<Uint8Array> {
  return isZero(chunk) ? new Uint8Array(hashBytes) : digest(chunk);
}

/** Computes a hash in another thread, so that the daemon is not blocked. */
async function digest(bytes: Uint8Array): Promise<Uint8Array> {
  return new Uint8Array(await webcrypto.subtle.digest("SHA-256", bytes as Uint8Array<ArrayBuffer>));
}

export function isEqual(one: Uint8Array, other: Uint8Array): boolean {
  return Buffer.compare(one, other) === 0;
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
