/**
 * The keys of the tree, ordered by UTF-16 code units, so that listing a small prefix is fast even with a million keys.
 * The keys are in runs of at most 512: a search takes two binary searches, and an insertion moves one run. Only new and
 * deleted keys cause this work, not puts on existing keys.
 */

const runLimit = 512;
/** Keys cannot contain this character. */
const separator = "\n";

/** A run of keys, of which all but the first are created on demand. */
export interface KeyRun {
  readonly first: string;
  readonly all: () => readonly string[];
}

export class SortedKeys {
  /** Each run is sorted and not empty, and all its keys are below the first key of the next run. */
  #runs: string[][] = [];
  /** Functions that create the keys of runs that contain only their first key so far. */
  readonly #all = new Map<string[], KeyRun["all"]>();

  /** Replaces all keys. `keys` can be in any order. */
  fill(keys: Iterable<string>): void {
    const sorted = inOrder(keys);
    this.#runs = [];
    this.#all.clear();
    for (let at = 0; at < sorted.length; at += runLimit / 2) this.#runs.push(sorted.slice(at, at + runLimit / 2));
  }

  /** Replaces all keys by those of the runs, which must be in order. */
  fillRuns(runs: Iterable<KeyRun>): void {
    this.fill([]);
    for (const { first, all } of runs) {
      const run = [first];
      this.#all.set(run, all);
      this.#runs.push(run);
    }
  }

  /** Adds a key that is not present yet. */
  add(key: string): void {
    const at = Math.max(0, this.#runOf(key));
    const run = this.#run(at);
    if (run === undefined) {
      this.#runs.push([key]);
      return;
    }
    run.splice(firstNotBelow(run, key), 0, key);
    if (run.length > runLimit) this.#runs.splice(at + 1, 0, run.splice(run.length >> 1));
  }

  /** Removes a key. */
  remove(key: string): void {
    const at = this.#runOf(key);
    const run = this.#run(at);
    if (run === undefined) return;
    const index = firstNotBelow(run, key);
    if (run[index] !== key) return;
    run.splice(index, 1);
    if (run.length === 0) this.#runs.splice(at, 1);
  }

  /** Returns all keys from `start` on, in order. */
  *from(start: string): Generator<string> {
    const first = Math.max(0, this.#runOf(start));
    for (let at = first; at < this.#runs.length; at += 1) {
      const run = this.#run(at) ?? [];
      for (let index = at === first ? firstNotBelow(run, start) : 0; index < run.length; index += 1) {
        yield run[index] as string;
      }
    }
  }

  /** Returns some of the keys after `key`, at most a few hundred; none at the end. */
  behind(key: string): readonly string[] {
    for (let at = Math.max(0, this.#runOf(key)); at < this.#runs.length; at += 1) {
      const run = this.#runs[at] as string[];
      const keys = this.#all.get(run)?.() ?? run;
      const index = firstNotBelow(keys, key);
      const next = keys[index] === key ? index + 1 : index;
      if (next < keys.length) return keys.slice(next);
    }
    return [];
  }

  /**
   * Stores the run that contains `key` as one string until it is needed, so that the garbage collector examines one
   * object instead of hundreds.
   */
  fold(key: string): void {
    const at = this.#runOf(key);
    const run = this.#runs[at];
    if (run === undefined) return;
    const text = (this.#all.get(run)?.() ?? run).join(separator);
    const folded = [run[0] as string];
    this.#all.delete(run);
    this.#all.set(folded, () => text.split(separator));
    this.#runs[at] = folded;
  }

  /** Returns the run with all its keys. */
  #run(at: number): string[] | undefined {
    const run = this.#runs[at];
    const all = run === undefined || this.#all.size === 0 ? undefined : this.#all.get(run);
    if (run === undefined || all === undefined) return run;
    this.#all.delete(run);
    run.push(...all().slice(1));
    return run;
  }

  /** Returns the last run that begins at or below `key`, or -1 if there is none. */
  #runOf(key: string): number {
    let low = 0;
    let high = this.#runs.length;
    while (low < high) {
      const middle = (low + high) >> 1;
      if ((this.#runs[middle]?.[0] as string) <= key) low = middle + 1;
      else high = middle;
    }
    return low - 1;
  }
}

/** Returns the keys in order. Rows from the disk are in order already, so that a million keys need not be sorted. */
export function inOrder(keys: Iterable<string>): readonly string[] {
  const all = [...keys];
  for (let at = 1; at < all.length; at += 1) if ((all[at] as string) < (all[at - 1] as string)) return all.sort();
  return all;
}

function firstNotBelow(run: readonly string[], key: string): number {
  let low = 0;
  let high = run.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if ((run[middle] as string) < key) low = middle + 1;
    else high = middle;
  }
  return low;
}
