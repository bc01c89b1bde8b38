import { describe, expect, test } from "vitest";
import { useForeignFiles } from "./foreign-files.ts";

const { checkerOf, moduleOf } = useForeignFiles();

describe.each([false, true])("definitions that call each other, with --interpret %s", (interpret) => {
  const check = async (units: string, lines: readonly unknown[], more = "") =>
    (
      await checkerOf(
        moduleOf(`EXTENDS Naturals\nVARIABLE n\nInit == n = 0\n${units}`, `INIT Init NEXT Next ${more}`),
        interpret,
      )
    )(lines);
  const next = { action: "Next" };

  test("both read a variable that one of them reads", async () => {
    const units = `RECURSIVE Even(_), Odd(_)
Even(k) == IF k = 0 THEN 0 ELSE Odd(k - 1) + n
Odd(k) == IF k = 0 THEN 0 ELSE Even(k - 1)
Outer == Even(1)
Inner == Odd(2)
Next == Outer < 9 /\\ n' = n + 1
Low == Outer < 9 /\\ Inner < 3`;
    expect(await check(units, [next, next, next, next], "INVARIANT Low")).toMatchObject({ law: "Low", line: 3 });
  });

  test("both are actions if one of them is", async () => {
    const units = `RECURSIVE Down(_), Pass(_)
Down(k) == IF k > 0 THEN Pass(k - 1) ELSE n' = n + 1
Pass(k) == Down(k)
Next == Down(0) \\/ Pass(1)`;
    expect(await check(units, [next, { action: "Pass", state: { n: 2 } }])).toMatchObject({ kind: "accepted" });
  });

  test("both prime a parameter that one of them primes", async () => {
    const units = `RECURSIVE Rises(_, _), Again(_, _)
Rises(v, k) == IF k > 0 THEN Again(v, k - 1) ELSE v' > v
Again(v, k) == Rises(v, k)
Next == n' = n + 1
Up == [][Rises(n, 0) /\\ Again(n, 1)]_n`;
    expect(await check(units, [next, next], "PROPERTY Up")).toMatchObject({ kind: "accepted" });
  });
});

test("a recursive action of an instance assigns the variables of that instance", async () => {
  const counter = `---- MODULE Counter ----
EXTENDS Naturals
VARIABLES n, other
RECURSIVE Add(_)
Add(k) == IF k > 0 THEN Add(k - 1) ELSE n' = n + 1 /\\ UNCHANGED other
====\n`;
  const units =
    "EXTENDS Counter\nO == INSTANCE Counter WITH n <- other, other <- n\nInit == n = 0 /\\ other = 0\nNext == Add(1) \\/ O!Add(1)";
  const check = await checkerOf(moduleOf(units, "INIT Init NEXT Next", { "Counter.tla": counter }));
  expect(check([{ state: { n: 0, other: 1 } }, { state: { n: 1, other: 1 } }]).kind).toBe("accepted");
});
