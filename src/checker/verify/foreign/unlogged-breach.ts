import type { State } from "../../tla/specification.ts";
import type { Objection, StepRules } from "../group-checker.ts";
import type { Invariants } from "../invariants.ts";
import { EvaluationError } from "./attempt.ts";

type Broken = Extract<Objection, { kind: "broken" }>;

/** The search gives up after this many states that lie behind a breach. */
const mostStates = 1024;

/**
 * Searches for steps without a line that would explain a refused line, if they did not break an invariant. Returns the
 * first breach on that way. `from` has all states that such steps reach without one.
 */
export function unloggedBreach<Line>(
  rules: StepRules<Line>,
  invariants: Invariants,
  from: readonly State[],
  line: Line,
): Broken | undefined {
  const reached = from.map((state): { state: State; broken?: Broken } => ({ state }));
  try {
    for (const { state: before, broken } of reached) {
      if (broken !== undefined && [...rules.successors(before, line, 1)].length > 0) return broken;
      for (const after of rules.unlogged?.(before, mostStates) ?? []) {
        if (reached.length >= from.length + mostStates || reached.some(({ state }) => state.equals(after))) continue;
        const breach = broken === undefined ? invariants.breach(before, after) : undefined;
        const first = broken ?? (breach && { kind: "broken" as const, ...breach, before, after });
        if (first !== undefined) reached.push({ state: after, broken: first });
      }
    }
  } catch (error) {
    // Behind a broken invariant, an action may have no value.
    if (!(error instanceof EvaluationError)) throw error;
  }
  return undefined;
}
