/**
 * Evaluates the usual recursion over a set as a loop:
 *
 *     Sum(f, S) == IF S = {} THEN 0
 *                  ELSE LET x == CHOOSE y \in S : TRUE
 *                           rest == Sum(f, S \ {x})
 *                       IN  f[x] + rest
 *
 * The recursion sorts each remainder of the set again, and some thousand elements exhaust the stack.
 */

import { compileExpression } from "./compile.ts";
import { mentions, mentionsName } from "./mentions.ts";
import type { Code } from "./registers.ts";
import type { Operator, Scope } from "./scope.ts";
import type { Definition, Expression } from "../parse/syntax.ts";
import { argumentsOf, nameOf } from "../parse/walk.ts";
import { isVast } from "../values/set-algebra.ts";
import { SetValue } from "../values/value-kinds.ts";

/** Minimum size of a set for the loop. Smaller sets are evaluated by the recursion. */
export const fewestFolded = 32;

export interface Fold {
  readonly set: Expression;
  readonly base: Expression;
  /** The names of the chosen element, and of the result for the other elements. */
  readonly element: string;
  readonly rest: string;
  /** The LET without these two definitions. */
  readonly step: Expression;
}

/** `recursion` is the compiled body of the operator, and `scope` has its parameters. */
export function compileFold(operator: Operator, scope: Scope, recursion: Code): Code {
  const fold = foldOf(operator, scope);
  if (fold === undefined) return recursion;
  const inside = scope.inside();
  const element = inside.bind(fold.element);
  const rest = inside.bind(fold.rest);
  const set = compileExpression(fold.set, scope);
  const base = compileExpression(fold.base, scope);
  const step = compileExpression(fold.step, inside);
  return (frame) => {
    const all = set(frame);
    if (!(all instanceof SetValue) || isVast(all) || all.size < fewestFolded) return recursion(frame);
    try {
      return all.elements().reduceRight((result, one) => {
        frame[element] = one;
        frame[rest] = result;
        return step(frame);
      }, base(frame));
    } catch {
      // The recursion evaluates `rest` only on demand, so it may never reach the element that has failed.
      return recursion(frame);
    }
  };
}

/** Returns the parts of the operator if it is such a recursion. */
export function foldOf(operator: Operator, scope: Scope): Fold | undefined {
  const { name, parameters, body } = operator.definition;
  if (body.kind !== "if" || body.no.kind !== "let") return undefined;
  const [set, empty] = argumentsOf(body.test, "=");
  const index = parameters.findIndex((parameter) => isName(set, parameter.name));
  const setName = parameters[index]?.name;
  if (set === undefined || setName === undefined || !isSetOf(empty, [])) return undefined;
  const [first, ...others] = body.no.definitions;
  const choice = valueOf(first);
  if (choice?.kind !== "choose" || choice.bound?.tuple !== false || !isName(choice.bound.set, setName))
    return undefined;
  if (choice.body.kind !== "literal" || choice.body.value !== true) return undefined;

  const element = first?.name ?? "";
  const isPassedOn = (arg: Expression, at: number): boolean => {
    const [from, without] = argumentsOf(arg, "\\");
    return at === index ? isName(from, setName) && isSetOf(without, [element]) : isName(arg, parameters[at]?.name);
  };
  const call = others.find((definition) => {
    const args = argumentsOf(valueOf(definition), name);
    return args.length === parameters.length && args.every(isPassedOn);
  });
  const called = scope.lookup(name);
  if (call === undefined || called?.kind !== "operator" || called.operator !== operator) return undefined;

  const step = { ...body.no, definitions: others.filter((definition) => definition !== call) };
  // The loop does not shrink the set parameter, and does not evaluate `element` and `rest` again in another state. So
  // it cannot handle a body that uses the set or reads a variable.
  const usesSet = [step, body.yes].some((part) => mentionsName(part, new Set([setName, name])));
  if (usesSet || mentions(body, scope, "state")) return undefined;
  return { set, base: body.yes, element, rest: call.name ?? "", step };
}

function valueOf(definition: Definition | undefined): Expression | undefined {
  return definition?.kind === "operator" && definition.parameters.length === 0 ? definition.body : undefined;
}

const isName = (node: Expression | undefined, name = ""): boolean => nameOf(node) === name;

function isSetOf(node: Expression | undefined, names: readonly string[]): boolean {
  return (
    node?.kind === "set" && node.items.length === names.length && node.items.every((it, at) => isName(it, names[at]))
  );
}
