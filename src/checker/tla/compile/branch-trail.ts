/**
 * Finds out which branches of a specification a step takes: the arms of `IF` and `CASE`, and the disjuncts of actions.
 *
 * A branch is known by its place in the text. While a step is repeated, each branch that begins adds its place to a
 * trail, and a part of the search that fails takes its places back. What the trail has when the search finds the step
 * belongs to that step.
 */

import type { Run } from "./compile-action.ts";
import { mentions } from "./mentions.ts";
import type { Operator } from "./scope.ts";
import type { Expression } from "../parse/syntax.ts";
import { visitParts } from "../parse/walk.ts";
import type { SourceLocation } from "../values/fault.ts";

export interface Branch {
  readonly at: SourceLocation;
  readonly kind: "THEN" | "ELSE" | "CASE" | "OTHER" | "\\/";
  /** The name of the definition that has it. */
  readonly within: string;
  /** The name of the definition that it only calls, perhaps below a quantifier. */
  readonly calls: string | undefined;
}

/** Returns the branches in the text of `operator`. */
export function branchesIn({ definition, home }: Operator): readonly Branch[] {
  const found: Branch[] = [];
  const visit = (node: Expression, hidden: ReadonlySet<string>): void => {
    const add = (kind: Branch["kind"], part: Expression): void =>
      void found.push({ at: part.at, kind, within: definition.name, calls: calledBy(part) });
    for (const at of node.inBranches ?? []) found.push({ at, kind: "\\/", within: definition.name, calls: undefined });
    if (node.kind === "if") {
      add("THEN", node.yes);
      add("ELSE", node.no);
    } else if (node.kind === "case") {
      for (const { value } of node.arms) add("CASE", value);
      if (node.other !== null) add("OTHER", node.other);
    } else if (node.kind === "junction" && !node.and && mentions(node, home, "next", hidden))
      for (const item of node.items) add("\\/", item);
    visitParts(node, (part, names) => visit(part, names.length === 0 ? hidden : new Set([...hidden, ...names])));
  };
  visit(definition.body, new Set(definition.parameters.map(({ name }) => name)));
  return found;
}

function calledBy(node: Expression): string | undefined {
  if (node.kind === "quantifier") return calledBy(node.body);
  return node.kind === "apply" ? node.name : undefined;
}

/** Makes `run` add `places` to the trail, and take back all that it has added if it does not end the search. */
export function onTrail(trail: SourceLocation[], places: readonly SourceLocation[], run: Run): Run {
  return (frame) => {
    const { length } = trail;
    for (const place of places) trail.push(place);
    if (run(frame)) return true;
    trail.length = length;
    return false;
  };
}
