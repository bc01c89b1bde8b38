/**
 * Writes the archive of a VM to a temporary file, reads and verifies it, and then renames it. So a file with the final
 * name is always complete.
 */

import { zstdCompressSync } from "node:zlib";
import { freeMemory, returnMemory } from "../../base/chunk-memory.ts";
import { pack } from "../../base/os/packed-pieces.ts";
import { type Section, sectionChunks, setHash } from "../../base/os/disk-section.ts";
import {
  type ArchivedFile,
  type ArchiveHead,
  compressionOf,
  type Entry,
  entryBytes,
  firstEntries,
  pieceBytes,
  sha256Of,
} from "./archive-format.ts";
import type { Draft, FileStore } from "./file-store.ts";
import { PiecePipeline } from "./piece-pipeline.ts";
import { PieceTable, runHeadBytes } from "./piece-table.ts";
import { VmArchive } from "./vm-archive.ts";
import type { ProgressReport } from "../session/progress.ts";

const samples = 32;
const sampleBytes = 256;

/** Random data, as on an encrypted disk, takes long to compress, and gains nothing. */
function mayShrink(content: Buffer): boolean {
  const step = Math.floor(content.length / samples);
  const sample = Buffer.concat(
    Array.from({ length: samples }, (_, at) => content.subarray(at * step, at * step + sampleBytes)),
  );
  return zstdCompressSync(sample).length < sample.length;
}

export class ArchiveWriter {
  readonly #file: Draft;
  readonly #store: FileStore;
  readonly #head: ArchiveHead;
  readonly #headLine: Buffer;
  readonly #table: PieceTable;
  /** Pieces of the image. The disk of the VM is a changed copy of the image, so equal pieces are stored once. */
  readonly #shared = new Map<string, Entry>();
  readonly #pipeline = new PiecePipeline();
  #position = 0;

  private constructor(store: FileStore, file: Draft, head: ArchiveHead) {
    this.#store = store;
    this.#file = file;
    this.#head = head;
    this.#headLine = Buffer.from(`${JSON.stringify(head)}\n`);
    this.#table = new PieceTable(head);
  }

  /** Creates a file that only the user can read. An existing file is replaced only if `replace` is set. */
  static async create(store: FileStore, path: string, head: ArchiveHead, replace: boolean): Promise<ArchiveWriter> {
    // One extra piece allows for the header and the trailer.
    const mostBytes = ((firstEntries(head.files).at(-1) ?? 0) + 1) * (pieceBytes + entryBytes + runHeadBytes);
    const { takenMs, uuid, base, schedule } = head;
    const label = { takenMs, uuid, ...(base && { base }), ...(schedule && { schedule }) };
    return new ArchiveWriter(store, await store.create(path, replace, mostBytes, label), head);
  }

  /** Number of bytes written. */
  get bytes(): number {
    return this.#file.bytes;
  }

  /** Adds a piece of a file, and later returns its memory. The table has it after the next `flush`. */
  add(part: ArchivedFile["part"], chunkIndex: number, sha256: Buffer, content: Buffer): Promise<void> {
    const key = sha256.toString("latin1");
    const shrinks = !this.#shared.has(key) && mayShrink(content);
    return this.#pipeline.add(
      shrinks ? pack(compressionOf(this.#head), content) : Promise.resolve(null),
      async (packed) => {
        const known = this.#shared.get(key);
        if (known !== undefined) return this.#setEntry(part, chunkIndex, known);
        const stored = packed ?? content;
        const offset = await this.#append(stored);
        const entry = { sha256: Buffer.from(sha256), offset, length: stored.length, isCompressed: packed !== null };
        if (packed !== null) freeMemory(packed);
        returnMemory(content);
        this.#setEntry(part, chunkIndex, entry);
        if (part === "image-disk") this.#shared.set(key, entry);
      },
    );
  }

  /** Waits until all pieces that were added are written. */
  flush(): Promise<void> {
    return this.#pipeline.drain();
  }

  /** Records that a piece is in the base. */
  keep(part: ArchivedFile["part"], chunkIndex: number, sha256: Buffer): void {
    this.#setEntry(part, chunkIndex, { sha256, offset: 0, length: 0, isCompressed: false });
  }

  /** Records that pieces are as in the base. None of them may have been recorded before. */
  keepAll(part: ArchivedFile["part"], first: number, count: number, base: VmArchive): void {
    for (const chunkIndex of base.dataChunks(part, first, count))
      this.keep(part, chunkIndex, base.hashOf(part, chunkIndex));
  }

  /** Returns the next section as it is recorded so far. It begins at `first`, and ends at `until` or earlier. */
  sectionAt(part: ArchivedFile["part"], first: number, until: number): Section {
    const start = this.#firstOf(part);
    const hashes = new Map<number, Uint8Array>();
    for (const index of this.#table.dataIndexes(start + first, until - first)) {
      if (hashes.size === sectionChunks) return { first, until: index - start, hashes };
      setHash(hashes, index - start, this.#table.get(index).sha256);
    }
    return { first, until, hashes };
  }

  /** Returns how many of `count` pieces contain more than zeros. */
  dataPieces(part: ArchivedFile["part"], first: number, count: number): number {
    return [...this.#table.dataIndexes(this.#firstOf(part) + first, count)].length;
  }

  /**
   * Verifies the stored archive, and gives it its final name. `withBases`: also verify the pieces that come from its
   * base archives, which a schedule must do before it deletes older archives.
   */
  async finish(progress: ProgressReport, withBases = false): Promise<void> {
    await this.flush();
    const table = this.#table.encode();
    const sha256 = sha256Of(this.#headLine, table).toString("hex");
    const end = Buffer.from(`\n${JSON.stringify({ table: table.length, sha256 })}\n`);
    await this.#append(Buffer.concat([table, end]));
    await this.#file.publish(async (path) => {
      const written = await VmArchive.open(path, this.#store);
      await written.verify(withBases, progress).finally(() => written.close());
    });
  }

  /** Deletes the file unless it is finished. */
  async close(): Promise<void> {
    await this.#pipeline.cancel();
    await this.#file.close();
  }

  /** Returns the offset of the data. */
  async #append(data: Buffer): Promise<number> {
    if (this.#position === 0) await this.#file.append(this.#headLine);
    const offset = this.#position || this.#headLine.length;
    await this.#file.append(data);
    this.#position = offset + data.length;
    return offset;
  }

  #firstOf(part: ArchivedFile["part"]): number {
    return firstEntries(this.#head.files)[this.#head.files.findIndex((file) => file.part === part)] ?? 0;
  }

  #setEntry(part: ArchivedFile["part"], chunkIndex: number, entry: Entry): void {
    this.#table.set(this.#firstOf(part) + chunkIndex, entry);
  }
}
