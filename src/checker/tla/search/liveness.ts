/**
 * Checks temporal formulas on a finished state graph. A behaviour is an infinite path; every state may repeat forever.
 * A counterexample is a path that fulfils the assumptions (fairness) and the negation of the property. It is found as a
 * cycle in the product of the graph and of what the formulas still demand.
 */

import type { Temporal } from "../compile/temporal.ts";
import { Components, shortestPath, type Graph, type StateGraph } from "./state-graph.ts";
import { isPredicate, type Demands, type StepTest, type Tableau } from "./tableau.ts";

/** A behaviour: after the last state it goes on with the one at `back`. */
export interface Lasso {
  readonly states: readonly number[];
  readonly back: number;
}

/**
 * A condition on what happens for ever: `often` is true of infinitely many steps, or one of `finally` is true of all
 * steps from some point on.
 */
interface Condition {
  readonly often: readonly StepTest[];
  readonly finally: readonly StepTest[];
}

/** Returns a behaviour in which all `assumptions` and `negation` are true, or undefined. */
export function findBehaviour(
  graph: StateGraph,
  assumptions: readonly Temporal[],
  negation: Temporal,
  tableau: Tableau,
): Lasso | undefined {
  // Each alternative has a small product of its own.
  if (negation.kind === "or") {
    for (const part of negation.parts) {
      const found = findBehaviour(graph, assumptions, part, tableau);
      if (found !== undefined) return found;
    }
    return undefined;
  }
  const conditions: Condition[] = [];
  const demands: Temporal[] = [negation];
  for (const assumption of assumptions) {
    const known = conditionsOf(assumption, tableau);
    if (known === undefined) demands.push(assumption);
    else conditions.push(...known);
  }
  const product = new Product(graph, tableau.demands(demands), tableau);
  return product.find(conditions);
}

/** Returns a formula such as weak or strong fairness as conditions, or undefined if it has another form. */
function conditionsOf(formula: Temporal, tableau: Tableau): readonly Condition[] | undefined {
  switch (formula.kind) {
    case "and": {
      const parts = formula.parts.map((part) => conditionsOf(part, tableau));
      return parts.every((part) => part !== undefined) ? parts.flat() : undefined;
    }
    case "or": {
      const parts = formula.parts.map((part) => conditionsOf(part, tableau));
      if (!parts.every((part) => part?.length === 1)) return undefined;
      const all = parts.flatMap((part) => part!);
      return [{ often: all.flatMap(({ often }) => often), finally: all.flatMap((one) => one.finally) }];
    }
    case "always":
      if (formula.body.kind !== "eventually" || !isPredicate(formula.body.body)) return undefined;
      return [{ often: [tableau.test(formula.body.body)], finally: [] }];
    case "eventually":
      if (formula.body.kind !== "always" || !isPredicate(formula.body.body)) return undefined;
      return [{ often: [], finally: [tableau.test(formula.body.body)] }];
    default:
      return undefined;
  }
}

/** The pairs of a state and of the demands on the behaviour from there on. */
class Product implements Graph {
  readonly starts: number[] = [0];
  readonly targets: number[] = [];
  readonly #initial: readonly number[];
  /** The state and the demands of each node. */
  readonly #states: number[] = [];
  readonly #demands: Demands[] = [];
  /** The nodes of each state form a list: the last one, and for each node the one before, or -1. */
  readonly #lastNode: Int32Array;
  readonly #nodeBefore: number[] = [];
  /** The step of the graph and the postponed formulas of each edge. */
  readonly #steps: number[] = [];
  readonly #postponed: (readonly Temporal[])[] = [];
  readonly #components: Components;

  constructor(graph: StateGraph, demands: Demands, tableau: Tableau) {
    this.#lastNode = new Int32Array(graph.size).fill(-1);
    this.#initial = graph.initial.map((state) => this.#node(state, demands));
    for (let node = 0; node < this.#states.length; node++) {
      const state = this.#states[node]!;
      for (let step = graph.starts[state]!; step < graph.starts[state + 1]!; step++) {
        for (const way of tableau.ways(this.#demands[node]!, step)) {
          this.targets.push(this.#node(graph.targets[step]!, way.next));
          this.#steps.push(step);
          this.#postponed.push(way.postponed);
        }
      }
      this.starts.push(this.targets.length);
    }
    this.#components = new Components(this);
  }

  #node(state: number, demands: Demands): number {
    const last = this.#lastNode[state]!;
    for (let node = last; node >= 0; node = this.#nodeBefore[node]!) if (this.#demands[node] === demands) return node;
    this.#states.push(state);
    this.#demands.push(demands);
    return (this.#lastNode[state] = this.#nodeBefore.push(last) - 1);
  }

  /** Returns a behaviour that fulfils all demands and `conditions`. */
  find(conditions: readonly Condition[]): Lasso | undefined {
    const all = this.#states.map((_, node) => node);
    return this.#findIn(all, [], conditions);
  }

  /** Searches in `nodes`, over steps for which all of `kept` are true. */
  #findIn(nodes: readonly number[], kept: readonly StepTest[], conditions: readonly Condition[]): Lasso | undefined {
    const steps = this.#steps;
    const isKept = kept.length === 0 ? () => true : (edge: number) => kept.every((test) => test(steps[edge]!));
    for (const component of this.#components.among(nodes, isKept)) {
      const edges = this.#components.edgesWithin(component, isKept);
      if (edges.length === 0 || !this.#fulfilsAll(edges)) continue;
      const open = conditions.find(
        (condition) =>
          !condition.often.some((test) => edges.some((edge) => test(steps[edge]!))) &&
          !condition.finally.some((test) => edges.every((edge) => test(steps[edge]!))),
      );
      if (open === undefined) return this.#lasso(component, edges, conditions);
      for (const test of open.finally) {
        const found = this.#findIn(component, [...kept, test], conditions);
        if (found !== undefined) return found;
      }
    }
    return undefined;
  }

  /** Whether a cycle over `edges` postpones no formula forever, that is, on every edge. */
  #fulfilsAll(edges: readonly number[]): boolean {
    const [first] = edges;
    return this.#postponed[first!]!.every((formula) => edges.some((edge) => !this.#postponed[edge]!.includes(formula)));
  }

  /** Returns the shortest path to the component, and a cycle in it that has a step for each condition. */
  #lasso(component: readonly number[], edges: readonly number[], conditions: readonly Condition[]): Lasso {
    const inside = new Set(component);
    const usable = new Set(edges);
    const arrival = shortestPath(this, this.#initial, () => true, { node: (node) => inside.has(node) })!;
    const entry = this.#endOf(arrival.start, arrival.edges);
    const wanted: ((edge: number) => boolean)[] = [
      ...conditions.map(
        ({ often }) =>
          (edge: number) =>
            often.some((test) => test(this.#steps[edge]!)),
      ),
      ...this.#postponed[edges[0]!]!.map((formula) => (edge: number) => !this.#postponed[edge]!.includes(formula)),
    ];
    const cycle: number[] = [];
    let at = entry;
    for (const isWanted of wanted) {
      if (cycle.some(isWanted) || !edges.some(isWanted)) continue;
      cycle.push(...shortestPath(this, [at], (edge) => usable.has(edge), { edge: isWanted })!.edges);
      at = this.#endOf(entry, cycle);
    }
    const isBack = (edge: number): boolean => this.targets[edge] === entry;
    if (at !== entry || cycle.length === 0)
      cycle.push(...shortestPath(this, [at], (edge) => usable.has(edge), { edge: isBack })!.edges);
    return this.#withoutRepetition(arrival.start, arrival.edges, cycle);
  }

  #endOf(start: number, edges: readonly number[]): number {
    const last = edges.at(-1);
    return last === undefined ? start : this.targets[last]!;
  }

  /** Leaves out steps that change nothing, except if nothing else happens in the cycle. */
  #withoutRepetition(start: number, path: readonly number[], cycle: readonly number[]): Lasso {
    const states = [this.#states[start]!];
    const add = (edge: number): void => {
      const state = this.#states[this.targets[edge]!]!;
      if (state !== states.at(-1)) states.push(state);
    };
    path.forEach(add);
    const back = states.length - 1;
    cycle.forEach(add);
    // The cycle ends with the state with which it began.
    if (states.length - 1 > back) states.pop();
    return { states, back };
  }
}
