import { expect, test, vi } from "vitest";
import { seededRandom } from "../../../../src/core/raft/random.ts";
import type { Specification, State } from "../../../../src/checker/tla/specification.ts";
import { functionFrom, record, setOf, type Value } from "../../../../src/checker/tla/values/values.ts";
import type { InvariantByElement } from "../../../../src/checker/verify/invariant-by-element.ts";
import { Invariants, type InvariantRules } from "../../../../src/checker/verify/invariants.ts";
import { specify } from "../tla/specify.ts";

const units = `
CONSTANT Server, Two
VARIABLES a, b, c
Total(x) == a[x] + c
Ordered    == \\A i \\in Server : a[i] <= b[i]
Bounded    == \\A i \\in Server : a[i] + b[i] <= c
SeenElsewhere == \\A i \\in Server : b[i] = 3 => \\A j \\in Server : a[j] <= 4
Agree      == \\A i, j \\in Server : a[i] = a[j] => b[i] = b[j]
Behind     == Ordered
ByOperator == \\A i \\in Server : Total(i) <= 9
WithLet    == \\A i \\in Server : LET both == a[i] + b[i] IN both < 9
LetOthers  == \\A i \\in Server : LET At(j) == a[j] IN b[i] = 3 => \\A j \\in Server : At(j) <= 4
NoValue    == \\A i \\in Server : a[i] # 5 \\/ <<1>>[a[i]] = 1
Odd        == \\A i \\in Server, j \\in Two : a[i] # b[j]
Grows      == [][\\A i \\in Server : a'[i] >= a[i] \\/ b'[i] # b[i]]_<<a, b, c>>
Kept       == [][(\\A i \\in Server : a'[i] + c' >= b[i]) /\\ (\\A i \\in Server : b'[i] <= b[i] + 2)]_<<a, b, c>>
`;
const invariants = [
  "Ordered",
  "Bounded",
  "SeenElsewhere",
  "Agree",
  "Behind",
  "ByOperator",
  "WithLet",
  "LetOthers",
  "NoValue",
  "Odd",
];
const properties = ["Grows", "Kept"];

/** Returns the rules of the specification. If `elementwise` is false, every law is evaluated as a whole. */
function rulesOf(specification: Specification, elementwise: boolean): InvariantRules {
  const pointwise = (definition: string): InvariantByElement | undefined => {
    const invariant = specification.pointwise(definition);
    return (
      invariant && {
        ...invariant,
        holds: (elements, state, after) => specification.holdsOf(invariant, elements, state, after),
      }
    );
  };
  return {
    variables: specification.variables,
    holds: (invariant, state) => specification.holds(invariant, state),
    readSet: (definition) => specification.readSet(definition),
    holdsAction: (property, before, after) => specification.holdsAction(property, before, after),
    conjunctsOfStep: (property) => specification.conjunctsOfStep(property),
    ...(elementwise ? { pointwise } : {}),
  };
}

const named = (names: readonly string[]) => names.map((name) => ({ name, definition: name }));

/** Walks through random states that differ at one or two elements, and counts the steps that violate the law. */
function walk(
  servers: readonly string[],
  invariant: string,
  seed: number,
): { readonly broken: number; readonly kept: number } {
  const constants = new Map<string, Value>([
    ["Server", setOf(servers)],
    ["Two", setOf(servers.slice(0, 2))],
  ]);
  const specification = specify(units, {}, { constants });
  const [one, other] = [true, false].map((elementwise) => {
    return new Invariants(
      rulesOf(specification, elementwise),
      named(invariants.filter((name) => name === invariant)),
      named(properties.filter((name) => name === invariant)),
    );
  });
  const random = seededRandom(seed);
  const below = (most: number): number => Math.floor(random.next() * most);
  const values = new Map<string, Value>([
    ["a", functionFrom(servers.map((name) => [name, 1]))],
    ["b", functionFrom(servers.map((name) => [name, 2]))],
    ["c", 4],
  ]);
  let state: State = specification.state(values);
  expect(one!.breach(undefined, state)?.law).toBe(other!.breach(undefined, state)?.law);
  const counts = { broken: 0, kept: 0 };
  for (let step = 0; step < 400; step++) {
    const next = new Map(values);
    for (let change = below(3); change > 0; change--) {
      const name = ["a", "b", "c"][below(3)]!;
      const before = next.get(name)!;
      next.set(
        name,
        typeof before === "object" && "with" in before
          ? before.with(servers[below(servers.length)]!, below(7))
          : below(8),
      );
    }
    const after = specification.state(next);
    const found = one!.breach(state, after);
    const wanted = other!.breach(state, after);
    expect({ law: found?.law, error: found?.error?.message }, `${invariant}, seed ${seed}, step ${step}`).toEqual({
      law: wanted?.law,
      error: wanted?.error?.message,
    });
    if (wanted !== undefined) counts.broken += 1;
    else {
      counts.kept += 1;
      state = after;
      for (const [name, value] of next) values.set(name, value);
    }
  }
  return counts;
}

test.for([...invariants, ...properties])("%s has the same result for single servers as for all", (invariant) => {
  const sums = { broken: 0, kept: 0 };
  for (const servers of [["n1", "n2", "n3"], Array.from({ length: 24 }, (_, at) => `n${at}`)]) {
    for (const seed of [1, 2]) {
      const { broken, kept } = walk(servers, invariant, seed);
      sums.broken += broken;
      sums.kept += kept;
    }
  }
  expect(Math.min(sums.broken, sums.kept)).toBeGreaterThan(0);
});

test("the laws about servers are evaluated for each server", () => {
  const specification = specify(
    units,
    {},
    {
      constants: new Map([
        ["Server", setOf(["n1"])],
        ["Two", setOf(["n1"])],
      ]),
    },
  );
  const parts = (name: string) => {
    const invariant = specification.pointwise(name);
    return invariant && { names: invariant.names, at: [...invariant.at].sort(), whole: [...invariant.whole].sort() };
  };
  expect(parts("Ordered")).toEqual({ names: 1, at: ["a", "b"], whole: [] });
  expect(parts("Behind")).toEqual(parts("Ordered"));
  expect(parts("Bounded")).toEqual({ names: 1, at: ["a", "b"], whole: ["c"] });
  expect(parts("SeenElsewhere")).toEqual({ names: 1, at: ["b"], whole: ["a"] });
  expect(parts("Agree")).toEqual({ names: 2, at: ["a", "b"], whole: [] });
  expect(parts("ByOperator")).toEqual({ names: 1, at: [], whole: ["a", "c"] });
  expect(parts("WithLet")).toEqual({ names: 1, at: ["a", "b"], whole: [] });
  expect(parts("LetOthers")).toEqual({ names: 1, at: ["b"], whole: ["a"] });
  expect(specification.conjunctsOfStep("Kept").map(parts)).toEqual([
    { names: 1, at: ["a", "b"], whole: ["c"] },
    { names: 1, at: ["b"], whole: [] },
  ]);
});

test.for([
  { law: "a[i].k1 <= b[i]", other: 0 },
  { law: 'a[i].k1 = 0 \\/ i # "n2"', other: 1 },
])("$law is checked again for a table that another server has", ({ law, other }) => {
  const { breachAfter } = withLargeTables(law, other);
  expect([breachAfter("n1"), breachAfter("n2")]).toEqual([undefined, "Small"]);
});

test("an invariant is evaluated once for servers with the same tables", () => {
  const { breachAfter, specification } = withLargeTables("a[i].k1 <= b[i]", 1);
  const evaluations = vi.spyOn(specification, "holdsOf");
  expect([breachAfter("n1"), breachAfter("n2")]).toEqual([undefined, undefined]);
  expect(evaluations).toHaveBeenCalledOnce();
});

/** Each server in turn sets `k1` in its own large table. `other` is `b` of the second server. */
function withLargeTables(invariant: string, other: number) {
  const text = `CONSTANT Server
VARIABLES a, b
Small == \\A i \\in Server : ${invariant}
Set(i) == a' = [a EXCEPT ![i].k1 = 1] /\\ UNCHANGED b`;
  const specification = specify(text, {}, { constants: new Map([["Server", setOf(["n1", "n2"])]]) });
  const formulas = new Invariants(rulesOf(specification, true), named(["Small"]), []);
  const table = () => functionFrom(Array.from({ length: 100 }, (_, at) => [`k${at}`, 0]));
  const first = { a: record({ n1: table(), n2: table() }), b: record({ n1: 1, n2: other }) };
  let state = specification.state(new Map(Object.entries(first)));
  const breachAfter = (server: string) => {
    const before = state;
    state = specification.generated().step("Set", 1)(before, [server])!;
    return formulas.breach(before, state)?.law;
  };
  return { breachAfter, specification };
}
