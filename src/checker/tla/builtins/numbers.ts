/** The community modules about numbers: Bitwise, Combinatorics, DyadicRationals and Statistics. */

import { sum } from "../../../base/lists.ts";
import { integer, plain } from "./arithmetic.ts";
import { field, fn } from "./sequences.ts";
import { Fault } from "../values/fault.ts";
import { LazyFunction } from "../values/lazy-function.ts";
import { RuleSet } from "../values/lazy-set.ts";
import { recordOf } from "../values/mapping.ts";
import type { BuiltinModule } from "../module-loader.ts";
import type { Builtin } from "../compile/scope.ts";
import type { FunctionValue, Value } from "../values/value-kinds.ts";
import { printShort } from "../values/value-print.ts";

/** Converts the result of a computation. Throws a `Fault` if it is too large. */
type Exact = (value: bigint) => number;

function natural(value: Value): bigint {
  if (typeof value === "number" && value >= 0) return BigInt(value);
  throw new Fault(`a natural number expected, but the value is ${printShort(value)}`);
}

const bitwise: readonly Builtin[] = [
  plain("&", 2, (a: Value, b: Value) => Number(natural(a) & natural(b))),
  plain("|", 2, (a: Value, b: Value) => Number(natural(a) | natural(b))),
  plain("^^", 2, (a: Value, b: Value) => Number(natural(a) ^ natural(b))),
  // A natural number has no fixed width, so only the bits up to its highest one are inverted.
  plain("Not", 1, (a: Value) => (a === 0 ? 0 : 2 ** natural(a).toString(2).length - 1 - integer(a))),
  plain("shiftR", 2, (a: Value, bits: Value) => Number(natural(a) >> natural(bits))),
];

function combinatorics(exact: Exact): readonly Builtin[] {
  const factorial = (n: Value): number => {
    let product = 1;
    for (let factor = 2n; factor <= natural(n); factor++) product = exact(BigInt(product) * factor);
    return product;
  };
  const binomial = (n: bigint, k: bigint): number => {
    let count = k > n ? 0 : 1;
    for (let i = 1n; i <= k && i <= n - k; i++) count = exact((BigInt(count) * (n - i + 1n)) / i);
    return count;
  };
  const naturals = new RuleSet("Nat", (value) => typeof value === "number" && value >= 0, "number");
  return [
    plain("factorial", 0, () => new LazyFunction(naturals, factorial)),
    plain("choose", 2, (n: Value, k: Value) => binomial(natural(n), natural(k))),
  ];
}

const numerator = (fraction: Value): bigint => BigInt(integer(field(fraction, "num")));
const denominator = (fraction: Value): bigint => BigInt(integer(field(fraction, "den")));

/** Fractions `[num |-> a, den |-> b]` in which b is a power of two. */
function dyadicRationals(exact: Exact): readonly Builtin[] {
  const reduced = (num: bigint, den: bigint): Value => {
    if (den <= 0n) throw new Fault(`a fraction needs a positive denominator, but it is ${den}`);
    let divisor = den;
    let rest = num < 0n ? -num : num;
    while (rest > 0n) [divisor, rest] = [rest, divisor % rest];
    return recordOf({ num: exact(num / divisor), den: exact(den / divisor) });
  };
  return [
    plain("Zero", 0, () => reduced(0n, 1n)),
    plain("One", 0, () => reduced(1n, 1n)),
    plain("IsDyadicRational", 1, (p: Value) => /^10*$/.test(denominator(p).toString(2))),
    plain("Add", 2, (p: Value, q: Value) =>
      reduced(numerator(p) * denominator(q) + numerator(q) * denominator(p), denominator(p) * denominator(q)),
    ),
    plain("Half", 1, (p: Value) => reduced(numerator(p), 2n * denominator(p))),
    plain("PrettyPrint", 1, (p: Value) => {
      const num = numerator(p);
      const den = denominator(p);
      return den === 1n && (num === 0n || num === 1n) ? `${num}` : `${num}/${den}`;
    }),
  ];
}

/**
 * Returns the probability that a chi-squared distribution with these degrees of freedom exceeds `statistic`. It is one
 * minus the series of the lower incomplete gamma function, whose terms are computed as logarithms to stay in range.
 */
function chiSquaredTail(statistic: number, freedom: number): number {
  const a = freedom / 2;
  const x = statistic / 2;
  if (x > 100 * (a + 10)) return 0;
  let logTerm = a * Math.log(x) - x - (freedom % 2 === 0 ? 0 : Math.log(Math.PI) / 2);
  for (let factor = a; factor > 0; factor--) logTerm -= Math.log(factor);
  let below = 0;
  for (let n = a + 1; n < x + 1 || logTerm > -40; n++) {
    below += Math.exp(logTerm);
    logTerm += Math.log(x / n);
  }
  return 1 - below;
}

/** Whether Pearson's test at the significance level `alpha` accepts that `actual` has the proportions of `expected`. */
function fitsDistribution(expected: FunctionValue, actual: FunctionValue, alpha: Value): boolean {
  const level = typeof alpha === "string" ? Number(alpha) : Number.NaN;
  if (!(level > 0 && level <= 0.5))
    throw new Fault(`ChiSquare needs a level above 0 and up to 0.5, such as "0.05", but it is ${printShort(alpha)}`);
  const keys = expected.keys();
  if (keys.length < 2 || actual.size !== keys.length || keys.some((key) => actual.get(key) === undefined))
    throw new Fault("ChiSquare needs two functions with the same domain of at least two elements");
  const counts = (f: FunctionValue): number[] => keys.map((key) => Number(natural(f.get(key)!)));
  const weights = counts(expected);
  const seen = counts(actual);
  if (weights.includes(0) || sum(seen) === 0)
    throw new Fault("ChiSquare needs expected counts above 0, and at least one observation");
  const due = weights.map((weight) => (weight * sum(seen)) / sum(weights));
  return chiSquaredTail(sum(due.map((count, at) => (seen[at]! - count) ** 2 / count)), keys.length - 1) >= level;
}

/** Makes the modules. Results beyond `largest` are errors. */
export function numberModules(largest: number): Readonly<Record<string, BuiltinModule>> {
  const exact: Exact = (value) => {
    if (value <= largest && value >= -largest - 1) return Number(value);
    throw new Fault(`the result of the arithmetic is beyond 2^${Math.round(Math.log2(largest))}`);
  };
  const chiSquare = plain("ChiSquare", 3, (expected: Value, actual: Value, alpha: Value) =>
    fitsDistribution(fn(expected), fn(actual), alpha),
  );
  return {
    Bitwise: { extends: [], operators: bitwise },
    Combinatorics: { extends: [], operators: combinatorics(exact) },
    DyadicRationals: { extends: [], operators: dyadicRationals(exact) },
    Statistics: { extends: [], operators: [chiSquare] },
  };
}
