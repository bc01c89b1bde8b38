/** The table of an archive (`archive-format.ts`). Long ranges of holes use no memory, nor space from format 2 on. */

import { type ArchiveHead, type Entry, entryBytes, firstEntries, hashBytes } from "./archive-format.ts";

const pageEntries = 256;
const emptyPage = Buffer.alloc(pageEntries * entryBytes);
/** A run begins with the number of its first entry, and the number of its entries. */
export const runHeadBytes = 8;
/** The highest bit of a length: the piece is compressed. */
const compressedBit = 2 ** 31;

type Layout = Pick<ArchiveHead, "format" | "files">;

export class PieceTable {
  readonly #format: Layout["format"];
  /** Number of entries. */
  readonly length: number;
  /** An entry of zeros is a hole. A page that has only holes may be absent. */
  readonly #pages = new Map<number, Buffer>();

  /** All entries are holes. */
  constructor({ format, files }: Layout) {
    this.#format = format;
    this.length = firstEntries(files).at(-1) ?? 0;
  }

  /** Returns null unless `stored` is a table for these files. */
  static decode(layout: Layout, stored: Buffer): PieceTable | null {
    const table = new PieceTable(layout);
    if (layout.format === 1) {
      if (stored.length !== table.length * entryBytes) return null;
      table.#write(0, stored);
      return table;
    }
    for (let at = 0, next = 0; at < stored.length;) {
      if (at + runHeadBytes > stored.length) return null;
      const first = stored.readUInt32BE(at);
      const count = stored.readUInt32BE(at + 4);
      const end = at + runHeadBytes + count * entryBytes;
      if (first < next || first + count > table.length || end > stored.length) return null;
      table.#write(first, stored.subarray(at + runHeadBytes, end));
      next = first + count;
      at = end;
    }
    return table;
  }

  encode(): Buffer {
    if (this.#format === 1) {
      const stored = Buffer.alloc(this.length * entryBytes);
      for (const [number, page] of this.#pages) page.copy(stored, number * page.length);
      return stored;
    }
    const parts: Buffer[] = [];
    for (const { first, count } of this.#runs()) {
      const head = Buffer.alloc(runHeadBytes);
      head.writeUInt32BE(first, 0);
      head.writeUInt32BE(count, 4);
      parts.push(head, this.#bytesOf(first, count));
    }
    return Buffer.concat(parts);
  }

  get(index: number): Entry {
    const entry = this.#bytesOf(index, 1);
    const length = entry.readUInt32BE(hashBytes + 6);
    return {
      sha256: entry.subarray(0, hashBytes),
      offset: entry.readUIntBE(hashBytes, 6),
      length: length % compressedBit,
      isCompressed: length >= compressedBit,
    };
  }

  set(index: number, { sha256, offset, length, isCompressed }: Entry): void {
    const entry = Buffer.allocUnsafe(entryBytes).fill(0);
    entry.set(sha256);
    entry.writeUIntBE(offset, hashBytes, 6);
    entry.writeUInt32BE(length + (isCompressed ? compressedBit : 0), hashBytes + 6);
    this.#write(index, entry);
  }

  /** Returns the numbers of the entries in this range that are no holes, in order. */
  *dataIndexes(first: number, count: number): Generator<number> {
    for (let index = first; index < first + count;) {
      const number = Math.floor(index / pageEntries);
      const end = Math.min(first + count, (number + 1) * pageEntries);
      const page = this.#pages.get(number);
      if (page !== undefined)
        for (; index < end; index += 1) {
          const at = (index % pageEntries) * entryBytes;
          if (page.compare(emptyPage, 0, hashBytes, at, at + hashBytes) !== 0) yield index;
        }
      index = end;
    }
  }

  /** Returns the ranges without holes. None crosses the end of a page. */
  #runs(): readonly { readonly first: number; readonly count: number }[] {
    const runs: { readonly first: number; count: number }[] = [];
    for (const index of this.dataIndexes(0, this.length)) {
      const last = runs.at(-1);
      if (last !== undefined && last.first + last.count === index && index % pageEntries !== 0) last.count += 1;
      else runs.push({ first: index, count: 1 });
    }
    return runs;
  }

  /** The entries must be in one page. */
  #bytesOf(first: number, count: number): Buffer {
    const at = (first % pageEntries) * entryBytes;
    return (this.#pages.get(Math.floor(first / pageEntries)) ?? emptyPage).subarray(at, at + count * entryBytes);
  }

  #write(first: number, entries: Buffer): void {
    for (let done = 0; done < entries.length;) {
      const index = first + done / entryBytes;
      const number = Math.floor(index / pageEntries);
      const at = (index % pageEntries) * entryBytes;
      const part = entries.subarray(done, done + emptyPage.length - at);
      done += part.length;
      if (!this.#pages.has(number) && part.equals(emptyPage.subarray(0, part.length))) continue;
      const page = this.#pages.get(number) ?? Buffer.alloc(emptyPage.length);
      part.copy(page, at);
      this.#pages.set(number, page);
    }
  }
}
