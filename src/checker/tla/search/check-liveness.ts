import { negation, weakened } from "../compile/temporal-logic.ts";
import type { Specification } from "../specification.ts";
import { TlaError } from "../values/fault.ts";
import { findBehaviour } from "./liveness.ts";
import type { ModelProgress, Search, Violation } from "./search.ts";
import type { StateGraph } from "./state-graph.ts";
import { Tableau, type Predicate, type StepTest } from "./tableau.ts";

/** Which of the temporal properties are checked. */
export interface TemporalScope {
  /** Without this, only what a finite behaviour can violate is checked. */
  readonly liveness: boolean;
  /** Whether constraints cut behaviours off. Then none may be fair, which must not hide a violation of safety. */
  readonly isConstrained: boolean;
  /** Whether the search goes on. Pure liveness then waits for its end, because each check takes time. */
  readonly isEarly?: boolean;
}

/** Checks the temporal properties on the states that `search` has explored. Yields the progress before each. */
export function* checkLiveness(
  specification: Specification,
  search: Search,
  { liveness, isConstrained, isEarly = false }: TemporalScope,
): Generator<ModelProgress, Violation | undefined> {
  const { assumed, temporal } = search.checks;
  try {
    const graph = search.graph(isEarly);
    const tableau = new Tableau((predicate) => stepTest(specification, graph, predicate));
    const assumptions = liveness ? assumed.map(({ name }) => specification.temporal(name)) : [];
    for (const { name, property, isLiveness } of temporal) {
      if (isLiveness && (isEarly || !liveness)) continue;
      yield search.progress();
      const formula = specification.temporal(name);
      let found = liveness ? findBehaviour(graph, assumptions, negation(formula), tableau) : undefined;
      if (!isLiveness && (isConstrained || !liveness)) {
        const safety = weakened(formula, ({ kind }) => kind === "eventually");
        found ??= findBehaviour(graph, [], negation(safety), tableau);
      }
      if (found !== undefined)
        return { kind: "liveness", name: property, trace: search.pathThrough(found.states), back: found.back };
    }
    return undefined;
  } catch (error) {
    if (error instanceof TlaError) return { kind: "error", error, trace: [] };
    throw error;
  }
}

/** Returns a test that evaluates the predicate once for each state, or for each step if it is about steps. */
function stepTest(specification: Specification, graph: StateGraph, { name, ofStep }: Predicate): StepTest {
  const values = new Uint8Array(ofStep ? graph.targets.length : graph.size);
  const { sources } = graph;
  const { session } = specification;
  return (step) => {
    const index = ofStep ? step : sources[step]!;
    if (values[index] === 0) {
      const source = graph.stateAt(sources[step]!);
      session.level = graph.levels[sources[step]!]!;
      const holds = session.at(graph.moments[sources[step]!], () =>
        ofStep ? specification.holdsAction(name, source, graph.endOf(step)) : specification.holds(name, source),
      );
      values[index] = holds ? 2 : 1;
    }
    return values[index] === 2;
  };
}
