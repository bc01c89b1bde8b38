/** Fast paths for two common forms of CHOOSE. The plain search gives the same results, but takes quadratic time. */

import { compileExpression } from "./compile.ts";
import type { Code } from "./registers.ts";
import type { Scope } from "./scope.ts";
import type { Bound, Expression } from "../parse/syntax.ts";
import { argumentsOf, nameOf } from "../parse/walk.ts";
import { FiniteSet, Interval } from "../values/finite-set.ts";
import { Sequence } from "../values/sequence.ts";
import { FunctionValue, type Value } from "../values/value-kinds.ts";

type Choose = Extract<Expression, { kind: "choose" }>;

/** Minimum size of a set for these shortcuts. Smaller sets use the plain search. */
const fewestElements = 32;

/** `set` is the compiled set of the CHOOSE. `search` is the plain search, the fallback that also reports all errors. */
export function compileChoice(node: Choose, scope: Scope, set: Code, search: Code): Code {
  if (node.bound?.tuple !== false) return search;
  // The search evaluates the set a second time, which is cheap only for a name or an interval.
  if (nameOf(node.bound.set) !== undefined && isMaximum(node, scope)) return compileMaximum(set, search);
  return argumentsOf(node.bound.set, "..").length === 2 ? compileLookup(node, scope, set, search) : search;
}

/** `CHOOSE x \in S : \A y \in S : y <= x`, or with `x >= y`. */
function isMaximum({ bound, body }: Choose, scope: Scope): boolean {
  if (body.kind !== "quantifier" || !body.every || body.bounds.length !== 1) return false;
  const [{ names, tuple, set }] = body.bounds as [Bound];
  const x = bound?.names[0];
  const y = names[0];
  const all = nameOf(bound?.set);
  const compares = (operator: string, ...wanted: readonly unknown[]): boolean =>
    scope.lookup(operator)?.kind === "builtin" &&
    argumentsOf(body.body, operator).filter((arg, at) => nameOf(arg) === wanted[at]).length === 2;
  if (tuple || nameOf(set) !== all || new Set([x, y, all]).size < 3) return false;
  return compares("\\leq", y, x) || compares("\\geq", x, y);
}

function compileMaximum(set: Code, search: Code): Code {
  return (frame) => {
    const from = set(frame);
    if (from instanceof Interval && !from.isEmpty) return from.high;
    if (!(from instanceof FiniteSet) || from.size < fewestElements) return search(frame);
    const all = from.unordered();
    return all.every((one) => typeof one === "number") ? all.reduce((a, b) => Math.max(a, b)) : search(frame);
  };
}

/** `CHOOSE k \in 1..Len(s) : s[k].field = text`. All lookups in one sequence share an index. */
function compileLookup({ bound, body }: Choose, scope: Scope, set: Code, search: Code): Code {
  const [left, right] = argumentsOf(body, "=");
  if (bound === null || left?.kind !== "field" || left.record.kind !== "call") return search;
  const { fn, args } = left.record;
  const isOtherName = (node: Expression): boolean => ![undefined, bound.names[0]].includes(nameOf(node));
  if (args.length !== 1 || nameOf(args[0]) !== bound.names[0]) return search;
  if (right === undefined || !isOtherName(fn) || !isOtherName(right)) return search;
  const records = compileExpression(fn, scope);
  const wanted = compileExpression(right, scope);
  const indexes = new WeakMap<Sequence, ReadonlyMap<Value, number>>();
  return (frame) => {
    const from = set(frame);
    if (!(from instanceof Interval) || from.low !== 1 || from.high < fewestElements) return search(frame);
    const sequence = records(frame);
    if (!(sequence instanceof Sequence) || sequence.size !== from.high) return search(frame);
    if (!indexes.has(sequence)) indexes.set(sequence, firstIndexes(sequence, left.name));
    return indexes.get(sequence)?.get(wanted(frame)) ?? search(frame);
  };
}

/** Maps each string in `field` to its first index. Stops at the first element whose field is not a string. */
function firstIndexes(sequence: Sequence, field: string): ReadonlyMap<Value, number> {
  const indexes = new Map<Value, number>();
  for (let index = 1; index <= sequence.size; index++) {
    const record = sequence.get(index);
    const text = record instanceof FunctionValue ? record.get(field) : undefined;
    if (typeof text !== "string") break;
    if (!indexes.has(text)) indexes.set(text, index);
  }
  return indexes;
}
