/**
 * Packs rows of the tree that are not in use, a few hundred at a time. Rows become objects when they are written. A
 * million objects take 350 MB, all of which V8 examines in each garbage collection. That takes tenths of a second, in
 * which other programs on the same processor wait.
 */

import type { ReplicatedState, Store } from "../state/state.ts";

/** Packing begins only when there are more objects than this number, and more than this fraction (1/32) of all rows. */
const leastLoose = 16_384;
const leastShare = 32;
/** A page is made only if at least this fraction (1/8) of the keys of a step can be packed. */
const worthAPage = 8;
/** If more packed rows than this were used between two ticks, packing is skipped, because the rows are in use. */
const mostAsked = 32;
/**
 * One step takes half a millisecond. Each tick does one step, and one more for each `perStep` objects, up to
 * `mostSteps`.
 */
const perStep = 65_536;
const mostSteps = 4;
/** After a pass over all keys that packed nothing, packing pauses for this many times as many steps. */
const restAfter = 8;

export class Packing {
  readonly #least: number;
  /** Last key of the latest step; empty at the beginning, null when no pass is in progress. */
  #after: string | null = null;
  #steps = 0;
  #hasPacked = false;
  /** Number of steps until the next pass may begin. */
  #rest = 0;
  /** Value of `unpacked` at the last tick. */
  #unpacked = 0;

  /** `least` is the number of rows that may always remain objects. */
  constructor(least = leastLoose) {
    this.#least = least;
  }

  /**
   * Packs some rows of `state`. Call it regularly. Only rows that have not changed since entry `index` are packed; all
   * changes up to this entry must be on disk.
   */
  tick(state: ReplicatedState, index: number): void {
    const store = state as Store;
    const { unpackedSize, unpacked } = store.kv;
    const asked = unpacked - this.#unpacked;
    this.#unpacked = unpacked;
    if (asked > mostAsked) return;
    for (let steps = Math.min(1 + Math.floor(unpackedSize / perStep), mostSteps); steps > 0; steps -= 1)
      this.#step(store, index);
  }

  /** Whether `tick` has something to do. */
  hasWork(state: ReplicatedState): boolean {
    const { kv } = state as Store;
    return this.#after !== null || kv.unpackedSize > this.#acceptableCount(kv.size);
  }

  #step({ kv, kvKeys }: Store, index: number): void {
    if (this.#rest > 0) this.#rest -= 1;
    else if (this.#after === null && kv.unpackedSize > this.#acceptableCount(kv.size)) this.#begin();
    if (this.#after === null) return;
    const keys = kvKeys.behind(this.#after);
    const [first] = keys;
    if (first === undefined) return this.#end();
    this.#steps += 1;
    this.#after = keys.at(-1) as string;
    if (!kv.pack(keys, index, Math.ceil(keys.length / worthAPage))) return;
    this.#hasPacked = true;
    kvKeys.fold(first);
  }

  /** Returns the number of objects that are acceptable. */
  #acceptableCount(rows: number): number {
    return Math.max(this.#least, rows / leastShare);
  }

  #begin(): void {
    this.#after = "";
    this.#steps = 0;
    this.#hasPacked = false;
  }

  #end(): void {
    this.#after = null;
    if (!this.#hasPacked) this.#rest = this.#steps * restAfter;
  }
}
