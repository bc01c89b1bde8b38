/**
 * The files of the event log. A file never changes, and gets its name when it is durable:
 *
 *     AFTER-UPTO-FROMMS-TOMS-EPOCH.jsonl.gz    a segment, and the epoch in which this node wrote it
 *     ….damaged, ….lost                        set aside: unreadable, or with entries that a recovery has lost
 *     notes.json
 */

import { open, readFile, readdir, rename, rm, stat } from "node:fs/promises";
import { join } from "node:path";
import { fallBack, logUnexpected, recover } from "../../base/os/expected-errors.ts";
import { makeOwnDirectory } from "../../base/os/own-directory.ts";
import { writeWhole } from "../../base/os/whole-file.ts";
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
export class EventLogDirectory {
  readonly path: string;
  readonly #filters = new Map<string, Buffer>();
  #filterBytes = 0;

  constructor(path: string) {
    this.path = path;
  }

  /** Writes nothing, so that a daemon can start on a full disk. */
  async list(): Promise<Listing> {
    const files: SegmentFile[] = [];
    const damaged: IndexRange[] = [];
    for (const name of (await readdir(this.path).catch(recover<string[]>([], "ENOENT"))).sort()) {
      const match = nameForm.exec(name);
      if (match === null) continue;
      const [after = 0, upTo = 0, fromMs = 0, toMs = 0, epoch = 0] = match.slice(1, 6).map(Number);
      if (match[6] !== undefined) damaged.push({ after, upTo });
      else files.push({ name, after, upTo, fromMs, toMs, epoch, bytes: (await stat(join(this.path, name))).size });
    }
    // Missing or damaged notes count as empty, because the other voters have copies.
    const notes = parseNotes(await readFile(join(this.path, notesName), "utf8").catch(fallBack("", "absent")));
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

  /** Reads the first bytes of a file, by default all. The size is known, which saves a job of the thread pool. */
  async read({ name, bytes }: SegmentFile, mostBytes = bytes): Promise<Buffer> {
    const handle = await open(join(this.path, name));
    try {
      const buffer = Buffer.allocUnsafe(Math.min(bytes, mostBytes));
      let length = 0;
      while (length < buffer.length) {
        const { bytesRead } = await handle.read(buffer, length, buffer.length - length, length);
        if (bytesRead === 0) break;
        length += bytesRead;
      }
      return buffer.subarray(0, length);
    } finally {
      // Nothing was written, so the reader need not wait for this.
      handle.close().catch(logUnexpected);
    }
  }

  /** Returns null if the filter cannot be read. Then the file may have any key. */
  async filterOf(file: SegmentFile): Promise<Buffer | null> {
    const cached = this.#filters.get(file.name);
    if (cached !== undefined) return cached;
    const filter = await this.read(file, longestHeadBytes).then(filterIn, fallBack(null, "absent"));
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
    await rename(join(this.path, name), join(this.path, `${name}.${reason}`)).catch(recover(undefined, "ENOENT"));
  }

  #forgetFilter(name: string): void {
    this.#filterBytes -= this.#filters.get(name)?.length ?? 0;
    this.#filters.delete(name);
  }

  async #writeDurably(name: string, content: Buffer | string): Promise<void> {
    makeOwnDirectory(this.path);
    await writeWhole(join(this.path, name), content, "durable", join(this.path, unfinishedName));
  }
}
