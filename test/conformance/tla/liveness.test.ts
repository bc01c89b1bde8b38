import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { parseConfiguration } from "../../../src/checker/tla/parse/configuration.ts";
import { showViolation, type ShownViolation } from "../../../src/checker/tla/search/counterexample.ts";
import { checkModel } from "../../../src/checker/tla/search/model.ts";
import { loadSpecification } from "../../../src/checker/tla/specification.ts";
import { loadGrammar } from "../../../src/checker/verify/grammar.ts";

const parse = await loadGrammar();
const text = readFileSync(join(import.meta.dirname, "Switch.tla"), "utf8");

/** Checks a property of Switch.tla. Returns the counterexample, if there is one. */
function check(specification: string, property: string): ShownViolation | undefined {
  const configuration = parseConfiguration(`SPECIFICATION ${specification} PROPERTY ${property}`);
  const loaded = loadSpecification({ root: "Switch", modules: new Map([["Switch", text]]), parse });
  const search = checkModel(loaded, configuration, { liveness: true });
  let step = search.next();
  while (!step.done) step = search.next();
  const { violation } = step.value;
  return violation && showViolation(loaded, configuration, violation);
}

const specifications = ["Unfair", "Moving", "Counting", "Switching"];

// Each specification allows fewer behaviours than the one before. TLC gives the same verdicts.
test.each([
  ["LeadsOn", "Unfair"],
  ["SwitchIsFair", "Moving"],
  ["Ends", "Counting"],
  ["Returns", "Counting"],
  ["EndsOnceAndReturns", "Counting"],
  ["Restarts", "Counting"],
  ["AllCounts", "Counting"],
  ["Shines", "Switching"],
  ["Blinks", "Switching"],
  ["BothHappen", "Switching"],
  ["StaysLarge", "none"],
  ["Settles", "none"],
  ["OnlyUp", "none"],
])("the property %s is true from the specification %s on", (property, first) => {
  const verdicts = specifications.map((specification) => check(specification, property) === undefined);
  const position = specifications.indexOf(first);
  expect(verdicts).toEqual(specifications.map((_, index) => position >= 0 && index >= position));
});

test("a counterexample is a trace that ends in a cycle", () => {
  const found = check("Counting", "Shines")!;
  expect(found).toMatchObject({ kind: "liveness", name: "Shines", backTo: 1 });
  expect(found.trace.map(({ action }) => action)).toEqual(["Init", "Up", "Up", "Up"]);
});

test("without fairness the last state of a counterexample may repeat forever", () => {
  const found = check("Unfair", "Ends")!;
  expect(found.backTo).toBe(found.trace.length);
});
