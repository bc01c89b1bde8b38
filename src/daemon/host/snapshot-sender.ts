/**
 * Snapshots that are being sent to followers, each from one read transaction. An interrupted snapshot is kept for a
 * while, so that the follower can resume after the last page that it has. Only a few are kept, because each of them
 * keeps the write-ahead log from being truncated.
 */

import { randomUUID } from "node:crypto";
import { UserError } from "../../base/errors.ts";
import type { GroupId } from "../../core/raft/message.ts";
import type { PackedRows, SnapshotCursor, SnapshotReader } from "../../log-store/storage.ts";
import { openRows, type RowsOnDisk } from "./rows-on-disk.ts";
import type { SnapshotPage, SnapshotResume } from "../../transport/peers/transport.ts";

/** Approximate size of a page. */
const pageBytes = 1024 * 1024;
/**
 * Time to wait for the rows. The leader has deleted its log up to the index that the follower needs, but the rows up to
 * there may not be on disk yet.
 */
const openTimeoutMs = 5_000;
const keptMs = 15_000;
const mostKept = 3;

interface Kept {
  readonly group: GroupId;
  readonly reader: SnapshotReader;
  /** Position before each page, from the first on. */
  readonly cursors: SnapshotCursor[];
  /**
   * Number of the latest stream that sends this snapshot. An earlier stream, whose connection is broken, stops when it
   * sees a higher number.
   */
  sender: number;
  timer: NodeJS.Timeout | null;
}

/** Creates a page. Its rows are decoded only if the follower does not support packed pages. */
function pageToSend(head: Omit<SnapshotPage, "rows" | "last">, page: PackedRows): SnapshotPage {
  return {
    ...head,
    last: false,
    packed: page.bytes,
    checksum: page.checksum,
    onSent: page.release,
    get rows() {
      return page.rows();
    },
  };
}

export class SnapshotSender {
  readonly #onDisk: RowsOnDisk;
  readonly #clock: () => number;
  readonly #kept = new Map<string, Kept>();

  /** `clock` returns the logical clock of the node. */
  constructor(onDisk: RowsOnDisk, clock: () => number) {
    this.#onDisk = onDisk;
    this.#clock = clock;
  }

  /** Sends a new snapshot that includes `atLeastIndex`, or the missing pages of an earlier one. */
  async *send(group: GroupId, atLeastIndex: number, resume: SnapshotResume | null): AsyncIterable<SnapshotPage> {
    const snapshot = resume?.snapshot ?? randomUUID();
    const kept = resume === null ? await this.#open(group, atLeastIndex, snapshot) : this.#resume(group, resume);
    const sender = ++kept.sender;
    let number = resume?.received ?? 0;
    try {
      for (;;) {
        const page = await kept.reader.nextPacked(pageBytes);
        if (kept.sender !== sender) return;
        number += 1;
        kept.cursors[number] = kept.reader.cursor();
        const head = { applied: number === 1 ? kept.reader.applied : null, clock: this.#clock(), snapshot, number };
        yield page === null ? { ...head, rows: [], last: true } : pageToSend(head, page);
        if (page === null || kept.sender !== sender) return;
      }
    } finally {
      if (kept.sender === sender) this.#keep(snapshot, kept);
    }
  }

  async #open(group: GroupId, atLeastIndex: number, snapshot: string): Promise<Kept> {
    const reader = await openRows(this.#onDisk, group, atLeastIndex, openTimeoutMs);
    const kept: Kept = { group, reader, cursors: [reader.cursor()], sender: 0, timer: null };
    this.#kept.set(snapshot, kept);
    for (const [id, oldest] of this.#kept)
      if (this.#kept.size > mostKept && oldest.timer !== null) this.#drop(id, oldest);
    return kept;
  }

  #resume(group: GroupId, { snapshot, received }: SnapshotResume): Kept {
    const kept = this.#kept.get(snapshot);
    const cursor = kept?.cursors[received];
    if (kept === undefined || kept.group !== group || cursor === undefined) {
      throw new UserError("NOT_FOUND", "this snapshot was deleted", { group, next: "Ask for a new one." });
    }
    if (kept.timer !== null) clearTimeout(kept.timer);
    kept.timer = null;
    kept.reader.rewind(cursor);
    return kept;
  }

  #keep(snapshot: string, kept: Kept): void {
    kept.timer = setTimeout(() => this.#drop(snapshot, kept), keptMs).unref();
  }

  #drop(snapshot: string, kept: Kept): void {
    if (kept.timer !== null) clearTimeout(kept.timer);
    this.#kept.delete(snapshot);
    void kept.reader.close();
  }
}
