import { expect, test } from "vitest";
import { parseConfiguration } from "../../../../../src/checker/tla/parse/configuration.ts";
import { checkModel, type ModelResult } from "../../../../../src/checker/tla/search/model.ts";
import { specify } from "../specify.ts";

/** In this model, `bit` has the same values again and again, while `count` makes each state new. */
const counter = `VARIABLES bit, count
Init == bit = 0 /\\ count = 0
Next == count < 9 /\\ bit' = (IF count = 6 THEN bit ELSE 1 - bit) /\\ count' = count + 1`;

function explore(units: string, checks: string): { readonly result: ModelResult; readonly evaluations: number } {
  let evaluations = 0;
  const specification = specify(`${counter}\n${units}`);
  const holds = specification.holds.bind(specification);
  specification.holds = (...args) => (evaluations++, holds(...args));
  const search = checkModel(specification, parseConfiguration(`INIT Init NEXT Next CHECK_DEADLOCK FALSE ${checks}`));
  let step = search.next();
  while (!step.done) step = search.next();
  return { result: step.value, evaluations };
}

test("an invariant is evaluated once for each value of the variables that it reads", () => {
  const { result, evaluations } = explore("Small == bit < 2", "INVARIANT Small");
  expect(result).toMatchObject({ distinct: 10, complete: true });
  expect(evaluations).toBe(2);
});

test("a predicate that reads the progress of the search, or prints, is evaluated each time", () => {
  expect(explore('Early == bit < 2 /\\ TLCGet("level") < 6', "CONSTRAINT Early").result.distinct).toBe(5);
  expect(explore("Shown == PrintT(bit)", "CONSTRAINT Shown").evaluations).toBe(10);
});

test("the result of a property of steps depends on both states", () => {
  const { violation } = explore("Flips == [][count' > count /\\ bit' # bit]_count", "PROPERTY Flips").result;
  expect(violation).toMatchObject({ kind: "property", name: "Flips" });
  expect(violation?.trace).toHaveLength(8);
});

test("the parts of a property may be false or have no value in a step that leaves its subscript unchanged", () => {
  const units = "Flips == [][bit' # bit]_bit\nDivides == [][1 \\div (bit' - bit) # 0]_bit";
  expect(explore(units, "PROPERTIES Flips Divides").result).toMatchObject({ distinct: 10, complete: true });
});
