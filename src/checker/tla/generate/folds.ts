/** Generates code for the usual recursion over a set; see `compile-fold.ts`. If it is a sum, it has a `Tally`. */

import { fewestFolded, type Fold, foldOf } from "../compile/compile-fold.ts";
import type { Operator } from "../compile/scope.ts";
import type { Expression } from "../parse/syntax.ts";
import { nameOf } from "../parse/walk.ts";
import type { SetValue, Value } from "../values/value-kinds.ts";
import { type Context, namesIn } from "./context.ts";
import { inputsOf } from "./inputs.ts";
import { interpreted } from "./interpreted.ts";
import { asSet, isFew } from "./runtime.ts";
import { type Inputs, Tally } from "./tally.ts";
import { plus, sums, zeroLike } from "./totals.ts";

/** Returns code for the body of an operator. `context` has its parameters. */
export function bodyValue(operator: Operator, context: Context): string {
  const { name, parameters, body, at, announced } = operator.definition;
  const fold = announced === undefined ? undefined : foldOf(operator, operator.home);
  if (fold === undefined) return context.value(body);
  const { source } = context;
  const set = source.variable();
  const args = parameters.map(({ name }): Expression => ({ kind: "apply", path: [], name, args: [], at }));
  const loop = interpreted({ kind: "apply", path: [], name, args, at }, context);
  const isSmall = source.call(isFew, `${set}=${source.call(asSet, context.value(fold.set))}`, fewestFolded);
  return `(${isSmall}?${context.value(body)}:${sumOf(fold, set, context)}??${loop})`;
}

function sumOf({ step, element, rest, base }: Fold, set: string, context: Context): string {
  const { source } = context;
  const inputs = isSum(step, rest, context) ? inputsOf(step, element, context, [rest]) : undefined;
  if (inputs === undefined) return "undefined";
  const tally = new Tally(sums);
  const sum = (
    all: SetValue,
    first: Value,
    given: () => Inputs,
    add: (x: Value, rest: Value) => Value,
  ): Value | undefined => {
    const zero = zeroLike(first);
    const withBase = (): Inputs => {
      const { wholes, tables } = given();
      return { wholes: [...wholes, zero], tables };
    };
    const total = tally.of(all, withBase, (one) => add(one, zero));
    return total === undefined ? undefined : plus(first, total, 1);
  };
  const add = source.arrow(2, (one, others) =>
    context.with(element, { kind: "value", text: one! }).with(rest, { kind: "value", text: others! }).value(step),
  );
  return source.call(sum, set, context.value(base), inputs, add);
}

/** Whether `node` adds something that does not depend on `rest` to this number, or to each part of this tuple. */
function isSum(node: Expression, rest: string, context: Context): boolean {
  const isFree = (part: Expression): boolean => !namesIn(part).has(rest);
  const adds = (part: Expression, isOld: (operand: Expression) => boolean): boolean => {
    if (part.kind === "if") return isFree(part.test) && adds(part.yes, isOld) && adds(part.no, isOld);
    const [left, right] = context.argumentsOfBuiltin(part, "+");
    if (left === undefined || right === undefined) return isOld(part);
    return (adds(left, isOld) && isFree(right)) || (isFree(left) && adds(right, isOld));
  };
  const isPart = (part: Expression, number: number): boolean => {
    const [index, another] = part.kind === "call" && nameOf(part.fn) === rest ? part.args : [];
    return index?.kind === "literal" && index.value === number && another === undefined;
  };
  switch (node.kind) {
    case "let":
      return (
        node.definitions.every((one) => one.kind === "operator" && isFree(one.body)) && isSum(node.body, rest, context)
      );
    case "if":
      return isFree(node.test) && isSum(node.yes, rest, context) && isSum(node.no, rest, context);
    case "tuple":
      return node.items.every((item, at) => adds(item, (part) => isPart(part, at + 1)));
    default:
      return adds(node, (part) => nameOf(part) === rest);
  }
}
