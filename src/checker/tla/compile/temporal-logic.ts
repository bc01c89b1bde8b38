/** What the form of a temporal formula says about it. */

import type { Temporal } from "./temporal.ts";

const alwaysTrue: Temporal = { kind: "and", parts: [] };

export function negation(formula: Temporal): Temporal {
  switch (formula.kind) {
    case "predicate":
      return { ...formula, negated: !formula.negated };
    case "and":
    case "or":
      return { kind: formula.kind === "and" ? "or" : "and", parts: formula.parts.map(negation) };
    case "always":
    case "eventually":
      return { kind: formula.kind === "always" ? "eventually" : "always", body: negation(formula.body) };
  }
}

/** Whether each finite behaviour can put the formula off, because it demands something only of a later step. */
export function isLiveness(formula: Temporal): boolean {
  switch (formula.kind) {
    case "predicate":
      return false;
    case "and":
      return formula.parts.every(isLiveness);
    case "or":
      return formula.parts.some(isLiveness);
    case "always":
      return isLiveness(formula.body);
    case "eventually":
      return true;
  }
}

/** Whether no finite behaviour says anything about the formula, as with fairness: it consists of `[]<>` and `<>[]`. */
export function isAboutInfinity(formula: Temporal): boolean {
  switch (formula.kind) {
    case "predicate":
      return false;
    case "and":
    case "or":
      return formula.parts.length > 0 && formula.parts.every(isAboutInfinity);
    case "always":
      return formula.body.kind === "eventually" || isAboutInfinity(formula.body);
    case "eventually":
      return formula.body.kind === "always" || isAboutInfinity(formula.body);
  }
}

/** Returns the formula without the demands for which `isDropped` is true. The result follows from the formula. */
export function weakened(formula: Temporal, isDropped: (part: Temporal) => boolean): Temporal {
  if (isDropped(formula)) return alwaysTrue;
  if (formula.kind === "predicate") return formula;
  if ("parts" in formula) return { ...formula, parts: formula.parts.map((part) => weakened(part, isDropped)) };
  return { ...formula, body: weakened(formula.body, isDropped) };
}

/** Returns the formula and all formulas in it. */
export function subformulas(formula: Temporal): readonly Temporal[] {
  if (formula.kind === "predicate") return [formula];
  return [formula, ...("parts" in formula ? formula.parts : [formula.body]).flatMap(subformulas)];
}
