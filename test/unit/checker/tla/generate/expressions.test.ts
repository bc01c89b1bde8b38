/** Generated code has the result of the interpreter, or none. */

import { fc, test } from "@fast-check/vitest";
import { expect } from "vitest";
import type { Specification, State } from "../../../../../src/checker/tla/specification.ts";
import { printValue, sequenceOf, type Value } from "../../../../../src/checker/tla/values/values.ts";
import { language, mistakes } from "../../../../conformance/tla/language.ts";
import { workOf } from "../evaluation-work.ts";
import { printed, specify } from "../specify.ts";

const stateOf = (specification: Specification, ...values: Value[]): State =>
  specification.state(new Map(specification.variables.map((name, at) => [name, values[at] ?? 0])));

/** Returns for each expression its value by generated code, if there is one, and by the interpreter. */
function valuesByBoth(expressions: readonly string[], units = ""): (readonly [string | undefined, string])[] {
  const actions = expressions.map((text, at) => `Set${at} == UNCHANGED given /\\ result' = (${text})`);
  const specification = specify(`VARIABLES result, given\n${units}\n${actions.join("\n")}`);
  const state = stateOf(specification, 0, sequenceOf([2, 1]));
  const generated = specification.generated();
  return expressions.map((_, at) => {
    const after = generated.step(`Set${at}`, 0)(state, []);
    const wanted = printed(() => specification.successors(state, `Set${at}`)[0]!.get("result"));
    return [after && printValue(after.get("result")), wanted];
  });
}

test.each(language)("$name", ({ units = "", values }) => {
  const pure = values.filter(([text]) => !/Print|Random|TLC[GS]et/.test(text));
  const found = valuesByBoth(
    pure.map(([text]) => text),
    units,
  );
  for (const [at, [generated]] of found.entries()) expect([undefined, pure[at]![1]], pure[at]![0]).toContain(generated);
  expect(found.filter(([generated]) => generated !== undefined).length).toBeGreaterThanOrEqual(pure.length / 2);
});

test("an expression without a value has none in generated code", () => {
  const found = valuesByBoth(mistakes.map(([text]) => text));
  expect(found).toEqual(mistakes.map(() => [undefined, expect.stringMatching(/^error: /)]));
});

test("a string of the specification is never code", () => {
  const texts = ['"\\");throw 1;(\\""', '[a |-> "`${x}`\\\\"].a', '"*/" \\in DOMAIN [a |-> 1]'];
  for (const [generated, wanted] of valuesByBoth(texts)) expect(generated).toBe(wanted);
});

test("a search for each record of a long sequence takes a linear time", () => {
  const specification = specify(`VARIABLE size
At(changes, k) == {n \\in 1..Len(changes) : changes[n].index = k}
Found == LET changes == [n \\in 1..size |-> [index |-> 2 * n]] IN \\A k \\in 1..size : At(changes, 2 * k) = {k}`);
  const holds = specification.generated().invariant("Found");
  const [few, many] = workOf([200, 2_000], (size) => expect(holds(stateOf(specification, size))).toBe(true));
  expect(many! / few!).toBeLessThan(12);
});

test.each([
  ["1..Len(Long)", "Long[n].index = 3", true],
  ["1..Len(Long)", "3 = Long[n].index", true],
  ["1..Len(Long)", "Long[n].index = 9", true],
  ["1..Len(Long)", "Long[n].place = 3", true],
  ["1..Len(Long)", "Long[n].index # 3", true],
  ["1..Len(Long)", "Long[n].index = 3 /\\ n > 50", true],
  ["1..Len(Long)", "Long[n].index = 3 \\/ n > 50", true],
  ["1..Len(Long)", "Long[n].index = 3 => n > 50", true],
  ["1..Len(Long)", "Long[n].index = n", true],
  ["1..Len(Long)", "Long[101 - n].index = 3", true],
  ["1..Len(Long)", "Long[given[1]].index = 2", true],
  ["1..Len(Long)", "Append(Tail(Long), [index |-> n])[n].index = 100", true],
  ["1..Len(Long)", 'Long[n].kind = "vm"', true],
  ["11..90", "Long[n].index = 3", true],
  ["1..100", "[m \\in 0..100 |-> [index |-> m]][n].index = 3", true],
  ["0..Len(Long)", "Long[n].index = 3", false],
  ["1..101", "Long[n].index = 3", false],
  ["1..Len(Long)", "Long[n].other = 3", false],
  ["1..Len(Long)", "Long[n].kind = 3", false],
  ["1..Len(Long)", 'Long[n].index = "3"', false],
  ["1..Len(Long)", "[Long EXCEPT ![70] = 1][n].index = 3", false],
])("both find the same n in %s with %s", (set, test, hasValue) => {
  const long = 'Long == [n \\in 1..100 |-> [index |-> n % 7, place |-> n, kind |-> "vm"]]';
  const [generated, wanted] = valuesByBoth([`{m : m \\in {n \\in ${set} : ${test}}}`], long)[0]!;
  expect(wanted.startsWith("error: ")).toBe(!hasValue);
  expect(generated).toBe(hasValue ? wanted : undefined);
});

const units = `
Pick(c, a, b) == IF c THEN a ELSE b
Apply(F(_), a) == F(F(a))
Double(a) == a + a
First == given[1]
RECURSIVE Down(_)
Down(n) == IF n <= 0 THEN 0 ELSE n + Down(n - 1)`;

type Sort = "number" | "test" | "set" | "record";
const leaves: Record<Sort, readonly string[]> = {
  number: ["0", "1", "2", "First", "given[2]"],
  test: ["TRUE", "FALSE"],
  set: ["{}", "{1, 2}", "(0..2)", "(DOMAIN given)"],
  record: ["[a |-> 1, b |-> 2]", "[a |-> 0]"],
};
/** N, T, S and R stand for parts of these sorts, and X for a new name, which the parts after `;` may use. */
const forms: Record<Sort, readonly string[]> = {
  number: [
    "N + N",
    "N - N",
    "N \\div N",
    "R.a",
    "R.b",
    "given[N]",
    "Len(<<N, N>>)",
    "Cardinality(S)",
    "Down(N % 4)",
    "IF T THEN N ELSE N",
    "CASE T -> N [] T -> N",
    "CASE T -> N [] OTHER -> N",
    "Pick(T, N, N)",
    "Apply(Double, N)",
    "LET X == N IN ;N + N",
    "LET X == N IN ;IF T THEN N ELSE 0",
    "Apply(LAMBDA X : ;N, 1)",
    "CHOOSE X \\in S : ;T",
    "[X \\in S |-> ;N][1]",
    "LET fX(X) == ;N IN fX(1)",
    "[given EXCEPT ![N] = @ + N][1]",
  ],
  test: [
    "N = N",
    "N # N",
    "N < N",
    "S = S",
    "R = R",
    "~T",
    "T /\\ T",
    "T \\/ T",
    "T => T",
    "T <=> T",
    "N \\in S",
    "N \\notin N..N",
    "N \\in S \\ S",
    "S \\subseteq S",
    '"b" \\in DOMAIN R',
    "N \\in DOMAIN given",
    'N = "a"',
    "\\A X \\in S : ;T",
    "\\E X \\in S : ;T",
    "\\A X, yX \\in S : ;T \\/ yX = 1",
  ],
  set: [
    "{N}",
    "{N, N}",
    "N..N",
    "S \\cup S",
    "S \\cap S",
    "S \\ S",
    "UNION {S, S}",
    "{X \\in S : ;T}",
    "{X + N : X \\in S}",
  ],
  record: [
    "[a |-> N, b |-> N]",
    "[R EXCEPT !.b = @ + N]",
    "[R EXCEPT !.a = N, !.a = @ + 1]",
    "R @@ R",
    "Pick(T, R, R)",
  ],
};
const sorts: Readonly<Record<string, Sort>> = { N: "number", T: "test", S: "set", R: "record" };

/** One part in 30 has the wrong sort. */
function expression(next: () => number, wanted: Sort, depth: number, names: readonly string[]): string {
  const pick = <T>(items: readonly T[]): T => items[next() % items.length]!;
  const sort = next() % 30 === 0 ? pick(Object.values(sorts)) : wanted;
  if (depth === 0) return pick(sort === "number" ? [...leaves.number, ...names, ...names] : leaves[sort]);
  const name = `n${depth}`;
  const filled = pick(forms[sort])
    .replace(/(?<![A-Z])X\b/g, name)
    .split(";")
    .map((part, at) =>
      part.replace(/\b[NTSR]\b/g, (letter) =>
        expression(next, sorts[letter]!, next() % depth, at === 0 ? names : [...names, name]),
      ),
    );
  return `(${filled.join("")})`;
}

test.prop([fc.iterator(fc.noBias(fc.nat()), { minLength: Infinity })], { numRuns: 10 })(
  "random expressions",
  (numbers) => {
    const next = (): number => numbers.next().value as number;
    const texts = Array.from({ length: 60 }, (_, at) => expression(next, Object.values(sorts)[at % 4]!, 5, []));
    const found = valuesByBoth(texts, units);
    for (const [at, [generated, wanted]] of found.entries())
      expect([undefined, wanted], texts[at]).toContain(generated);
    expect(found.filter(([generated]) => generated !== undefined).length).toBeGreaterThan(15);
  },
);

const actionUnits = `
VARIABLES x, y
vars == <<x, y>>
Becomes(v, e) == v' = e
Is(a, b) == a = b
Both(A, B) == A /\\ B
Later(e) == e' > e`;

test.each([
  ["x' = 1 /\\ y' = x' + 1", "1 2"],
  ["x' = 1 /\\ x' = 1 /\\ UNCHANGED y", "1 0"],
  ["x' = 0 /\\ UNCHANGED vars", "0 0"],
  ["Becomes(x, 3) /\\ Is(y', 4)", "3 4"],
  ["Both(x' = 1, y' = 2)", "1 2"],
  ["LET v == x IN v' = 5 /\\ y' = v", "5 0"],
  ["(x' = 1 /\\ FALSE) \\/ (x' = 2 /\\ y' = 2)", "2 2"],
  ["LET n == x' + 1 IN (x' = 1 /\\ n = 9 /\\ y' = 0) \\/ (x' = 2 /\\ y' = n)", "2 3"],
  ["\\E n \\in 1..3 : x' = n /\\ y' = n /\\ n > 2", "3 3"],
  ["(x = 1 => x' = 7) /\\ x' = 1 /\\ CASE x = 1 -> y' = 1 [] OTHER -> y' = 2", "1 2"],
  ["x' = 1 /\\ y' = IF (x + y)' = 1 THEN 0 ELSE 1", undefined],
  ["x' = 1 /\\ y' = 0 /\\ Later(x + y)", undefined],
  ["x' = 1 /\\ y' = 0 /\\ LET sum == x + y IN sum' = sum", undefined],
  ["x' = 1 /\\ UNCHANGED vars", undefined],
  ["x' = 1 /\\ x' = 2 /\\ y' = 0", undefined],
  ["x' = 1", undefined],
  ["y' = x' /\\ x' = 1", undefined],
  ["(x' = 1 \\/ x' = 2) /\\ y' = 0", undefined],
  ["(TRUE \\/ x' = 2) /\\ x' = 1 /\\ y' = 0", undefined],
  ["x' \\in {1, 2} /\\ y' = 0", undefined],
  ["\\E n \\in 1..2 : x' = n /\\ y' = n", undefined],
])("the only next state of %s is %s", (action, wanted) => {
  const specification = specify(`${actionUnits}\nNext == ${action}`);
  const state = stateOf(specification);
  expect(specification.generated().step("Next", 0)(state, [])?.values.join(" ")).toBe(wanted);
  if (wanted !== undefined)
    expect(specification.successors(state, "Next").map(({ values }) => values.join(" "))).toEqual([wanted]);
});

test("generated code is not used after an operator has had an effect", () => {
  const specification = specify("VARIABLE x\nNext == TLCSet(1, x) /\\ x' = x");
  const state = stateOf(specification);
  const step = specification.generated().step("Next", 0);
  specification.successors(state, "Next");
  expect(step(state, [])).toBeUndefined();
});

test.prop([fc.array(fc.tuple(fc.nat(2), fc.nat(2)), { minLength: 200, maxLength: 200 })], { numRuns: 3 })(
  "an invariant is evaluated again if a variable changes that it has read, in whatever way",
  (changes) => {
    const invariants = [
      "a = 0 \\/ b < 2",
      "IF a = 1 THEN b # 1 ELSE c # 1",
      "Sum < 4",
      "a = 2 \\/ Sum # 2",
      "<<b, c>> \\in (0..1) \\X (0..2)",
    ];
    const definitions = invariants.map((invariant, at) => `Law${at} == ${invariant}`);
    const specification = specify(`VARIABLES a, b, c\nSum == b + c\n${definitions.join("\n")}`);
    const generated = specification.generated();
    const tests = invariants.map((_, at) => generated.invariant(`Law${at}`));
    const values = [0, 0, 0];
    for (const [index, value] of changes) {
      values[index] = value;
      const state = stateOf(specification, ...values);
      expect(tests.map((holds) => holds(state))).toEqual(
        invariants.map((_, at) => specification.holds(`Law${at}`, state)),
      );
    }
  },
);
