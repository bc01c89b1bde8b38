/**
 * Generates code for actions that can be taken in at most one way, as nearly all lines of a trace can. The code is a
 * boolean expression that assigns the primed variables while it is evaluated. It does not search.
 */

import { primesParameter } from "../compile/mentions.ts";
import type { Operator } from "../compile/scope.ts";
import type { Expression } from "../parse/syntax.ts";
import { type Context, namesIn } from "./context.ts";
import { cases } from "./expressions.ts";
import { areInOrder, call, defined, withDefinitions } from "./names.ts";
import { assign, branchesOf, keep, onlyBranch } from "./runtime.ts";

type Kind<K extends Expression["kind"]> = Extract<Expression, { kind: K }>;

export function actionOf(node: Expression, context: Context): string {
  if (!context.isOfStep(node)) return context.test(node);
  switch (node.kind) {
    case "junction":
      if (node.and) return `(${node.items.map((item) => actionOf(item, context)).join("&&")})`;
      return disjunction(node.items, context);
    case "if":
      return `(${context.test(node.test)}?${actionOf(node.yes, context)}:${actionOf(node.no, context)})`;
    case "case":
      return cases(node, context, (arm) => actionOf(arm, context));
    case "let":
      if (!areInOrder(node.definitions)) return context.unsupported;
      return withDefinitions(node.definitions, node, "action", context, (inner) => actionOf(node.body, inner));
    case "unchanged": {
      const indexes = variablesIn(node.body, context);
      if (indexes.includes(undefined)) return context.unsupported;
      return context.source.call(keep, context.registers, context.source.constant(indexes));
    }
    case "quantifier":
      return some(node, context);
    case "apply":
      return applied(node, context);
    default:
      return context.unsupported;
  }
}

function variablesIn(tuple: Expression, outer: Context): readonly (number | undefined)[] {
  const { node, context } = outer.behind(tuple);
  return node.kind === "tuple" ? node.items.flatMap((item) => variablesIn(item, context)) : [context.variableOf(node)];
}

function disjunction(items: readonly Expression[], context: Context): string {
  const { source, registers } = context;
  const take = source.arrow(
    1,
    (number) => `(${items.map((item, index) => `${number}===${index}&&${actionOf(item, context)}`).join("||")})`,
  );
  return source.call(onlyBranch, registers, source.constant([...items.keys()]), take);
}

function some({ every, bounds, body }: Kind<"quantifier">, context: Context): string {
  const { source, registers } = context;
  const [bound] = bounds;
  if (every || bounds.length !== 1 || bound?.tuple !== false) return context.unsupported;
  const take = source.arrow(1, (text) => actionOf(body, context.with(bound.names[0]!, { kind: "value", text })));
  return source.call(onlyBranch, registers, source.call(branchesOf, context.value(bound.set)), take);
}

function applied(node: Kind<"apply">, context: Context): string {
  const [left, right] = node.args;
  if (node.path.length > 0) return context.unsupported;
  if (left !== undefined && right !== undefined) {
    if (node.name === "=>") return `(!${context.test(left)}||${actionOf(right, context)})`;
    if (node.name === "\\cdot") return context.unsupported;
    if (node.name === "=" || node.name === "\\in") return assignment(node, left, right, context);
  }
  const meaning = context.meaningOf(node);
  if (meaning === undefined || meaning.kind === "builtin") return context.test(node);
  if (meaning.kind === "defined") return actionOf(meaning.node, meaning.context);
  if (meaning.kind !== "global") return context.unsupported;
  const { operator } = meaning;
  const isSubstituted = node.args.some((arg, index) => context.isOfStep(arg) || primesParameter(operator, index));
  return isSubstituted ? substituted(operator, node, context) : call(operator, "action", node, context);
}

function assignment(node: Kind<"apply">, left: Expression, right: Expression, context: Context): string {
  const target = context.behind(left);
  if (target.node.kind !== "prime") return context.test(node);
  const index = target.context.variableOf(target.node.body);
  if (index === undefined || node.name !== "=") return context.unsupported;
  return context.source.call(assign, context.registers, index, context.value(right));
}

/** Replaces a call by the body of the operator, because an argument may be a variable that the body assigns. */
function substituted(operator: Operator, { args }: Kind<"apply">, context: Context): string {
  const { parameters, body, announced } = operator.definition;
  if (announced !== undefined || parameters.some(({ arity }) => arity > 0)) return context.unsupported;
  const steps: string[] = [];
  let inner = context.inside(operator);
  for (const [index, { name }] of parameters.entries())
    inner = inner.with(name, defined(args[index]!, namesIn(body).get(name) ?? 0, context, steps));
  return `(${[...steps, actionOf(body, inner)].join(",")})`;
}
