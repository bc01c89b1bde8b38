/** How the results of single elements make up the value of each kind of expression; see `Tally`. */

import { hashOf } from "../values/equality.ts";
import { FiniteSet } from "../values/finite-set.ts";
import { Entry, find, insert, remove, type TrieNode } from "../values/hash-trie.ts";
import { LargeFunction } from "../values/mapping.ts";
import { Sequence } from "../values/sequence.ts";
import { isVast } from "../values/set-algebra.ts";
import type { SetValue, Value } from "../values/value-kinds.ts";
import { asSet, giveUp } from "./runtime.ts";
import { fewestTallied, type Totals } from "./tally.ts";

const changed = (set: FiniteSet, element: Value, sign: number): FiniteSet =>
  sign > 0 ? set.add(element) : set.without(element);

/** For `\A`: the number of elements for which the body is false. */
export const exceptions: Totals<number> = { empty: 0, neutral: true, change: (total, _x, _y, sign) => total + sign };

/** For `{x \in S : P}`. */
export const kept: Totals<FiniteSet> = {
  empty: FiniteSet.empty,
  neutral: false,
  change: (total, element, _result, sign) => changed(total, element, sign),
};

/** For `[x \in S |-> e]`. A function over numbers may be a sequence, which has another representation. */
export const images: Totals<LargeFunction> = {
  empty: LargeFunction.empty,
  change: (total, element, result, sign) =>
    typeof element === "number" ? giveUp() : sign > 0 ? total.with(element, result) : total.without(element),
};

/** A multiset: `repeats` counts how often each element was added after the first time. */
export interface Counted {
  readonly set: FiniteSet;
  readonly repeats: TrieNode | undefined;
}

function counted({ set, repeats }: Counted, value: Value, sign: number): Counted {
  const hash = hashOf(value);
  const count = set.contains(value) ? ((find(repeats, hash, value)?.value as number | undefined) ?? 0) + sign : -1;
  if (count < 0) return { set: changed(set, value, sign), repeats };
  return {
    set,
    repeats: count === 0 ? remove(repeats, 0, hash, value) : insert(repeats, 0, new Entry(hash, value, count)),
  };
}

const nothing: Counted = { set: FiniteSet.empty, repeats: undefined };

/** For `{e : x \in S}`. */
export const values: Totals<Counted> = {
  empty: nothing,
  change: (total, _element, result, sign) => (isVast(result) ? giveUp() : counted(total, result, sign)),
};

/** For `UNION S`. */
export const members: Totals<Counted> = {
  empty: nothing,
  change: (total, _element, result, sign) =>
    (isVast(result) ? giveUp() : asSet(result))
      .elements()
      .reduce((all: Counted, one) => counted(all, one, sign), total),
};

/** For a sum of numbers, or of tuples of numbers. The total of no elements is TRUE. */
export const sums: Totals<Value> = {
  empty: true,
  change: (total, _element, result, sign) => plus(total === true ? zeroLike(result) : total, result, sign),
};

export function plus(a: Value, b: Value, sign: number): Value {
  if (typeof a === "number" && typeof b === "number")
    return Number.isSafeInteger(a + sign * b) ? a + sign * b : giveUp();
  if (!(a instanceof Sequence && b instanceof Sequence) || a.size !== b.size) giveUp();
  return Sequence.of(a.toArray().map((part, at) => plus(part, b.at(at), sign)));
}

export function zeroLike(value: Value): Value {
  return plus(value, value, -1);
}

/** The elements by a key, which is a string. */
export interface Index {
  readonly groups: LargeFunction;
  /** The keys that more than one element has. */
  readonly shared: FiniteSet;
}

export const index: Totals<Index> = {
  empty: { groups: LargeFunction.empty, shared: FiniteSet.empty },
  change: ({ groups, shared }, element, key, sign) => {
    if (typeof key !== "string") giveUp();
    const group = changed((groups.get(key) as FiniteSet | undefined) ?? FiniteSet.empty, element, sign);
    return {
      groups: group.size === 0 ? groups.without(key) : groups.with(key, group),
      shared: changed(shared, key, group.size - 1),
    };
  },
};

/** Returns the elements with this key, or undefined if there is no index or they are too many. */
export function groupOf(found: Index | undefined, key: () => Value): SetValue | undefined {
  if (found === undefined) return undefined;
  const text = key();
  const group = typeof text === "string" ? asSet(found.groups.get(text) ?? FiniteSet.empty) : undefined;
  return group !== undefined && group.size < fewestTallied ? group : undefined;
}

/** Whether `test` is true for all pairs of elements that share a key with another element. */
export function holdsInGroups(found: Index | undefined, test: (a: Value, b: Value) => boolean): boolean | undefined {
  return found?.shared.unordered().every((key) => {
    const group = (found.groups.get(key) as FiniteSet).unordered();
    return group.every((a) => group.every((b) => test(a, b)));
  });
}
