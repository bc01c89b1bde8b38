import type { Failure } from "../tla/compile/watch.ts";
import type { StepRules } from "./group-checker.ts";
import type { Formula, InvariantRules } from "./invariants.ts";
import type { State } from "../tla/search/state.ts";
import type { Value } from "../tla/values/values.ts";

/**
 * A specification of traces: the initial states, `Step(line)`, and the invariants and properties that its `.cfg` lists.
 */
export interface TraceSpecification extends StepRules, InvariantRules {
  readonly module: string;
  readonly invariants: readonly Formula[];
  readonly properties: readonly Formula[];
  /** Names the entries of the `.cfg` that are not checked. */
  readonly warnings: readonly string[];
  /** Returns the conjuncts because of which `Step(line)` is impossible in `state`. */
  explain(state: State, line: Value): readonly Failure[];
}
