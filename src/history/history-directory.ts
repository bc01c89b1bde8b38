/**
 * The files of the history. A file never changes, and gets its name when it is durable:
 *
 *     AFTER-UPTO-FROMMS-TOMS-EPOCH.jsonl.gz    a segment, and the epoch in which this node wrote it
 *     ….damaged, ….lost                        set aside: unreadable, or with entries that a recovery has lost
 *     notes.json
 */

import { open, readFile, readdir, rename, rm, stat, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { makeOwnDirectory, syncDirectory } from "../system/own-directory.ts";
import { type Notes, noNotes, parseNotes } from "./notes.ts";
import { filterIn, longestHeadBytes } from "./segment-format.ts";
import type { IndexRange, Segment } from "./segment.ts";

export interface SegmentFile extends Segment {
  readonly name: string;
  readonly bytes: number;
  readonly epoch: number;
}

export interface Listing {
  /** In order. */
  readonly files: readonly SegmentFile[];
  readonly damaged: readonly IndexRange[];
  readonly notes: Notes;
}

const nameForm = /^(\d{16})-(\d{16})-(\d+)-(\d+)-(\d+)\.jsonl\.gz(\.damaged)?$/;
const notesName = "notes.json";
const unfinishedName = "unfinished";
const mostCachedFilterBytes = 16 * 1024 * 1024;

/** Only one write may be in progress at a time. */
export class HistoryDirectory {
  readonly path: string;
  readonly #filters = new Map<string, Buffer>();
  #filterBytes = 0;

  constructor(path: string) {
    this.path = path;
  }

  /** It writes nothing, so a daemon starts on a full disk. */
  async list(): Promise<Listing> {
    const files: SegmentFile[] = [];
    const damaged: IndexRange[] = [];
    for (const name of (await readdir(this.path).catch(ifAbsent<string[]>([]))).sort()) {
      const match = nameForm.exec(name);
      if (match === null) continue;
      const [after = 0, upTo = 0, fromMs = 0, toMs = 0, epoch = 0] = match.slice(1, 6).map(Number);
      if (match[6] !== undefined) damaged.push({ after, upTo });
      else files.push({ name, after, upTo, fromMs, toMs, epoch, bytes: (await stat(join(this.path, name))).size });
    }
    // The other voters have the notes, too.
    const notes = parseNotes(await readFile(join(this.path, notesName), "utf8").catch(() => ""));
    return { files, damaged, notes: notes ?? noNotes };
  }

  async write({ after, upTo, fromMs, toMs }: Segment, epoch: number, file: Buffer): Promise<SegmentFile> {
    const range = [after, upTo].map((index) => String(index).padStart(16, "0"));
    const name = `${[...range, fromMs, toMs, epoch].join("-")}.jsonl.gz`;
    await this.#writeDurably(name, file);
    return { name, after, upTo, fromMs, toMs, epoch, bytes: file.length };
  }

  writeNotes(notes: Notes): Promise<void> {
    return this.#writeDurably(notesName, JSON.stringify(notes));
  }

  read({ name }: SegmentFile): Promise<Buffer> {
    return readFile(join(this.path, name));
  }

  /** Returns null if the filter cannot be read. Then the file may have any key. */
  async filterOf(file: SegmentFile): Promise<Buffer | null> {
    const cached = this.#filters.get(file.name);
    if (cached !== undefined) return cached;
    const filter = await this.#readHead(file).then(filterIn, () => null);
    if (filter === null || this.#filters.has(file.name) || this.#filterBytes >= mostCachedFilterBytes) return filter;
    this.#filters.set(file.name, filter);
    this.#filterBytes += filter.length;
    return filter;
  }

  async remove({ name }: SegmentFile): Promise<void> {
    this.#forgetFilter(name);
    await rm(join(this.path, name), { force: true });
  }

  async setAside({ name }: SegmentFile, reason: "damaged" | "lost"): Promise<void> {
    this.#forgetFilter(name);
    await rename(join(this.path, name), join(this.path, `${name}.${reason}`)).catch(ifAbsent(undefined));
  }

  async #readHead({ name, bytes }: SegmentFile): Promise<Buffer> {
    const handle = await open(join(this.path, name));
    try {
      const { buffer, bytesRead } = await handle.read(Buffer.allocUnsafe(Math.min(bytes, longestHeadBytes)));
      return buffer.subarray(0, bytesRead);
    } finally {
      await handle.close();
    }
  }

  #forgetFilter(name: string): void {
    this.#filterBytes -= this.#filters.get(name)?.length ?? 0;
    this.#filters.delete(name);
  }

  async #writeDurably(name: string, content: Buffer | string): Promise<void> {
    makeOwnDirectory(this.path);
    const unfinished = join(this.path, unfinishedName);
    await writeFile(unfinished, content, { mode: 0o600, flush: true });
    await rename(unfinished, join(this.path, name));
    await syncDirectory(this.path);
  }
}

function ifAbsent<T>(otherwise: T): (error: NodeJS.ErrnoException) => T {
  return (error) => {
    if (error.code === "ENOENT") return otherwise;
    throw error;
  };
}
