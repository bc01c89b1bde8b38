import type { Apply } from "./compile-apply.ts";
import { asFunction, asSet, compileExpression, truth } from "./compile.ts";
import { compileCompositionTest } from "./compile-compose.ts";
import { equal } from "../values/equality.ts";
import { checkComparable, checkElement, checkElements } from "../values/kinds.ts";
import { located, type SourceLocation } from "../values/fault.ts";
import { FiniteSet, Interval } from "../values/finite-set.ts";
import { PowerSet, RuleSet } from "../values/lazy-set.ts";
import { difference, intersection, isSubset, union, unionOfAll } from "../values/set-algebra.ts";
import type { Code } from "./registers.ts";
import type { Scope } from "./scope.ts";
import { SetValue, type Value } from "../values/value-kinds.ts";

type Binary = (a: Value, b: Value, at: SourceLocation) => Value;
type Unary = (a: Value, at: SourceLocation) => Value;

/** Whether `a = b`. Like TLC, it throws if the values have different kinds, such as a number and a string. */
export function sameValue(a: Value, b: Value, at: SourceLocation): boolean {
  if (equal(a, b)) return true;
  try {
    checkComparable(a, b);
  } catch (error) {
    throw located(error, at);
  }
  return false;
}

/** Whether `value` is in `set`. Throws if it is not and cannot be compared with the elements. */
function isMember(value: Value, set: SetValue): boolean {
  if (set.contains(value)) return true;
  checkElement(value, set);
  return false;
}

/** Makes an operation on two sets, whose elements must be comparable. */
function onSets(apply: (a: SetValue, b: SetValue) => Value): Binary {
  return (a, b, at) => {
    const left = asSet(a, at);
    const right = asSet(b, at);
    checkElements(left, right);
    return apply(left, right);
  };
}

function* eachSet(sets: SetValue, at: SourceLocation): Iterable<SetValue> {
  for (const element of sets.unordered()) yield asSet(element, at);
}

export const binaries: Readonly<Record<string, Binary>> = {
  "=": sameValue,
  "#": (a, b, at) => !sameValue(a, b, at),
  "\\in": (a, b, at) => isMember(a, asSet(b, at)),
  "\\notin": (a, b, at) => !isMember(a, asSet(b, at)),
  "\\subseteq": onSets(isSubset),
  "\\cup": onSets(union),
  "\\cap": onSets(intersection),
  "\\": onSets(difference),
  "\\equiv": (a, b, at) => truth(a, at) === truth(b, at),
};

export const unaries: Readonly<Record<string, Unary>> = {
  "~": (a, at) => !truth(a, at),
  SUBSET: (a, at) => new PowerSet(asSet(a, at)),
  UNION: (a, at) => unionOfAll(eachSet(asSet(a, at), at)),
  DOMAIN: (a, at) => asFunction(a, at).domain(),
};

const sets: Readonly<Record<string, SetValue>> = {
  BOOLEAN: FiniteSet.ofSorted([false, true]),
  STRING: new RuleSet("STRING", (value) => typeof value === "string", "string"),
};

/** Compiles an operator of the language itself. Returns undefined if `node` is something else. */
export function compileLanguageOperator(node: Apply, scope: Scope): Code | undefined {
  const { at } = node;
  const [left, right] = node.args;
  if (left === undefined) {
    const set = Object.hasOwn(sets, node.name) ? sets[node.name] : undefined;
    return set === undefined ? undefined : () => set;
  }
  if (right === undefined) {
    const apply = Object.hasOwn(unaries, node.name) ? unaries[node.name] : undefined;
    if (apply === undefined) return undefined;
    const operand = compileExpression(left, scope);
    if (node.name === "~") return (frame) => !truth(operand(frame), at);
    return faulty((frame) => apply(operand(frame), at), at);
  }
  if (node.args.length > 2) return undefined;
  if (node.name === "\\cdot") return compileCompositionTest(left, right, at, scope);
  if (node.name === "=>") return compileImplication(left, right, scope);
  if (node.name === "/\\" || node.name === "\\/")
    return compileExpression({ kind: "junction", and: node.name === "/\\", items: node.args, at }, scope);
  const apply = Object.hasOwn(binaries, node.name) ? binaries[node.name] : undefined;
  if (apply === undefined) return undefined;
  if (node.name === "\\in" || node.name === "\\notin")
    return compileMembership(left, right, node.name === "\\in", at, scope);
  const first = compileExpression(left, scope);
  const second = compileExpression(right, scope);
  if (node.name === "=" || node.name === "#") return compileEquality(first, second, node.name === "=", at);
  return faulty((frame) => apply(first(frame), second(frame), at), at);
}

/** Compiles `=` and `#`. Only comparisons that may throw pay for error handling. */
function compileEquality(first: Code, second: Code, wanted: boolean, at: SourceLocation): Code {
  const slow = (a: Value, b: Value): boolean => {
    try {
      return sameValue(a, b, at);
    } catch (error) {
      throw located(error, at);
    }
  };
  return (frame) => {
    const a = first(frame);
    const b = second(frame);
    if (a === b) return wanted;
    const arePlain = typeof a === "string" ? typeof b === "string" : typeof a === "number" && typeof b === "number";
    return (!arePlain && slow(a, b)) === wanted;
  };
}

export function faulty(code: Code, at: SourceLocation): Code {
  return (frame) => {
    try {
      return code(frame);
    } catch (error) {
      throw located(error, at);
    }
  };
}

function compileImplication(left: Apply["args"][number], right: Apply["args"][number], scope: Scope): Code {
  const first = compileExpression(left, scope);
  const second = compileExpression(right, scope);
  return (frame) => (truth(first(frame), left.at) ? truth(second(frame), right.at) : true);
}

/** Compiles `\in` and `\notin`. It is the most frequent test, so the common kinds of sets skip error handling. */
function compileMembership(
  left: Apply["args"][number],
  right: Apply["args"][number],
  wanted: boolean,
  at: SourceLocation,
  scope: Scope,
): Code {
  const first = compileExpression(left, scope);
  const second = compileExpression(right, scope);
  return (frame) => {
    const value = first(frame);
    const set = second(frame);
    if ((set instanceof FiniteSet || set instanceof Interval) && set.contains(value)) return wanted;
    try {
      return isMember(value, asSet(set, at)) === wanted;
    } catch (error) {
      throw located(error, at);
    }
  };
}
