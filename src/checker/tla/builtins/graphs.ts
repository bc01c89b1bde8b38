/**
 * The community modules Graphs and UndirectedGraphs. A graph is a record of the sets `node` and `edge`. An edge is a
 * pair in the first module, and a set of one or two nodes in the second.
 */

import { plain } from "./arithmetic.ts";
import { field, sequence, set } from "./sequences.ts";
import { equal } from "../values/equality.ts";
import { Fault } from "../values/fault.ts";
import { FiniteSet } from "../values/finite-set.ts";
import { PowerSet, ProductSet, RuleSet } from "../values/lazy-set.ts";
import { functionOver, recordOf } from "../values/mapping.ts";
import type { BuiltinModule } from "../module-loader.ts";
import type { Builtin } from "../compile/scope.ts";
import { Sequence } from "../values/sequence.ts";
import { filterSet, isSubset, union, unionOfAll } from "../values/set-algebra.ts";
import { FunctionValue, SetValue, type Value } from "../values/value-kinds.ts";
import { printShort } from "../values/value-print.ts";

/** Makes the edge from one node to another. */
type Edge = (from: Value, to: Value) => Value;

const arrow: Edge = (from, to) => Sequence.of([from, to]);
const reversed: Edge = (from, to) => arrow(to, from);
const line: Edge = (from, to) => FiniteSet.of([from, to]);

const nodesOf = (graph: Value): SetValue => set(field(graph, "node"));
const edgesOf = (graph: Value): SetValue => set(field(graph, "edge"));
const graphOf = (node: SetValue, edge: SetValue): Value => recordOf({ node, edge });

function endsOf(edge: Value): readonly [Value, Value] {
  const pair = sequence(edge);
  if (pair.size !== 2) throw new Fault(`an edge must be a pair, but it is ${printShort(edge)}`);
  return [pair.at(0), pair.at(1)];
}

function possibleEdges(nodes: SetValue, edge: Edge): SetValue {
  return FiniteSet.of(nodes.elements().flatMap((from) => nodes.elements().map((to) => edge(from, to))));
}

function isGraph(value: Value, edge: Edge): boolean {
  if (!(value instanceof FunctionValue) || value.size !== 2) return false;
  const nodes = value.get("node");
  const edges = value.get("edge");
  return nodes instanceof SetValue && edges instanceof SetValue && isSubset(edges, possibleEdges(nodes, edge));
}

/** Returns all graphs with these nodes and with edges among `allowed`. */
function graphsOver(nodes: SetValue, allowed: SetValue): Value[] {
  return new PowerSet(allowed).elements().map((edges) => graphOf(nodes, set(edges)));
}

function subgraphs(graph: Value, edge: Edge): Value[] {
  return new PowerSet(nodesOf(graph)).elements().flatMap((nodes) => {
    const allowed = filterSet(possibleEdges(set(nodes), edge), (one) => edgesOf(graph).contains(one));
    return graphsOver(set(nodes), allowed);
  });
}

function neighbours(graph: Value, node: Value, edge: Edge): SetValue {
  const edges = edgesOf(graph);
  return filterSet(nodesOf(graph), (other) => edges.contains(edge(node, other)));
}

/** Returns the nodes to which a path of at least one edge leads from `start`. */
export function reachable(start: Value, next: (node: Value) => SetValue): FiniteSet {
  let found = FiniteSet.empty;
  const waiting = [start];
  for (const node of waiting) {
    for (const other of next(node).elements()) {
      if (found.contains(other)) continue;
      found = found.add(other);
      waiting.push(other);
    }
  }
  return found;
}

function beyond(graph: Value, node: Value, edge: Edge): FiniteSet {
  return reachable(node, (from) => neighbours(graph, from, edge));
}

/** Returns the ends of all paths that begin at `node`. A single node is a path, too. */
function component(graph: Value, node: Value, edge: Edge): SetValue {
  return nodesOf(graph).contains(node) ? beyond(graph, node, edge).add(node) : FiniteSet.empty;
}

function isPath(graph: Value, value: Value, edge: Edge): boolean {
  if (!(value instanceof Sequence) || value.size === 0) return false;
  const follows = (node: Value, at: number): boolean =>
    at === 0 || edgesOf(graph).contains(edge(value.at(at - 1), node));
  return value.toArray().every((node, at) => nodesOf(graph).contains(node) && follows(node, at));
}

function simplePaths(graph: Value, edge: Edge): SetValue {
  const paths = nodesOf(graph)
    .elements()
    .map((node) => [node]);
  for (const path of paths)
    for (const node of neighbours(graph, path.at(-1)!, edge).elements())
      if (!path.some((other) => equal(other, node))) paths.push([...path, node]);
  return FiniteSet.of(paths.map((path) => Sequence.of(path)));
}

function pathOperators(edge: Edge): readonly Builtin[] {
  return [
    plain("Path", 1, (g: Value) => new RuleSet("Path(G)", (value) => isPath(g, value, edge))),
    plain("SimplePath", 1, (g: Value) => simplePaths(g, edge)),
    plain("AreConnectedIn", 3, (from: Value, to: Value, g: Value) => component(g, from, edge).contains(to)),
  ];
}

function everyNode(graph: Value, holds: (node: Value) => boolean): boolean {
  return nodesOf(graph).elements().every(holds);
}

function transposed(graph: Value): Value {
  const edges = edgesOf(graph).elements();
  return graphOf(nodesOf(graph), FiniteSet.of(edges.map((edge) => reversed(...endsOf(edge)))));
}

const isSymmetric = (graph: Value): boolean => isGraph(graph, arrow) && equal(graph, transposed(graph));
const isAcyclic = (graph: Value): boolean => everyNode(graph, (node) => !beyond(graph, node, arrow).contains(node));

/** In a tree, the edges lead towards the root. */
function isTree(graph: Value, root: Value): boolean {
  const fits = (node: Value): boolean =>
    neighbours(graph, node, arrow).size === (equal(node, root) ? 0 : 1) && component(graph, node, arrow).contains(root);
  return isGraph(graph, arrow) && everyNode(graph, fits);
}

function isBipartite(graph: Value, left: SetValue, right: SetValue): boolean {
  const crosses = (edge: Value): boolean => endsOf(edge).filter((node) => left.contains(node)).length === 1;
  return (
    left.elements().every((node) => !right.contains(node)) &&
    isSubset(nodesOf(graph), union(left, right)) &&
    edgesOf(graph).elements().every(crosses)
  );
}

/** Returns a function that says for each pair of `nodes` whether the second is in `next` of the first. */
export function relationOver(nodes: SetValue, next: (node: Value) => SetValue): Value {
  const values = nodes.elements().flatMap((from) => {
    const ends = next(from);
    return nodes.elements().map((to) => ends.contains(to));
  });
  return functionOver(new ProductSet([nodes, nodes]), values);
}

/** The operators that exist in both directions: along the edges, and against them. */
function directional(edge: Edge, [near, far, degree, ends]: readonly [string, string, string, string]): Builtin[] {
  return [
    plain(near, 2, (g: Value, node: Value) => neighbours(g, node, edge)),
    plain(`All${near}`, 2, (g: Value, nodes: Value) =>
      unionOfAll(Array.from(set(nodes).elements(), (node) => neighbours(g, node, edge))),
    ),
    plain(far, 2, (g: Value, node: Value) => beyond(g, node, edge)),
    plain(degree, 2, (g: Value, node: Value) => neighbours(g, node, edge).size),
    plain(ends, 1, (g: Value) => filterSet(nodesOf(g), (node) => neighbours(g, node, edge).isEmpty)),
  ];
}

const directed: readonly Builtin[] = [
  ...pathOperators(arrow),
  ...directional(arrow, ["Successors", "Descendants", "OutDegree", "Leaves"]),
  ...directional(reversed, ["Predecessors", "Ancestors", "InDegree", "Roots"]),
  plain("EmptyGraph", 0, () => graphOf(FiniteSet.empty, FiniteSet.empty)),
  plain("Graphs", 1, (nodes: Value) => FiniteSet.of(graphsOver(set(nodes), possibleEdges(set(nodes), arrow)))),
  plain("IsDirectedGraph", 1, (g: Value) => isGraph(g, arrow)),
  plain("IsUndirectedGraph", 1, isSymmetric),
  plain("DirectedSubgraph", 1, (g: Value) => FiniteSet.of(subgraphs(g, arrow))),
  plain("UndirectedSubgraph", 1, (g: Value) => FiniteSet.of(subgraphs(g, arrow).filter(isSymmetric))),
  plain("Transpose", 1, transposed),
  plain("GraphUnion", 2, (g: Value, h: Value) => graphOf(union(nodesOf(g), nodesOf(h)), union(edgesOf(g), edgesOf(h)))),
  plain("ConnectionsIn", 1, (g: Value) => relationOver(nodesOf(g), (node) => component(g, node, arrow))),
  plain("IsStronglyConnected", 1, (g: Value) => everyNode(g, (node) => equal(component(g, node, arrow), nodesOf(g)))),
  plain("IsTreeWithRoot", 2, isTree),
  plain("IsBipartiteWithPartitions", 3, (g: Value, a: Value, b: Value) => isBipartite(g, set(a), set(b))),
  plain("HasCycle", 1, (g: Value) => !isAcyclic(g)),
  plain("IsDag", 1, (g: Value) => isGraph(g, arrow) && isAcyclic(g)),
];

function components(graph: Value): SetValue {
  return FiniteSet.of(Array.from(nodesOf(graph).elements(), (node) => component(graph, node, line)));
}

const undirected: readonly Builtin[] = [
  ...pathOperators(line),
  plain("IsUndirectedGraph", 1, (g: Value) => isGraph(g, line)),
  plain(
    "IsLoopFreeUndirectedGraph",
    1,
    (g: Value) => isGraph(g, line) && everyNode(g, (node) => !edgesOf(g).contains(line(node, node))),
  ),
  plain("UndirectedSubgraph", 1, (g: Value) => FiniteSet.of(subgraphs(g, line))),
  plain("ConnectedComponents", 1, components),
  plain("IsStronglyConnected", 1, (g: Value) => components(g).size === 1),
];

export const graphModules: Readonly<Record<string, BuiltinModule>> = {
  Graphs: { extends: [], operators: directed },
  UndirectedGraphs: { extends: [], operators: undirected },
};
