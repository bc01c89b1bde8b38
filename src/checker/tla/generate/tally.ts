/**
 * Evaluates an expression over the elements of a large set in a time that depends on what has changed since an earlier
 * evaluation, not on the size of the set.
 *
 * The result for an element x depends only on x, on the `wholes`, and on what the `tables` have at x; see `inputs.ts`.
 * So if the wholes are equal to those of an earlier evaluation, only these elements can have another result: those that
 * were added or removed, and those at which a table differs. Sets and tables are persistent tries, in which such
 * elements are found without a visit to the others.
 */

import { equal, hashOf } from "../values/equality.ts";
import { Fault, TlaError } from "../values/fault.ts";
import { Entry, find, insert, remove, sharedParts, type TrieNode, visitChanges } from "../values/hash-trie.ts";
import { hashPair } from "../values/hashing.ts";
import { trieOf } from "../values/mapping.ts";
import { SetValue, type Value } from "../values/value-kinds.ts";

export interface Inputs {
  readonly wholes: readonly Value[];
  readonly tables: readonly Value[];
}

/** Combines the results of the elements, in any order. A total never changes. */
export interface Totals<T> {
  readonly empty: T;
  /** A result that does not change a total. */
  readonly neutral?: Value;
  /** Adds the result of an element if `sign` is 1, and takes it back if it is -1. */
  change(total: T, element: Value, result: Value, sign: 1 | -1): T;
}

interface Evaluation<T> {
  readonly key: number;
  readonly wholes: readonly Value[];
  /** The set, and then the tables. */
  readonly tries: readonly (TrieNode | undefined)[];
  readonly results: TrieNode | undefined;
  readonly total: T;
}

/** Smaller sets are evaluated as a whole. */
export const fewestTallied = 64;
/** Maximum number of cached evaluations. Each node has its own tables, and each may be summed for each worker. */
const mostEvaluations = 512;
/** Up to this many changes, an evaluation replaces the earlier one. Beyond it, a lagging node may need the earlier. */
const fewChanges = 16;
/** Limit of cached evaluations with the same `wholes`. Entirely different tables would otherwise fill the memory. */
const mostAlike = 16;

export class Tally<T> {
  readonly #totals: Totals<T>;
  /** The one that was used last is at the end. */
  readonly #evaluations: Evaluation<T>[] = [];
  /** Hashes of the `wholes` seen so far. An evaluation is cached only if its `wholes` have occurred before. */
  readonly #seen = new Set<number>();

  constructor(totals: Totals<T>) {
    this.#totals = totals;
  }

  /** Returns the total for all elements of `set`, or undefined if the caller must evaluate them itself. */
  of(set: SetValue, inputs: () => Inputs, resultOf: (element: Value) => Value): T | undefined {
    const trie = trieOf(set);
    if (trie === undefined || set.size < fewestTallied) return undefined;
    try {
      const { wholes, tables } = inputs();
      const tries = tables.map(trieOf);
      const all = [
        ...wholes,
        ...tables.map((table, at) => (tries[at] === undefined ? table : table instanceof SetValue)),
      ];
      const key = all.reduce((hash: number, value) => hashPair(hash, hashOf(value)), 0);
      if (!this.#hasSeen(key)) return undefined;
      const fresh = { key, wholes: all, tries: [trie, ...tries] };
      return this.#evaluate(fresh, (element) => (set.contains(element) ? resultOf(element) : undefined));
    } catch (error) {
      // The plain evaluation may not need the input or the element that has no value.
      if (error instanceof Fault || error instanceof TlaError) return undefined;
      throw error;
    }
  }

  #hasSeen(key: number): boolean {
    if (this.#seen.has(key)) return true;
    if (this.#seen.size >= 8 * mostEvaluations) this.#seen.clear();
    this.#seen.add(key);
    return false;
  }

  #evaluate(fresh: Omit<Evaluation<T>, "results" | "total">, resultOf: (element: Value) => Value | undefined): T {
    const totals = this.#totals;
    const alike = this.#evaluations.filter(
      ({ key, wholes }) => key === fresh.key && wholes.every((value, at) => equal(value, fresh.wholes[at]!)),
    );
    const earlier = closest(alike, fresh.tries);
    let { results, total } = earlier ?? { results: undefined, total: totals.empty };
    let changes = 0;
    const update = (element: Value): void => {
      const hash = hashOf(element);
      const old = find(results, hash, element)?.value;
      const found = resultOf(element);
      const result = found === totals.neutral ? undefined : found;
      changes += 1;
      if (old === undefined || result === undefined ? old === result : equal(old, result)) return;
      if (old !== undefined) total = totals.change(total, element, old, -1);
      if (result !== undefined) total = totals.change(total, element, result, 1);
      results =
        result === undefined ? remove(results, 0, hash, element) : insert(results, 0, new Entry(hash, element, result));
    };
    if (earlier === undefined) visitChanges(undefined, fresh.tries[0], update);
    else fresh.tries.forEach((trie, at) => visitChanges(earlier.tries[at], trie, update));
    const isReplaced = earlier !== undefined && changes <= fewChanges;
    this.#keep({ ...fresh, results, total }, isReplaced ? earlier : alike.length >= mostAlike ? alike[0] : undefined);
    return total;
  }

  #keep(evaluation: Evaluation<T>, outdated: Evaluation<T> | undefined): void {
    const all = this.#evaluations;
    const at = outdated === undefined ? -1 : all.indexOf(outdated);
    if (at >= 0) all.splice(at, 1);
    if (all.push(evaluation) > mostEvaluations) all.shift();
  }
}

/** Returns the evaluation whose set and tables share most with `tries`, the latest of several. */
function closest<T>(
  evaluations: readonly Evaluation<T>[],
  tries: readonly (TrieNode | undefined)[],
): Evaluation<T> | undefined {
  let best: Evaluation<T> | undefined;
  let most = 1;
  for (const evaluation of evaluations) {
    const shared = tries.reduce((sum, trie, at) => sum + sharedParts(evaluation.tries[at], trie), 0);
    if (shared >= most) {
      best = evaluation;
      most = shared;
    }
  }
  return best;
}
