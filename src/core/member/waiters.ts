/**
 * Tracks which clients wait for which entries. The proposals of a batch are consecutive in the log, so one record for
 * each batch is sufficient.
 */

import { assert } from "../../base/assert.ts";

/** `proposals[0]` is at `index`, the others directly after it. */
export interface AcceptedBatch {
  readonly index: number;
  readonly term: number;
  readonly proposals: readonly { readonly id: number }[];
}

export class Waiters {
  /** In log order. */
  #batches: AcceptedBatch[] = [];
  /** All entries up to this index were applied, and the clients that waited for them have their answers. */
  #applied = 0;

  /**
   * Adds the clients that wait for a batch. Throws if a client still waits for an entry that was removed from the log:
   * it would get the answer to the entry that replaced it. The daemon ends then, which is less harmful than a wrong
   * answer.
   */
  add(batch: AcceptedBatch): void {
    const last = this.#batches.at(-1);
    assert(
      last === undefined || batch.index >= last.index + last.proposals.length,
      "when entries are removed from the log, clients stop waiting for them",
    );
    this.#batches.push(batch);
  }

  /**
   * Returns the batch that contains the entry at `index`, if a client may wait for it. Must be called for every entry
   * once, in log order.
   */
  advanceTo(index: number): AcceptedBatch | undefined {
    this.#applied = index;
    const first = this.#batches[0];
    if (first === undefined || index < first.index) return undefined;
    if (index >= first.index + first.proposals.length - 1) this.#batches.shift();
    return first;
  }

  /** Removes the clients that wait for entries from `from` to `to`, both included, and returns their ids. */
  drop(from: number, to: number): readonly number[] {
    const dropped: number[] = [];
    const kept: AcceptedBatch[] = [];
    for (const batch of this.#batches) {
      const { index, proposals } = batch;
      const start = Math.max(from - index, this.#applied + 1 - index, 0);
      const end = Math.min(to - index + 1, proposals.length);
      if (start >= end) {
        kept.push(batch);
        continue;
      }
      for (const { id } of proposals.slice(start, end)) dropped.push(id);
      if (start > 0) kept.push({ ...batch, proposals: proposals.slice(0, start) });
      if (end < proposals.length) kept.push({ ...batch, index: index + end, proposals: proposals.slice(end) });
    }
    this.#batches = kept;
    return dropped;
  }
}
