import { resolve } from "./compile-apply.ts";
import { FixedPoint } from "./fixed-point.ts";
import type { Binding, Operator, Scope } from "./scope.ts";
import { visitPartsIn } from "./surroundings.ts";
import type { Expression } from "../parse/syntax.ts";
import { visitParts } from "../parse/walk.ts";

/** What to search for: references to the next state, or references to any variable. */
export type Level = "next" | "state";

const none: ReadonlySet<string> = new Set();

/**
 * Whether `node` refers to `level`, directly or through definitions. Names in `hidden` are bound inside and not looked
 * up.
 */
export function mentions(node: Expression, scope: Scope, level: Level, hidden: ReadonlySet<string> = none): boolean {
  if (node.kind === "prime" || node.kind === "unchanged" || node.kind === "step") return true;
  // ENABLED A depends on the current state only.
  if (node.kind === "enabled" && level === "next") return false;
  if (node.kind === "apply" && !hidden.has(node.path[0]?.name ?? node.name) && bindingMentions(node, scope, level))
    return true;
  let found = false;
  visitPartsIn(node, scope, hidden, (part, inner, names) => {
    found ||= mentions(part, inner, level, names);
  });
  return found;
}

function bindingMentions(node: Extract<Expression, { kind: "apply" }>, scope: Scope, level: Level): boolean {
  if (node.path.length === 0 && scope.lookup(node.name) === undefined) return false;
  return bound(resolve(node, scope), level);
}

function bound(binding: Binding, level: Level): boolean {
  switch (binding.kind) {
    case "variable":
      return level === "state";
    case "operator":
      return operatorMentions(binding.operator, level);
    case "alias":
      return mentions(binding.expression, binding.scope, level);
    case "let":
      return mentions(binding.body, binding.scope, level);
    default:
      return false;
  }
}

const levels = { next: new FixedPoint<Operator>(), state: new FixedPoint<Operator>() };

function operatorMentions(operator: Operator, level: Level): boolean {
  const { definition, home } = operator;
  return levels[level].of(operator, () =>
    mentions(definition.body, home, level, new Set(definition.parameters.map(({ name }) => name))),
  );
}

/** Whether one of `names` occurs in `node`. A name that is bound again inside counts too, which only costs speed. */
export function mentionsName(node: Expression, names: ReadonlySet<string>): boolean {
  if (node.kind === "apply" && names.has(node.name)) return true;
  let found = false;
  visitParts(node, (part) => {
    found ||= mentionsName(part, names);
  });
  return found;
}

/** Whether `node` is `A \cdot B`, where B begins in another state. */
function isComposition(node: Expression): boolean {
  return node.kind === "apply" && node.name === "\\cdot";
}

const primed = new FixedPoint<object>();
/** A key for each parameter of an operator. Each instance of a module has its own operators. */
const parameterKeys = new WeakMap<Operator, readonly object[]>();

/** Whether the operator uses its parameter at `index` in the next state. The argument must then stay an expression. */
export function primesParameter(operator: Operator, index: number): boolean {
  const { parameters, body } = operator.definition;
  const parameter = parameters[index];
  if (parameter === undefined) return false;
  let keys = parameterKeys.get(operator);
  if (keys === undefined) parameterKeys.set(operator, (keys = parameters.map(() => ({}))));
  return primed.of(keys[index]!, () => primes(body, operator.home, parameter.name, false));
}

/**
 * Whether `name` is used in the next state. It ignores that a name may be bound again inside, so it may return true
 * without need, which only costs time.
 */
function primes(node: Expression, scope: Scope, name: string, under: boolean): boolean {
  if (node.kind === "apply" && node.name === name && under) return true;
  const next =
    under ||
    node.kind === "prime" ||
    node.kind === "unchanged" ||
    node.kind === "step" ||
    node.kind === "enabled" ||
    isComposition(node);
  const binding = node.kind === "apply" && node.path.length === 0 ? scope.lookup(node.name) : undefined;
  const callee = binding?.kind === "operator" ? binding.operator : undefined;
  const indirect = node.kind === "apply" && node.path.length > 0;
  let found = false;
  let index = 0;
  visitParts(node, (part) => {
    const passed = callee !== undefined && primesParameter(callee, index++);
    found ||= primes(part, scope, name, next || passed || indirect);
  });
  return found;
}
