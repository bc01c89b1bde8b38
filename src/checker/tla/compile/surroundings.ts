import type { Scope } from "./scope.ts";
import type { Expression } from "../parse/syntax.ts";
import { visitParts } from "../parse/walk.ts";

/**
 * Calls `visit` for each direct child of `node`, for an analysis that follows names to their definitions. `hidden`
 * contains the names that are bound inside of the analysed expression; they must not be looked up. An instance in a LET
 * is not hidden, because its definitions are no children of any node.
 */
export function visitPartsIn(
  node: Expression,
  scope: Scope,
  hidden: ReadonlySet<string>,
  visit: (part: Expression, scope: Scope, hidden: ReadonlySet<string>) => void,
): void {
  const instances = node.kind === "let" ? node.definitions.filter((one) => one.kind === "instance") : [];
  visitParts(node, (part, bound) => {
    if (bound.length === 0) return visit(part, scope, hidden);
    const names = new Set([...hidden, ...bound]);
    if (instances.length === 0) return visit(part, scope, names);
    const inner = scope.inside();
    // The substitutions of an instance may use the hidden names.
    for (const name of names) inner.names.set(name, { kind: "constant", name, value: undefined });
    for (const definition of instances) {
      inner.names.set(definition.name ?? "", { kind: "instance", definition, scope: inner });
      names.delete(definition.name ?? "");
    }
    visit(part, inner, names);
  });
}
