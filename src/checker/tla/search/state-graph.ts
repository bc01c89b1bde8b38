import type { Moment } from "../session.ts";
import type { State } from "../specification.ts";

/** The states that a search has found, with the steps between them. */
export interface StateGraph {
  readonly size: number;
  /** The initial states. */
  readonly initial: readonly number[];
  /** The steps from state i are those from `starts[i]` to `starts[i + 1] - 1`. */
  readonly starts: readonly number[];
  /** The state to which each step leads. The first step from each state leaves everything unchanged. */
  readonly targets: readonly number[];
  /** The state from which each step leads. */
  readonly sources: readonly number[];
  /** The number of states on a shortest path to each state. */
  readonly levels: Int32Array;
  /** For each state, the moment after its expansion. Empty if no temporal formula uses `TLCGet`. */
  readonly moments: readonly Moment[];
  stateAt(index: number): State;
  /** Returns the state in which a step ends. With VIEW or SYMMETRY it may differ from the state of its target. */
  endOf(step: number): State;
}

/** A graph whose nodes are numbered from 0. */
export interface Graph {
  readonly starts: readonly number[];
  readonly targets: readonly number[];
}

const outside = -1;
const unvisited = 0;

/**
 * Finds strongly connected components in parts of a graph. This is the algorithm of Tarjan without recursion, because
 * paths may be longer than the call stack.
 */
export class Components {
  readonly #graph: Graph;
  /** For each open node, its number in the order of visits, from 1. Between two calls all nodes are `outside`. */
  readonly #order: Int32Array;
  readonly #low: Int32Array;
  /** For each node on the path, the next edge to follow. */
  readonly #edge: Int32Array;

  constructor(graph: Graph) {
    const size = graph.starts.length - 1;
    this.#graph = graph;
    this.#order = new Int32Array(size).fill(outside);
    this.#low = new Int32Array(size);
    this.#edge = new Int32Array(size);
  }

  /** Returns the components of the graph that has only `nodes` and the edges that `has` accepts. */
  among(nodes: readonly number[], has: (edge: number) => boolean): number[][] {
    const { starts, targets } = this.#graph;
    const order = this.#order;
    const low = this.#low;
    const next = this.#edge;
    const open: number[] = [];
    const path: number[] = [];
    const found: number[][] = [];
    let visited = 0;
    const enter = (node: number): void => {
      order[node] = low[node] = ++visited;
      next[node] = starts[node]!;
      open.push(node);
      path.push(node);
    };
    for (const node of nodes) order[node] = unvisited;
    for (const root of nodes) {
      if (order[root] === unvisited) enter(root);
      while (path.length > 0) {
        const node = path[path.length - 1]!;
        if (next[node]! < starts[node + 1]!) {
          const edge = next[node]!++;
          const target = targets[edge]!;
          if (order[target] === outside || !has(edge)) continue;
          if (order[target] === unvisited) enter(target);
          else low[node] = Math.min(low[node]!, order[target]!);
          continue;
        }
        path.pop();
        const parent = path.at(-1);
        if (parent !== undefined) low[parent] = Math.min(low[parent]!, low[node]!);
        if (low[node] !== order[node]) continue;
        const component = open.splice(open.lastIndexOf(node));
        for (const member of component) order[member] = outside;
        found.push(component);
      }
    }
    return found;
  }

  /** Returns the edges between `nodes` that `has` accepts. */
  edgesWithin(nodes: readonly number[], has: (edge: number) => boolean): number[] {
    const { starts, targets } = this.#graph;
    const order = this.#order;
    const edges: number[] = [];
    for (const node of nodes) order[node] = unvisited;
    for (const node of nodes)
      for (let edge = starts[node]!; edge < starts[node + 1]!; edge++)
        if (order[targets[edge]!] !== outside && has(edge)) edges.push(edge);
    for (const node of nodes) order[node] = outside;
    return edges;
  }
}

/**
 * Returns the edges of a shortest path from one of `from` over edges that `has` accepts, until `isEnd` accepts an edge
 * or, for an empty path, a node. Returns undefined if there is none.
 */
export function shortestPath(
  { starts, targets }: Graph,
  from: readonly number[],
  has: (edge: number) => boolean,
  isEnd: { readonly node?: (node: number) => boolean; readonly edge?: (edge: number) => boolean },
): { readonly start: number; readonly edges: readonly number[] } | undefined {
  const cameBy = new Map<number, { readonly edge: number; readonly before: number }>();
  const queue = [...from];
  const seen = new Set(queue);
  const pathTo = (node: number, last: readonly number[]): { start: number; edges: number[] } => {
    const edges = [...last];
    let at = node;
    for (let step = cameBy.get(at); step !== undefined; step = cameBy.get(at)) {
      edges.unshift(step.edge);
      at = step.before;
    }
    return { start: at, edges };
  };
  for (const node of queue) {
    if (isEnd.node?.(node) === true) return pathTo(node, []);
    for (let edge = starts[node]!; edge < starts[node + 1]!; edge++) {
      if (!has(edge)) continue;
      if (isEnd.edge?.(edge) === true) return pathTo(node, [edge]);
      const target = targets[edge]!;
      if (seen.has(target)) continue;
      seen.add(target);
      cameBy.set(target, { edge, before: node });
      queue.push(target);
    }
  }
  return undefined;
}
