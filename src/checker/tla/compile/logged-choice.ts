/**
 * Lets the search for a next state try only the value that a line has logged, where an action chooses from a large set.
 * `x' \in S` makes such a choice, and so does `\E v \in S : A` if each way through A has the conjunct `x' = v`.
 */

import { assignedVariable, behind, namedVariable } from "./assigned.ts";
import type { Level } from "./mentions.ts";
import type { Registers } from "./registers.ts";
import type { Binding, Scope } from "./scope.ts";
import { anyInstantiation, unfolded } from "./unfolding.ts";
import type { Expression } from "../parse/syntax.ts";
import { argumentsOf, nameOf } from "../parse/walk.ts";
import { FiniteSet } from "../values/finite-set.ts";
import { boundOf } from "../values/lazy-set.ts";
import type { SetValue } from "../values/value-kinds.ts";
import { elementsLike } from "../values/written-value.ts";

/** Sets up to this size are simply enumerated. */
const small = 256;
/** The number of definitions through which a bound name is followed. */
const deepest = 8;

/** Returns the elements of `set` that the search must try for the variable at `index`. */
export function choicesFrom(set: SetValue, index: number | undefined, mode: Level, registers: Registers): SetValue {
  const { logged } = registers;
  // ENABLED and a composition search for other states, in cells of their own.
  if (logged === undefined || logged.cells !== (mode === "next" ? registers.next : registers.now)) return set;
  const written = index === undefined ? undefined : logged.values[index];
  if (written === undefined || (set.finite && boundOf(set) <= small)) return set;
  return FiniteSet.of(elementsLike(written, set));
}

/** Returns the index of the variable that each way through `node` sets to the value of the bound name `bound`. */
export function variableSetTo(
  bound: Binding,
  node: Expression,
  scope: Scope,
  mode: Level,
  depth = 0,
): number | undefined {
  const within = (part: Expression, at = scope, deeper = 0) => variableSetTo(bound, part, at, mode, depth + deeper);
  const common = (indexes: readonly (number | undefined)[]) => (new Set(indexes).size === 1 ? indexes[0] : undefined);
  if (node.kind === "junction" && !node.and) return common(node.items.map((item) => within(item)));
  if (node.kind === "junction") return node.items.map((item) => within(item)).find((index) => index !== undefined);
  if (node.kind === "if") return common([within(node.yes), within(node.no)]);
  if (node.kind === "quantifier")
    return node.every ? undefined : within(node.body, anyInstantiation(node.bounds, scope));
  const [left, right] = argumentsOf(node, "=");
  if (left !== undefined && right !== undefined) {
    if (!standsFor(bound, right, scope)) return undefined;
    return (mode === "next" ? assignedVariable(left, scope) : namedVariable(left, scope))?.index;
  }
  const target = depth < deepest ? unfolded(node, scope, () => undefined, depth) : undefined;
  return target && within(target.node, target.scope, 1);
}

function standsFor(bound: Binding, node: Expression, scope: Scope): boolean {
  const name = nameOf(node);
  if (name === undefined) return false;
  const binding = scope.lookup(name);
  const target = binding?.kind === "alias" ? behind(node, scope) : undefined;
  return binding === bound || (target !== undefined && standsFor(bound, target.node, target.scope));
}
