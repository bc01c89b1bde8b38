/** Reads archives of VMs. All content that it returns has been verified. */

import { readdir } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import { freeMemory, returnMemory } from "../../base/chunk-memory.ts";
import { UserError } from "../../base/errors.ts";
import { parseJson } from "../../base/json.ts";
import { SerialQueue } from "../../base/serial-queue.ts";
import { shareDone, type ProgressReport } from "../session/progress.ts";
import { newestFirst } from "../../core/retention/backup-order.ts";
import type { Chain } from "../../core/retention/weekly-work.ts";
import type { BackupKey } from "../../base/os/backup-key.ts";
import { recover } from "../../base/os/expected-errors.ts";
import { type Packing, unpack } from "../../base/os/packed-pieces.ts";
import {
  type ArchivedFile,
  type ArchiveHead,
  compressionOf,
  type Entry,
  firstEntries,
  hashBytes,
  isHole,
  pieceBytes,
  piecesOf,
  sha256Of,
} from "./archive-format.ts";
import { refuseEncrypted, withKey } from "./encrypted-store.ts";
import { beside, directoryStore, type FileStore, firstLine, isMissing, type StoredFile } from "./file-store.ts";
import { PiecePipeline } from "./piece-pipeline.ts";
import { PieceTable } from "./piece-table.ts";
import { type FileHead, headOf, positionIn } from "./schedule-folder.ts";

const endLimitBytes = 256;
/** Maximum number of archives that build on one another. */
const longestChain = 1_000;

/** Suffix of the file names that `vm backup` chooses in a directory. */
export const archiveEnding = ".vmbackup";

/** A piece as a file has it. Its hash has not been checked. */
export interface StoredPiece {
  readonly packing: Packing;
  readonly data: Buffer;
  /** Unpacks and verifies it. */
  readonly content: () => Promise<Buffer>;
}

export class VmArchive {
  readonly path: string;
  readonly head: ArchiveHead;
  readonly #file: StoredFile;
  readonly #table: PieceTable;
  readonly #base: VmArchive | null;
  /** A store reads ahead, and so takes one read at a time. The pieces are unpacked and hashed side by side. */
  readonly #reads = new SerialQueue();

  private constructor(path: string, file: StoredFile, head: ArchiveHead, table: PieceTable, base: VmArchive | null) {
    this.path = path;
    this.#file = file;
    this.head = head;
    this.#table = table;
    this.#base = base;
  }

  /** Opens an archive with all archives on which it builds. Throws `BACKUP_DAMAGED` if one is damaged or missing. */
  static async open(path: string, store = directoryStore(), chain = 1): Promise<VmArchive> {
    const file = await store.open(path);
    try {
      const { head, bytes: headLine } = await readHead(file, path);
      const table = await readTable(file, path, head, headLine);
      return new VmArchive(path, file, head, table, await openBase(path, head, store, chain));
    } catch (error) {
      await file.close();
      throw error;
    }
  }

  async close(): Promise<void> {
    await this.#file.close();
    await this.#base?.close();
  }

  /** Number of archives that are needed to restore this one. */
  get length(): number {
    return 1 + (this.#base?.length ?? 0);
  }

  /** Describes the archives that are needed to restore this one. */
  get chain(): Chain {
    const { bytes = 0, beganMs = this.head.takenMs } = this.#base?.chain ?? {};
    return { file: this.path, bytes: bytes + this.#file.bytes, length: this.length, beganMs };
  }

  fileOf(part: ArchivedFile["part"]): ArchivedFile | undefined {
    return this.head.files.find((file) => file.part === part);
  }

  /** Returns the hash of a piece of a file; zeros for a hole, and behind its end. */
  hashOf(part: ArchivedFile["part"], chunkIndex: number): Buffer {
    return this.#entryOf(part, chunkIndex)?.sha256 ?? Buffer.alloc(hashBytes);
  }

  /** Returns the numbers of the pieces of a file that contain more than zeros, in order. */
  *dataChunks(part: ArchivedFile["part"], first = 0, count = Infinity): Generator<number> {
    const { start, pieces } = this.#rangeOf(part);
    for (const index of this.#table.dataIndexes(start + first, Math.min(count, pieces - first))) yield index - start;
  }

  /** Returns a piece of a file; null if it contains only zeros. */
  async read(part: ArchivedFile["part"], chunkIndex: number): Promise<Buffer | null> {
    return (await this.readStored(part, chunkIndex))?.content() ?? null;
  }

  /** Returns a piece of a file as it is stored; null if it contains only zeros. */
  async readStored(part: ArchivedFile["part"], chunkIndex: number): Promise<StoredPiece | null> {
    const entry = this.#entryOf(part, chunkIndex);
    if (entry === null) throw damaged(this.path, `it has no MiB ${chunkIndex} of the ${part}`);
    return isHole(entry.sha256) ? null : this.#stored(part, chunkIndex, entry.sha256);
  }

  /** Reads and verifies all pieces that are in this file itself; `withBases`: also those that it needs of others. */
  async verify(withBases: boolean, progress: ProgressReport): Promise<void> {
    const pipeline = new PiecePipeline();
    for (const file of this.head.files)
      for (const chunkIndex of this.dataChunks(file.part)) {
        progress.show(`verifying the ${file.part}`, shareDone(chunkIndex * pieceBytes, file.bytes));
        if (withBases || (this.#entryOf(file.part, chunkIndex)?.length ?? 0) > 0)
          await pipeline.add(this.#check(file.part, chunkIndex));
      }
    await pipeline.drain();
  }

  async #check(part: ArchivedFile["part"], chunkIndex: number): Promise<void> {
    const piece = await this.readStored(part, chunkIndex);
    if (piece === null) return;
    const content = await piece.content();
    if (piece.packing !== "none") freeMemory(content);
    returnMemory(piece.data);
  }

  /** Returns the entries of a file in the table; none if the archive lacks it. */
  #rangeOf(part: ArchivedFile["part"]): { readonly start: number; readonly pieces: number } {
    const at = this.head.files.findIndex((file) => file.part === part);
    const file = this.head.files[at];
    return { start: firstEntries(this.head.files)[at] ?? 0, pieces: file === undefined ? 0 : piecesOf(file) };
  }

  #entryOf(part: ArchivedFile["part"], chunkIndex: number): Entry | null {
    const { start, pieces } = this.#rangeOf(part);
    return chunkIndex < pieces ? this.#table.get(start + chunkIndex) : null;
  }

  async #stored(part: ArchivedFile["part"], chunkIndex: number, sha256: Buffer): Promise<StoredPiece> {
    const entry = this.#entryOf(part, chunkIndex);
    const wrong = (): UserError => damaged(this.path, `its content is wrong at MiB ${chunkIndex} of the ${part}`);
    if (entry === null || !entry.sha256.equals(sha256)) throw wrong();
    if (entry.length === 0) {
      if (this.#base === null) throw wrong();
      return this.#base.#stored(part, chunkIndex, sha256);
    }
    if (entry.length > pieceBytes) throw wrong();
    const data = await this.#reads.run(() => this.#file.read(entry.offset, entry.length));
    const packing = entry.isCompressed ? compressionOf(this.head) : "none";
    const content = async (): Promise<Buffer> => {
      const unpacked = await unpack(packing, data);
      if (sha256Of(unpacked).equals(sha256)) return unpacked;
      throw wrong();
    };
    return { packing, data, content };
  }
}

/**
 * Returns the latest readable archive of the VM `uuid` in the directory of `file`; null if there is none. `file` itself
 * does not count, because it may be about to be replaced. All files of a chain have the same key, or none.
 */
export async function latestArchive(file: string, uuid: string, key?: BackupKey): Promise<VmArchive | null> {
  const found = (await archivesBeside(file)).filter(({ head }) => head.uuid === uuid && head.keyId === key?.id);
  const dated = found.map(({ path, head }) => {
    const { takenMs = 0, base } = head;
    return { path, name: basename(path), takenMs, base: base?.file ?? null, position: positionIn(head) };
  });
  for (const { path } of newestFirst(dated, Date.now())) {
    const archive = await VmArchive.open(path, withKey(directoryStore(), key)).catch(ignoreDamage);
    if (archive !== null) return archive;
  }
  return null;
}

/** Throws if another archive builds on the one at `file`, which would be lost with it. */
export async function refuseNeeded(file: string): Promise<void> {
  const needing = (await archivesBeside(file)).find(({ head }) => head.base?.file === basename(file));
  if (needing === undefined) return;
  throw new UserError("CONFLICT", `${needing.path} builds on ${file}, so that file cannot be replaced`, {
    next: "Name another file.",
  });
}

interface FoundArchive {
  readonly path: string;
  readonly head: FileHead;
}

/** Returns the archives that `vm backup` has written to the directory of `file`, without `file`. */
async function archivesBeside(file: string): Promise<readonly FoundArchive[]> {
  const found: FoundArchive[] = [];
  for (const name of await readdir(dirname(file))) {
    if (!name.endsWith(archiveEnding) || name === basename(file)) continue;
    const path = join(dirname(file), name);
    const head = await headOf(directoryStore(), path);
    if (head !== null) found.push({ path, head });
  }
  return found;
}

export const ignoreDamage = recover(null, "BACKUP_DAMAGED");

async function openBase(
  path: string,
  { base }: ArchiveHead,
  store: FileStore,
  chain: number,
): Promise<VmArchive | null> {
  if (base === undefined) return null;
  const at = beside(path, basename(base.file));
  if (chain >= longestChain) throw damaged(path, `it builds on more than ${longestChain} others`);
  const opened = await VmArchive.open(at, store, chain + 1).catch((error: unknown) => {
    throw isMissing(error) ? damaged(path, `it builds on ${at}, which is missing`) : error;
  });
  if (opened.head.id === base.id) return opened;
  await opened.close();
  throw damaged(path, `it builds on another archive than the one that is at ${at}`);
}

async function readHead(
  file: StoredFile,
  path: string,
): Promise<{ readonly head: ArchiveHead; readonly bytes: Buffer }> {
  const bytes = await firstLine(file);
  const head = parseJson<ArchiveHead>(bytes.toString()) ?? undefined;
  refuseEncrypted(path, head);
  if ((head?.blixard as string | undefined) === "backup")
    throw new UserError("INVALID_ARGUMENT", `${path} is a backup of the state of a cluster, not of a VM`, {
      next: "See `blixard cluster restore`.",
    });
  if (head?.blixard !== "vm") throw damaged(path, "it is not an archive of a VM");
  if (![1, 2, 3].includes(head.format))
    throw damaged(path, `it has format ${String(head.format)}, which this version does not support`);
  return { head, bytes };
}

/** Reads the table, and verifies it together with the head. A file that was cut off has no end. */
async function readTable(file: StoredFile, path: string, head: ArchiveHead, headLine: Buffer): Promise<PieceTable> {
  const size = file.bytes;
  const tail = await file.read(Math.max(0, size - endLimitBytes), endLimitBytes);
  const line = tail.subarray(tail.lastIndexOf(10, tail.length - 2) + 1);
  const end = line.at(-1) === 10 ? parseJson<{ table?: unknown; sha256?: unknown }>(line.toString()) : undefined;
  if (typeof end?.table !== "number" || !(end.table >= 0 && end.table < size))
    throw damaged(path, "its end is missing");
  const stored = await file.read(Math.max(0, size - line.length - 1 - end.table), end.table);
  const table = sha256Of(headLine, stored).toString("hex") === end.sha256 ? PieceTable.decode(head, stored) : null;
  if (table === null) throw damaged(path, "its checksum is wrong");
  return table;
}

function damaged(path: string, what: string): UserError {
  return new UserError("BACKUP_DAMAGED", `${path} cannot be used: ${what}`, {
    next: "Nothing was changed. Use another archive.",
  });
}
