import { resolve } from "./compile-apply.ts";
import type { Binding, Operator, Scope } from "./scope.ts";
import { visitPartsIn } from "./surroundings.ts";
import type { Expression } from "../parse/syntax.ts";

/**
 * Whether `operator` uses a definition or a built-in operator that is called `wanted`, in any way: directly, through
 * other definitions, instances or replacements, or as an argument.
 */
export function usesName(operator: Operator, wanted: string): boolean {
  const entered = new Set<Binding | Operator>();
  let isFound = false;
  const visit = (node: Expression, scope: Scope, hidden: ReadonlySet<string>): void => {
    if (isFound) return;
    if (node.kind === "apply") {
      const name = node.path[0]?.name ?? node.name;
      if (!hidden.has(name) && scope.lookup(name) !== undefined) follow(resolve(node, scope));
    }
    visitPartsIn(node, scope, hidden, visit);
  };
  const follow = (binding: Binding): void => {
    const key = binding.kind === "operator" ? binding.operator : binding;
    if (entered.has(key)) return;
    entered.add(key);
    if (binding.kind === "builtin") isFound ||= binding.builtin.name === wanted;
    if (binding.kind === "alias") visit(binding.expression, binding.scope, new Set());
    if (binding.kind !== "operator") return;
    const { definition, home } = binding.operator;
    isFound ||= definition.name === wanted;
    visit(definition.body, home, new Set(definition.parameters.map(({ name }) => name)));
  };
  follow({ kind: "operator", operator });
  return isFound;
}
