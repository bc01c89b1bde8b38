/**
 * Tracks rows whose values are still stored inside log entries. Most of them are replaced before they are read. When
 * the log leaves memory, the few remaining values are copied to strings; otherwise one old value would keep thousands
 * of entries in memory.
 */

import { LeafRow } from "../state-machine/tables/kv-row.ts";
import type { RowChange } from "../state-machine/tables/row-change.ts";

/** Consecutively changed rows. The last of them was changed by the entry `last`. */
interface Block {
  last: number;
  readonly rows: LeafRow[];
}

const blockLength = 1024;

export class UnreadRows {
  /** Oldest block first. */
  readonly #blocks: Block[] = [];

  /** Adds rows that were changed by entries up to `index`. */
  add(changes: readonly RowChange[], index: number): void {
    let block = this.#blocks.at(-1);
    for (const row of changes) {
      if (!(row instanceof LeafRow) || !row.liesInLog) continue;
      if (block === undefined || block.rows.length >= blockLength)
        this.#blocks.push((block = { last: index, rows: [] }));
      block.last = index;
      block.rows.push(row);
    }
  }

  /** Copies the values that are in entries up to `index`, because these entries leave memory. */
  leave(index: number): void {
    while ((this.#blocks[0]?.last ?? Infinity) <= index)
      for (const row of this.#blocks.shift()?.rows ?? []) row.leaveLog(index);
  }
}
