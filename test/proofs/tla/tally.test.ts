/** Expressions over large sets have the value that the interpreter gives them, after any series of changes. */

import { expect, test } from "vitest";
import { seededRandom } from "../../../src/core/raft/random.ts";
import { type FiniteSet } from "../../../src/checker/tla/values/finite-set.ts";
import { LargeFunction } from "../../../src/checker/tla/values/mapping.ts";
import { equal, record, setOf, type Value } from "../../../src/checker/tla/values/values.ts";
import { workOf } from "../../unit/checker/tla/evaluation-work.ts";
import { specify } from "../../unit/checker/tla/specify.ts";

const fold = (name: string, base: string, step: string): string => `
RECURSIVE ${name}(_, _, _)
${name}(t, S, w) == IF S = {} THEN ${base}
    ELSE LET k == CHOOSE one \\in S : TRUE
             rest == ${name}(t, S \\ {k}, w)
         IN ${step}`;

const units = `VARIABLES result, rows, marked, pairs, limit, name
Has(t, k) == k \\in DOMAIN t
Size(t, k) == t[k].size
Above(k) == rows[k].size > limit
Neighbour(k) == rows["k0"].size = rows[k].size
${fold("Sum", "<<0, 7>>", "IF t[k].size > w THEN <<rest[1] + t[k].size, 1 + rest[2]>> ELSE rest")}
${fold("Count", "w", "rest + Size(t, k)")}
${fold("Swapped", "<<0, 0>>", "<<rest[2] + t[k].size, rest[1]>>")}
${fold("Largest", "0", "IF t[k].size > rest THEN t[k].size ELSE rest")}`;

/** The time for these depends on the changes only. */
const tallied = [
  "\\A k \\in DOMAIN rows : rows[k].size < 9",
  "\\E k \\in DOMAIN rows : Above(k) /\\ Size(rows, k) = 9",
  "\\A k \\in marked : Has(rows, k)",
  "marked \\subseteq DOMAIN rows",
  "{k \\in DOMAIN rows : k \\in marked /\\ ~Above(k)}",
  "LET Big(k) == rows[k].size > limit IN {k \\in DOMAIN rows : Big(k)}",
  "{rows[k].size : k \\in DOMAIN rows}",
  "UNION {{rows[k].id, k} : k \\in {x \\in DOMAIN rows : rows[x].size > 0}}",
  "[k \\in DOMAIN rows |-> IF k \\in marked THEN 0 ELSE rows[k].size]",
  "[k \\in DOMAIN rows \\ {name} |-> rows[k]]",
  "Sum(rows, DOMAIN rows, limit)",
  "Count(rows, DOMAIN rows, limit)",
  "\\A k \\in DOMAIN rows : rows[k].id = name => rows[k].size < 4",
  "\\E k \\in DOMAIN rows : name = rows[k].id /\\ rows[k].size > 1",
  "{p \\in pairs : p.id # name \\/ p.size > 1}",
  "{p \\in pairs : p.id = name /\\ p.size > 1}",
  "\\A a, b \\in pairs : a.id = b.id /\\ a.size > limit => a.size = b.size",
];
/** These look similar, but an element depends on others or on their order, or the comparison does not decide. */
const others = [
  "{k \\in DOMAIN rows : Neighbour(k)}",
  "{k \\in DOMAIN rows : Has(rows, rows[k].id) /\\ rows[rows[k].id].size > 2}",
  "{k \\in DOMAIN rows : rows[k].id \\in marked}",
  "{k \\in marked : ENABLED (limit = 1 /\\ limit' = 0)}",
  "Swapped(rows, DOMAIN rows, 0)",
  "Largest(rows, DOMAIN rows, 0)",
  "\\A k \\in DOMAIN rows : rows[k].id = name \\/ rows[k].size < 9",
  "\\E k \\in DOMAIN rows : rows[k].id # name /\\ rows[k].size = 9",
  "\\A a, b \\in pairs : a.id = b.id => a.size < 9",
  "[k \\in DOMAIN rows \\ {name} |-> rows[k].size]",
];

const row = (id: number, size: number): Value => record({ id: `k${id}`, size });

/** The variables of one node. Changes keep most of each table, as actions do. */
class Tables {
  rows = LargeFunction.empty;
  marked = setOf([]) as FiniteSet;
  pairs = setOf([]) as FiniteSet;
  limit = 1;
  name = "k1";

  constructor(size: number) {
    for (let id = 0; id < size; id++) {
      this.rows = this.rows.with(`k${id}`, row(id, id % 4));
      this.marked = this.marked.add(`k${id}`);
      this.pairs = this.pairs.add(row(id, id % 4));
    }
  }

  /** Few keys change, so that each predicate becomes false and true again. */
  change(below: (end: number) => number): void {
    const id = below(4);
    const size = [0, 2, 3, 9][below(4)]!;
    const key = `k${id}`;
    const changes = [
      () => (this.rows = this.rows.with(key, row(below(4), size))),
      () => (this.rows = this.rows.with(key, row(id, 2))),
      () => (this.rows = id === 0 ? this.rows : this.rows.without(key)),
      () => (this.marked = below(2) === 0 ? this.marked.add(key) : this.marked.without(key)),
      () => (this.pairs = this.pairs.add(row(id, size))),
      () =>
        (this.pairs = setOf([0, 2, 3, 9])
          .elements()
          .reduce((all: FiniteSet, one) => all.without(row(id, one as number)), this.pairs)),
      () => (this.limit = 1 + below(2)),
      () => (this.name = key),
    ];
    changes[below(changes.length)]!();
  }
}

const expressions = [...tallied, ...others];
const actions = expressions.map(
  (text, at) => `Set${at} == UNCHANGED <<rows, marked, pairs, limit, name>> /\\ result' = (${text})`,
);
const specification = specify(`${units}\n${actions.join("\n")}`);
const stateOf = (tables: Tables) => specification.state(new Map([["result", 0], ...Object.entries(tables)]));

function numbersBelow(seed: number): (end: number) => number {
  const random = seededRandom(seed);
  return (end) => Math.floor(random.next() * end);
}

test.each(expressions)("%s", (text) => {
  const action = `Set${expressions.indexOf(text)}`;
  const step = specification.generated().step(action, 0);
  const below = numbersBelow(1);
  const nodes = [new Tables(70), new Tables(70)];
  const results = new Set<Value>();
  for (let round = 0; round < 200; round++) {
    const tables = nodes[below(2)]!;
    for (let count = round % 20 === 0 ? 30 : 1; count > 0; count--) tables.change(below);
    const state = stateOf(tables);
    const found = step(state, [])!.get("result");
    const wanted = specification.successors(state, action)[0]!.get("result");
    expect(equal(found, wanted) && equal(wanted, found), `turn ${round}`).toBe(true);
    results.add(typeof wanted === "object" ? wanted.hash : wanted);
  }
  expect(results.size).toBeGreaterThan(1);
});

test.each(tallied)("the work for %s does not depend on the size of the set", (text) => {
  const step = specification.generated().step(`Set${expressions.indexOf(text)}`, 0);
  const below = numbersBelow(2);
  const nodes = [new Tables(1000), new Tables(1000)];
  // The first evaluations for each value of `limit` visit all elements.
  for (const limit of [1, 1, 1, 2, 2, 2])
    for (const tables of nodes) step(stateOf(Object.assign(tables, { limit })), []);
  const states = Array.from(
    { length: 30 },
    (_, round) => (nodes[round % 2]!.change(below), stateOf(nodes[round % 2]!)),
  );
  expect(Math.max(...workOf(states, (state) => expect(step(state, [])).toBeDefined()))).toBeLessThan(300);
});

test("an element without a value is an error in a large set, too", () => {
  const step = specification.generated().step("Set0", 0);
  const tables = new Tables(70);
  for (let round = 0; round < 3; round++) expect(step(stateOf(tables), [])).toBeDefined();
  tables.rows = tables.rows.with("k5", record({ id: "k5" }));
  expect(step(stateOf(tables), [])).toBeUndefined();
});
