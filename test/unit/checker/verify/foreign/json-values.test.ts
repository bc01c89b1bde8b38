import { fc, test as property } from "@fast-check/vitest";
import { expect, test } from "vitest";
import {
  equal,
  functionFrom,
  ModelValue,
  sequenceOf,
  setOf,
  type Value,
} from "../../../../../src/checker/tla/values/values.ts";
import { fits } from "../../../../../src/checker/tla/values/written-value.ts";
import { JsonValues } from "../../../../../src/checker/verify/foreign/json-values.ts";
import { useForeignFiles } from "./foreign-files.ts";

const { checkerOf, moduleOf } = useForeignFiles();
const check = await checkerOf(
  moduleOf(
    `EXTENDS Integers, Sequences, TLC
CONSTANTS Nodes, None
VARIABLES x, set, sequence, byNode, byNumber, bag, nobody
Init == /\\ x = 0 /\\ set = {{1, 2}, {}} /\\ sequence = <<1, 2>> /\\ nobody = None
        /\\ byNode = [n \\in Nodes |-> [seen |-> {n}]] /\\ byNumber = (0 :> "a" @@ 7 :> "b") /\\ bag = ([to |-> {1}] :> 2)
Put(v) == x' = v /\\ UNCHANGED <<set, sequence, byNode, byNumber, bag, nobody>>
Elect(quorum) == Put(quorum)
Send(m) == Put(m)
Next == \\/ \\E n \\in Int : Put(n)
        \\/ \\E q \\in SUBSET Nodes : Elect(q)
        \\/ \\E m \\in [to : SUBSET Nat, log : Seq(Nat)] : Send(m)`,
    "INIT Init NEXT Next CONSTANTS Nodes = {n1, n2} None = None",
  ),
);

test.each([
  ["set", [[], [2, 1]], [[1, 2]]],
  [
    "set",
    [[1, 2], []],
    [
      [1, 2],
      [2, 1],
    ],
  ],
  ["sequence", [1, 2], [2, 1]],
  ["sequence[2]", 2, "2"],
  ["byNode", { n1: { seen: ["n1"] }, n2: { seen: ["n2"] } }, { n1: { seen: ["n1"] } }],
  ["byNode[n2].seen", ["n2"], ["n1"]],
  ['byNode["n2"]', { seen: ["n2"] }, { seen: ["n2"], other: 1 }],
  ["byNumber", { 0: "a", 7: "b" }, ["a", "b"]],
  ["bag", [[{ to: [1] }, 2]], [[{ to: [1] }, 1]]],
  ["nobody", null, "n1"],
  ["nobody", "None", false],
  ["x", 0, null],
])("%s is %j, and not %j", (place, right, wrong) => {
  const kindOf = (value: unknown) => check([{ action: "Put", args: [0], state: { [place]: value } }]).kind;
  expect([kindOf(right), kindOf(wrong)]).toEqual(["accepted", "rejected"]);
});

test("an array in an argument becomes a set where Next takes sets, also if they are infinitely many", () => {
  expect(check([{ action: "Elect", args: [["n2", "n1"]], state: { x: ["n1", "n2"] } }]).kind).toBe("accepted");
  expect(check([{ action: "Elect", args: [["n3"]] }]).kind).toBe("rejected");
  const send = (x: unknown) => check([{ action: "Send", args: [{ to: [2, 1], log: [2, 1] }], state: { x } }]).kind;
  expect([send({ to: [1, 2], log: [2, 1] }), send({ to: [1, 2], log: [1, 2] })]).toEqual(["accepted", "rejected"]);
});

test.each([
  ["-1.7e18", "beyond 2^53 - 1"],
  ["1e999", "beyond 2^53 - 1"],
  ["0.5", "0.5 is not an integer"],
  [`${"[".repeat(200)}${"]".repeat(200)}`, "nested more than 100 times"],
])("%s has no value", (text, what) => {
  expect(check(`{"action":"Put","args":[${text}]}\n`)).toMatchObject({
    code: "TRACE_INVALID",
    line: 1,
    what: expect.stringContaining(what),
  });
});

test("neighbouring integers below 2^53 differ", () => {
  const put = (x: number) => check([{ action: "Put", args: [2 ** 53 - 1], state: { x } }]).kind;
  expect([put(2 ** 53 - 1), put(2 ** 53 - 2)]).toEqual(["accepted", "rejected"]);
});

interface Spelled {
  readonly value: Value;
  readonly json: unknown;
}

const nodes = ["n1", "n2", "n3"];
const atoms: readonly fc.Arbitrary<Spelled>[] = [
  fc.integer({ min: 0, max: 3 }).map((json) => ({ value: json, json })),
  fc.constantFrom("a", "1", "__proto__").map((json) => ({ value: json, json })),
  fc.constantFrom(...nodes).map((json) => ({ value: ModelValue.of(json), json })),
];

/** Draws a type, as the values that it has. */
function types(depth: number): fc.Arbitrary<fc.Arbitrary<Spelled>> {
  const atom = fc.constantFrom(...atoms);
  if (depth === 0) return atom;
  const list = (make: (values: readonly Value[]) => Value) => (item: fc.Arbitrary<Spelled>) =>
    fc.array(item, { maxLength: 3 }).map((items) => ({
      value: make(items.map(({ value }) => value)),
      json: items.map(({ json }) => json),
    }));
  const mapping = ([key, image]: readonly [fc.Arbitrary<Spelled>, fc.Arbitrary<Spelled>]) =>
    fc.array(fc.tuple(key, image), { maxLength: 3 }).map((pairs) => ({
      value: functionFrom(pairs.map(([one, other]) => [one.value, other.value])),
      json: Object.fromEntries(pairs.map(([one, other]) => [one.json, other.json])),
    }));
  const inner = types(depth - 1);
  return fc.oneof(atom, inner.map(list(setOf)), inner.map(list(sequenceOf)), fc.tuple(atom, inner).map(mapping));
}

const values = new JsonValues({
  constants: new Map([["Nodes", setOf(nodes.map(ModelValue.of))]]),
  moduleOverrides: [],
});

property.prop([types(3).chain((type) => fc.tuple(type, type))], { numRuns: 2000 })(
  "the JSON of a value fits that value, and no other one of its type",
  ([one, other]) => {
    const written = values.valueOf(JSON.parse(JSON.stringify(one.json)), { file: "t", line: 1, text: "" });
    expect(fits(written, one.value)).toBe(true);
    expect(fits(written, other.value)).toBe(equal(one.value, other.value));
  },
);
