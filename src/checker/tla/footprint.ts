/**
 * Finds out from its text which parts of the state an action may read and change.
 *
 * Two steps whose footprints do not conflict lead to the same state in either order, and neither makes the other
 * possible or impossible. A search for an order then needs only one of the two orders. The analysis knows a few forms
 * that touch one key of a variable, where the key is an argument that the line gives:
 *
 *     v[k]     k \in v     v' = [v EXCEPT ![k] = e]     v' = v \cup {k}     v' = v \ {k}
 *
 * It also knows that sums such as `v' = v + e` commute. Any other use counts for the whole variable, and what it does
 * not understand counts for all variables.
 */

import { type Apply, resolve } from "./compile/compile-apply.ts";
import type { Operator, Scope } from "./compile/scope.ts";
import type { Expression } from "./parse/syntax.ts";
import { argumentsOf, nameOf, visitParts } from "./parse/walk.ts";

export interface Access<Key> {
  readonly variable: number;
  /** Undefined for the whole variable. */
  readonly key: Key | undefined;
  readonly mode: "read" | "write" | "add";
}

/** Undefined if any variable may be changed. */
export type Footprint<Key> = readonly Access<Key>[] | undefined;

export function conflict<Key>(one: Footprint<Key>, other: Footprint<Key>): boolean {
  if (one === undefined || other === undefined) return true;
  for (const a of one)
    for (const b of other) {
      if (a.variable !== b.variable || (a.mode === b.mode && a.mode !== "write")) continue;
      if (a.key === b.key || a.key === undefined || b.key === undefined) return true;
    }
  return false;
}

/** Returns the footprint of an action. A key is the position of one of its parameters. */
export function footprintOf(action: Operator): Footprint<number> {
  const walk = new Walk();
  walk.enter(
    action,
    action.definition.parameters.map((_, index) => index),
  );
  return walk.isUnderstood ? [...walk.accesses.values()] : undefined;
}

/** The names that are bound around an expression, each with the argument that it stands for, if any. */
interface Context {
  readonly scope: Scope;
  readonly bound: ReadonlyMap<string, number | undefined>;
}

const none: ReadonlyMap<string, number | undefined> = new Map();

class Walk {
  readonly accesses = new Map<string, Access<number>>();
  isUnderstood = true;
  readonly #entered = new Map<Operator, Set<string>>();

  enter(operator: Operator, keys: readonly (number | undefined)[]): void {
    const seen = this.#entered.get(operator) ?? new Set();
    if (seen.has(keys.join())) return;
    this.#entered.set(operator, seen.add(keys.join()));
    const { parameters, body } = operator.definition;
    this.#visit(body, { scope: operator.home, bound: new Map(parameters.map(({ name }, at) => [name, keys[at]])) });
  }

  #add(variable: number, key: number | undefined, mode: Access<number>["mode"]): void {
    this.accesses.set(`${variable} ${key} ${mode}`, { variable, key, mode });
  }

  #visit(node: Expression, context: Context): void {
    switch (node.kind) {
      case "unchanged":
        this.isUnderstood &&= isVariables(node.body, context);
        return;
      case "prime": {
        const variable = variableOf(node.body, context);
        if (variable === undefined) this.isUnderstood = false;
        else this.#add(variable, undefined, "write");
        return;
      }
      case "call":
        if (node.args.length === 1 && this.#readsKey(node.fn, node.args[0]!, context)) return;
        break;
      case "quantifier": {
        // `named-actions.ts` lets such a quantifier try only the given argument.
        const given = node.bounds.map(
          ({ names, set }) => [names[0]!, keyOf(argumentsOf(set, " like")[0], context)] as const,
        );
        for (const { set } of node.bounds) this.#visit(set, context);
        const inner = within(
          context,
          node.bounds.flatMap(({ names }) => names),
        );
        return this.#visit(node.body, { ...inner, bound: new Map([...inner.bound, ...given]) });
      }
      case "let":
        this.isUnderstood &&= node.definitions.every(({ kind }) => kind === "operator");
        break;
      case "enabled":
      case "step":
      case "unsupported":
        this.isUnderstood = false;
        return;
      case "apply":
        if (this.#applies(node, context)) return;
        break;
      default:
    }
    visitParts(node, (part, names) => this.#visit(part, within(context, names)));
  }

  /** Returns true if the arguments need no visit. */
  #applies(node: Apply, context: Context): boolean {
    const [left, right] = node.args;
    if (node.path.length === 0 && context.bound.has(node.name)) return false;
    if (left !== undefined && right !== undefined && node.path.length === 0) {
      if (node.name === "=" && left.kind === "prime" && this.#assigns(left.body, right, context)) return true;
      if ((node.name === "\\in" || node.name === "\\notin") && this.#readsKey(right, left, context)) return true;
    }
    this.isUnderstood &&= !/^(\\cdot|TLC[GS]et)$/.test(node.name) && node.path.every(({ args }) => args.length === 0);
    if (!this.isUnderstood || context.scope.lookup(node.path[0]?.name ?? node.name) === undefined) return false;
    const binding = resolve(node, context.scope);
    if (binding.kind === "variable") this.#add(binding.index, undefined, "read");
    else if (binding.kind === "alias") this.#visit(binding.expression, { scope: binding.scope, bound: none });
    else if (binding.kind === "operator")
      this.enter(
        binding.operator,
        node.args.map((arg) => keyOf(arg, context)),
      );
    else this.isUnderstood &&= binding.kind === "builtin" || binding.kind === "constant";
    return false;
  }

  #readsKey(container: Expression, index: Expression, context: Context): boolean {
    const variable = variableOf(container, context);
    const key = keyOf(index, context);
    if (variable !== undefined && key !== undefined) this.#add(variable, key, "read");
    return variable !== undefined && key !== undefined;
  }

  /** Returns true if `target' = value` has one of the known forms. */
  #assigns(target: Expression, value: Expression, context: Context): boolean {
    const variable = variableOf(target, context);
    const isSame = (node: Expression | undefined): boolean =>
      node !== undefined && variableOf(node, context) === variable;
    if (variable === undefined) return false;
    if (isSame(value)) return true;
    if (value.kind === "except" && isSame(value.fn)) {
      for (const { path, value: image } of value.updates) {
        this.#add(variable, keyOf(path[0], context), "write");
        for (const part of [...path, image]) this.#visit(part, within(context, ["@"]));
      }
      return true;
    }
    if (value.kind !== "apply" || value.path.length > 0 || !isSame(value.args[0])) return false;
    const [, operand] = value.args;
    if (operand?.kind === "set" && (value.name === "\\cup" || value.name === "\\"))
      for (const item of operand.items) this.#add(variable, keyOf(item, context), "write");
    else if (operand !== undefined && /^[+-]$/.test(value.name) && context.scope.lookup(value.name)?.kind === "builtin")
      this.#add(variable, undefined, "add");
    else return false;
    this.#visit(operand, context);
    return true;
  }
}

function within(context: Context, names: readonly string[]): Context {
  if (names.length === 0) return context;
  return { ...context, bound: new Map([...context.bound, ...names.map((name) => [name, undefined] as const)]) };
}

function keyOf(node: Expression | undefined, { bound }: Context): number | undefined {
  return bound.get(nameOf(node) ?? "");
}

function bindingOf(node: Expression, { scope, bound }: Context) {
  const name = nameOf(node);
  return name === undefined || bound.has(name) ? undefined : scope.lookup(name);
}

function variableOf(node: Expression, context: Context): number | undefined {
  const binding = bindingOf(node, context);
  if (binding?.kind === "alias") return variableOf(binding.expression, { scope: binding.scope, bound: none });
  return binding?.kind === "variable" ? binding.index : undefined;
}

/** Whether `node` is a variable or a tuple of variables, also by the name of a definition. */
function isVariables(node: Expression, context: Context): boolean {
  if (node.kind === "tuple") return node.items.every((item) => isVariables(item, context));
  const binding = bindingOf(node, context);
  if (binding?.kind !== "operator") return variableOf(node, context) !== undefined;
  return isVariables(binding.operator.definition.body, { scope: binding.operator.home, bound: none });
}
