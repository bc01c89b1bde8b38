import { resolve } from "./compile-apply.ts";
import type { Binding, Scope } from "./scope.ts";
import type { Expression } from "../parse/syntax.ts";

/** A variable of the specification. */
export interface Variable {
  readonly name: string;
  readonly index: number;
}

/** An expression with the scope in which its names have their meaning. */
export interface Located {
  readonly node: Expression;
  readonly scope: Scope;
}

/** The variables of instances that an action may assign although they stand for expressions; see `mappedVariable`. */
export type Free = ReadonlySet<Binding> | undefined;

/** Returns the variable x if `node` is `x'`, also if x or `x'` is used under another name. */
export function assignedVariable(node: Expression, scope: Scope, free?: Free): Variable | undefined {
  if (node.kind === "prime") return namedVariable(node.body, scope, free);
  const target = behind(node, scope);
  return target === undefined ? undefined : assignedVariable(target.node, target.scope, free);
}

/** Returns the variable that `node` names, through substitutions, arguments and definitions. */
export function namedVariable(node: Expression, scope: Scope, free?: Free): Variable | undefined {
  const binding = bindingOf(node, scope);
  if (binding?.kind === "variable") return binding;
  const mapped = binding !== undefined && free?.has(binding) === true ? mappedVariable(binding) : undefined;
  const target = expressionOf(binding);
  return mapped ?? (target === undefined ? undefined : namedVariable(target.node, target.scope, free));
}

/**
 * Returns the register for a variable of an instance that stands for an expression, as in a refinement. `ENABLED A` in
 * the instantiated module asks whether A allows some next value of that variable, whatever the expression is
 * (Specifying Systems, 17.8). The search keeps this value behind those of the real variables. If the expression is a
 * real variable, its register serves, but only for one variable of the instance.
 */
export function mappedVariable(binding: Binding): Variable | undefined {
  if (binding.kind !== "alias" || binding.mapped === undefined) return undefined;
  const { expression, scope, mapped } = binding;
  const real = namedVariable(expression, scope);
  const takesRegister = (other: Binding): boolean =>
    other.kind === "alias"
      ? other.mapped!.number < mapped.number && namedVariable(other.expression, other.scope)?.index === real?.index
      : other.kind === "variable" && other.index === real?.index;
  if (real !== undefined && !mapped.siblings.some(takesRegister)) return undefined;
  return { name: mapped.name, index: scope.compilation.variables.length + mapped.number };
}

/** Returns the variable that `node` names, unless that is one with a register of its own in `free`. */
export function realVariable(node: Expression, scope: Scope, free: Free): Variable | undefined {
  const variable = namedVariable(node, scope, free);
  return variable !== undefined && variable.index < scope.compilation.variables.length ? variable : undefined;
}

/** Returns the expression for which a name without arguments stands, or undefined if `node` is no such name. */
export function behind(node: Expression, scope: Scope): Located | undefined {
  return expressionOf(bindingOf(node, scope));
}

function bindingOf(node: Expression, scope: Scope): Binding | undefined {
  if (node.kind !== "apply" || node.args.length > 0) return undefined;
  if (node.path.length === 0 && scope.lookup(node.name) === undefined) return undefined;
  return resolve(node, scope);
}

function expressionOf(binding: Binding | undefined): Located | undefined {
  switch (binding?.kind) {
    case "alias":
      return { node: binding.expression, scope: binding.scope };
    case "let":
      return { node: binding.body, scope: binding.scope };
    case "operator": {
      const { definition, home } = binding.operator;
      return definition.parameters.length === 0 ? { node: definition.body, scope: home } : undefined;
    }
    default:
      return undefined;
  }
}

/** Splits the operand of `UNCHANGED e` into its parts: tuples are flattened, also behind names. */
export function unchangedParts(node: Expression, scope: Scope, free: Free): Located[] {
  if (node.kind === "tuple") return node.items.flatMap((item) => unchangedParts(item, scope, free));
  const target = namedVariable(node, scope, free) === undefined ? behind(node, scope) : undefined;
  return target === undefined ? [{ node, scope }] : unchangedParts(target.node, target.scope, free);
}
