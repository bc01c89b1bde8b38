import { resolve } from "./compile-apply.ts";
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

function operatorMentions(operator: Operator, level: Level): boolean {
  const key = level === "next" ? "mentionsNext" : "mentionsState";
  const known = operator[key];
  if (known !== undefined) return known;
  // Ends the recursion: a recursive call adds nothing to what the rest of the body mentions.
  operator[key] = false;
  const { definition, home } = operator;
  const hidden = new Set(definition.parameters.map((parameter) => parameter.name));
  const result = mentions(definition.body, home, level, hidden);
  operator[key] = result;
  return result;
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

const primed = new WeakMap<Operator, boolean[]>();

/** Whether the operator uses its parameter at `index` in the next state. The argument must then stay an expression. */
export function primesParameter(operator: Operator, index: number): boolean {
  let known = primed.get(operator);
  if (known === undefined) primed.set(operator, (known = []));
  if (known[index] !== undefined) return known[index];
  known[index] = false;
  const { definition, home } = operator;
  const name = definition.parameters[index]?.name ?? "";
  known[index] = primes(definition.body, home, name, false);
  return known[index];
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
