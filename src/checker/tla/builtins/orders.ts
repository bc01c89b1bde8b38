/** The community modules Relation and VectorClocks. */

import { integer, plain } from "./arithmetic.ts";
import { reachable, relationOver } from "./graphs.ts";
import { fn, sequence, set, test } from "./sequences.ts";
import { equal } from "../values/equality.ts";
import { Fault } from "../values/fault.ts";
import type { FiniteSet } from "../values/finite-set.ts";
import type { BuiltinModule } from "../module-loader.ts";
import type { Builtin } from "../compile/scope.ts";
import { Sequence } from "../values/sequence.ts";
import { filterSet } from "../values/set-algebra.ts";
import type { FunctionValue, SetValue, Value } from "../values/value-kinds.ts";
import { printShort } from "../values/value-print.ts";

type Related = (a: Value, b: Value) => boolean;
type Property = (related: Related, elements: readonly Value[]) => boolean;
type Unary = (a: Value) => Value;

/** A relation is a function from pairs to booleans. */
function relationOf(value: Value): Related {
  return (a, b) => {
    const pair = Sequence.of([a, b]);
    const answer = fn(value).get(pair);
    if (answer === undefined) throw new Fault(`${printShort(pair)} is not in the domain of the relation`);
    return test(answer);
  };
}

function ofPairs(holds: (related: Related, a: Value, b: Value, all: readonly Value[]) => boolean): Property {
  return (related, all) => all.every((a) => all.every((b) => holds(related, a, b, all)));
}

function both(...properties: readonly Property[]): Property {
  return (related, all) => properties.every((property) => property(related, all));
}

const reflexive: Property = (related, all) => all.every((a) => related(a, a));
const irreflexive: Property = (related, all) => all.every((a) => !related(a, a));
const antisymmetric = ofPairs((related, a, b) => equal(a, b) || !related(a, b) || !related(b, a));
const transitive = ofPairs((related, a, b, all) => !related(a, b) || all.every((c) => !related(b, c) || related(a, c)));
const comparable = ofPairs((related, a, b) => equal(a, b) || related(a, b) || related(b, a));

const properties: Readonly<Record<string, Property>> = {
  Reflexive: reflexive,
  Irreflexive: irreflexive,
  Symmetric: ofPairs((related, a, b) => related(a, b) === related(b, a)),
  Asymmetric: both(irreflexive, antisymmetric),
  AntiSymmetric: antisymmetric,
  Transitive: transitive,
  StrictlyPartiallyOrdered: both(irreflexive, transitive),
  PartiallyOrdered: both(reflexive, antisymmetric, transitive),
  StrictlyTotallyOrdered: both(irreflexive, transitive, comparable),
  TotallyOrdered: both(reflexive, antisymmetric, transitive, comparable),
};

function closure(relation: Value, elements: SetValue, start: Value): FiniteSet {
  const related = relationOf(relation);
  return reachable(start, (from) => filterSet(elements, (to) => related(from, to)));
}

const relations: readonly Builtin[] = [
  // Each property exists for a function and for an operator.
  ...Object.entries(properties).flatMap(([name, holds]): Builtin[] => [
    plain(`Is${name}`, 2, (r: Value, s: Value) => holds(relationOf(r), set(s).elements())),
    {
      name: `Is${name}Under`,
      parameters: [2, 0],
      apply: (op: (a: Value, b: Value) => Value, s: Value) => holds((a, b) => test(op(a, b)), set(s).elements()),
    },
  ]),
  plain("TransitiveClosure", 2, (r: Value, s: Value) => relationOver(set(s), (from) => closure(r, set(s), from))),
  plain("ReflexiveTransitiveClosure", 2, (r: Value, s: Value) =>
    relationOver(set(s), (from) => closure(r, set(s), from).add(from)),
  ),
  plain("IsConnected", 2, (r: Value, s: Value) =>
    set(s)
      .elements()
      .every((from) => equal(closure(r, set(s), from).add(from), s)),
  ),
];

/** A node that a vector clock does not name counts as 0. */
const ticks = (clock: FunctionValue, node: Value): number => integer(clock.get(node) ?? 0);

function isAtMost(a: FunctionValue, b: FunctionValue): boolean {
  return a.keys().every((node) => ticks(a, node) <= ticks(b, node));
}

function isCausalOrder(log: Sequence, clockOf: Unary): boolean {
  const clocks = log.toArray().map((entry) => fn(clockOf(entry)));
  return clocks.every((first, at) =>
    clocks.slice(at + 1).every((then) => !isAtMost(then, first) || isAtMost(first, then)),
  );
}

/** Sorts by the sums of the clocks: if an event happened before another one, its sum is smaller. */
function causalOrder(log: Sequence, clockOf: Unary, nodesOf: Unary): Sequence {
  const weighed = log.toArray().map((entry) => {
    const clock = fn(clockOf(entry));
    const nodes = set(nodesOf(clock)).elements();
    return { entry, sum: nodes.reduce((sum: number, node) => sum + ticks(clock, node), 0) };
  });
  return Sequence.of(weighed.sort((a, b) => a.sum - b.sum).map(({ entry }) => entry));
}

const vectorClocks: readonly Builtin[] = [
  {
    name: "IsCausalOrder",
    parameters: [0, 1],
    apply: (log: Value, clock: Unary) => isCausalOrder(sequence(log), clock),
  },
  {
    name: "CausalOrder",
    parameters: [0, 1, 1, 1],
    apply: (log: Value, clock: Unary, _node: Unary, nodes: Unary) => causalOrder(sequence(log), clock, nodes),
  },
];

export const orderModules: Readonly<Record<string, BuiltinModule>> = {
  Relation: { extends: [], operators: relations },
  VectorClocks: { extends: [], operators: vectorClocks },
};
