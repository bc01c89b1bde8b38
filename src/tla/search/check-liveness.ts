import type { Temporal } from "../compile/temporal.ts";
import type { Specification, State } from "../specification.ts";
import { TlaError } from "../values/fault.ts";
import { findBehaviour, type StepTest } from "./liveness.ts";
import type { ModelProgress, Search, Violation } from "./search.ts";
import type { StateGraph } from "./state-graph.ts";

/** Checks the liveness properties after `search` has found all states. */
export function* checkLiveness(
  specification: Specification,
  search: Search,
  batch: number,
): Generator<ModelProgress, Violation | undefined> {
  const { assumed, liveness } = search.checks;
  try {
    const graph = yield* search.graph(batch);
    const test = stepTest(specification, graph);
    const assumptions = assumed.map(({ name }) => specification.temporal(name, true));
    for (const { name, property } of liveness) {
      const found = findBehaviour(graph, assumptions, specification.temporal(name, false), test);
      if (found === undefined) continue;
      const trace = found.states.map((index) => graph.stateAt(index));
      return { kind: "liveness", name: property, trace, back: found.back };
    }
    return undefined;
  } catch (error) {
    if (error instanceof TlaError) return { kind: "error", error, trace: [] };
    throw error;
  }
}

/** Returns a test that evaluates each predicate once for each state, or for each step if it is about steps. */
function stepTest(specification: Specification, graph: StateGraph): StepTest {
  const known = new Map<string, Uint8Array>();
  const states = new Map<number, State>();
  const stateAt = (index: number): State => {
    let state = states.get(index);
    if (state === undefined) {
      if (states.size >= 1_000) states.clear();
      states.set(index, (state = graph.stateAt(index)));
    }
    return state;
  };
  return (predicate: Extract<Temporal, { kind: "predicate" }>, step, source) => {
    const { name, ofStep } = predicate;
    let values = known.get(name);
    if (values === undefined) known.set(name, (values = new Uint8Array(ofStep ? graph.targets.length : graph.size)));
    const index = ofStep ? step : source;
    if (values[index] === 0) {
      const holds = ofStep
        ? specification.holdsAction(name, stateAt(source), stateAt(graph.targets[step]!))
        : specification.holds(name, stateAt(source));
      values[index] = holds ? 2 : 1;
    }
    return values[index] === 2;
  };
}
