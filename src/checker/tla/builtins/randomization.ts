/** The module Randomization. As in TLC, a definition that uses it and no variable keeps its first value. */

import { integer, plain } from "./arithmetic.ts";
import { set } from "./sequences.ts";
import { Fault } from "../values/fault.ts";
import { FiniteSet } from "../values/finite-set.ts";
import { drawFrom, isDrawable, type Chance } from "../values/lazy-set.ts";
import type { BuiltinModule } from "../module-loader.ts";
import { Sequence } from "../values/sequence.ts";
import type { SetValue, Value } from "../values/value-kinds.ts";

function count(value: Value, operator: string): number {
  if (integer(value) >= 0) return integer(value);
  throw new Fault(`${operator} needs a natural number, but it is ${integer(value)}`);
}

/** Returns `size` elements of `from`, or all if there are fewer. A large set of functions is not enumerated. */
function sample(size: number, from: SetValue, chance: Chance): SetValue {
  if (isDrawable(from) && from.size > 2 * size) {
    let drawn = FiniteSet.empty;
    while (drawn.size < size) drawn = drawn.add(drawFrom(from, chance));
    return drawn;
  }
  const rest = [...from.elements()];
  for (let at = 0; at < Math.min(size, rest.length); at++) {
    const other = at + chance(rest.length - at);
    [rest[at], rest[other]] = [rest[other]!, rest[at]!];
  }
  return FiniteSet.of(rest.slice(0, size));
}

/** Draws `tries` subsets with `mean` elements on average. Some of them may be equal. */
function subsets(tries: Value, mean: Value, from: Value, chance: Chance): SetValue {
  const elements = set(from).elements();
  const size = count(mean, "RandomSetOfSubsets");
  if (size > elements.length)
    throw new Fault(`RandomSetOfSubsets cannot take ${size} elements from a set of ${elements.length}`);
  const draw = (): Value => FiniteSet.of(elements.filter(() => chance(elements.length) < size));
  return FiniteSet.of(Array.from({ length: count(tries, "RandomSetOfSubsets") }, draw));
}

export function randomizationModule(chance: Chance): BuiltinModule {
  return {
    extends: [],
    operators: [
      plain("RandomSubset", 2, (size: Value, s: Value) => sample(count(size, "RandomSubset"), set(s), chance)),
      plain("RandomSetOfSubsets", 3, (tries: Value, mean: Value, s: Value) => subsets(tries, mean, s, chance)),
      plain("TestRandomSetOfSubsets", 3, (tries: Value, mean: Value, s: Value) =>
        Sequence.of(Array.from({ length: 5 }, () => subsets(tries, mean, s, chance).size)),
      ),
    ],
  };
}
