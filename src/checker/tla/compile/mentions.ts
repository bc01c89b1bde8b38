import { resolve, type Apply } from "./compile-apply.ts";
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
  if (node.kind === "apply" && !hidden.has(node.path[0]?.name ?? node.name) && isDefined(node, scope)) {
    const binding = resolve(node, scope);
    if (bound(binding, level)) return true;
    if (level === "next" && binding.kind === "operator" && enablesArgument(binding.operator, node, scope))
      return callMentionsNext(binding.operator, node, scope);
  }
  let found = false;
  visitPartsIn(node, scope, hidden, (part, inner, names) => {
    found ||= mentions(part, inner, level, names);
  });
  return found;
}

function isDefined(node: Apply, scope: Scope): boolean {
  return node.path.length > 0 || scope.lookup(node.name) !== undefined;
}

/** An action as an argument does not make the call an action, if the operator uses it only under ENABLED. */
function callMentionsNext({ definition, home }: Operator, { args }: Apply, scope: Scope): boolean {
  const inner = home.inside();
  definition.parameters.forEach(({ name }, index) =>
    inner.names.set(name, { kind: "alias", expression: args[index]!, scope }),
  );
  return mentions(definition.body, inner, "next");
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

/** Finds the parameters that an operator uses inside of certain expressions, also through other operators. */
class ParameterUses {
  readonly #encloses: (node: Expression) => boolean;
  readonly #answers = new FixedPoint<object>();
  /** A key for each parameter of an operator. Each instance of a module has its own operators. */
  readonly #keys = new WeakMap<Operator, readonly object[]>();

  constructor(encloses: (node: Expression) => boolean) {
    this.#encloses = encloses;
  }

  has(operator: Operator, index: number): boolean {
    const { parameters, body } = operator.definition;
    const parameter = parameters[index];
    if (parameter === undefined) return false;
    let keys = this.#keys.get(operator);
    if (keys === undefined) this.#keys.set(operator, (keys = parameters.map(() => ({}))));
    return this.#answers.of(keys[index]!, () => this.#occurs(body, operator.home, parameter.name, false));
  }

  /** It ignores that a name may be bound again inside, so it may return true without need, which only costs time. */
  #occurs(node: Expression, scope: Scope, name: string, under: boolean): boolean {
    if (node.kind === "apply" && node.name === name && under) return true;
    const isInside = under || this.#encloses(node);
    const binding = node.kind === "apply" && node.path.length === 0 ? scope.lookup(node.name) : undefined;
    const callee = binding?.kind === "operator" ? binding.operator : undefined;
    let found = false;
    let index = 0;
    visitParts(node, (part) => {
      const position = index++;
      // Most arguments lack the name, and need no search through the callee.
      if (callee !== undefined && !mentionsName(part, new Set([name]))) return;
      const passed = callee !== undefined && this.has(callee, position);
      found ||= this.#occurs(part, scope, name, isInside || passed);
    });
    return found;
  }
}

const primed = new ParameterUses(
  (node) =>
    node.kind === "prime" ||
    node.kind === "unchanged" ||
    node.kind === "step" ||
    node.kind === "enabled" ||
    isComposition(node) ||
    // An operator of an instance may do anything with its arguments.
    (node.kind === "apply" && node.path.length > 0),
);
const enabled = new ParameterUses((node) => node.kind === "enabled");

/** Whether the operator uses its parameter at `index` in the next state. The argument must then stay an expression. */
export function primesParameter(operator: Operator, index: number): boolean {
  return primed.has(operator, index);
}

/**
 * Whether the call has an argument that the operator uses under ENABLED, and that may be an action or a variable. Its
 * body must then stand in place of the call, which is impossible for a recursive operator.
 */
export function enablesArgument(operator: Operator, { args }: Apply, scope: Scope): boolean {
  const { announced, parameters } = operator.definition;
  if (announced !== undefined || parameters.length !== args.length) return false;
  return args.some((arg, index) => enabled.has(operator, index) && mentions(arg, scope, "state"));
}
