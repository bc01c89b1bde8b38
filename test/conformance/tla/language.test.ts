import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { runModel } from "../../../src/checker/verify/model/model-run.ts";
import { printed, specify, valuesOf } from "../../unit/checker/tla/specify.ts";
import { language, mistakes } from "./language.ts";

test.each(language)("$name", ({ units = "", values }) => {
  const expressions = values.map(([expression]) => expression);
  const found = valuesOf(expressions, units);
  expect(expressions.map((expression, index) => [expression, found[index]])).toEqual(values.map((pair) => [...pair]));
});

test.each(mistakes)("%s is an error with its place", (expression, error) => {
  const specification = specify(`\nBad ==\n  ${expression}`);
  expect(printed(() => specification.evaluate("Bad"))).toMatch(
    new RegExp(`^error: M:5:\\d+: ${error.replace(/[.*+?^${}()|[\]\\]/g, "\\$&")}`),
  );
});

/** Properties that cannot be checked, with the part that the error names. */
const refused: readonly (readonly [property: string, part: string])[] = [
  ["\\EE hidden : I(hidden)!Spec", "the temporal formula \\EE hidden : I(hidden)!Spec"],
  ["[]<>(x = 1) -+-> []<>(x = 0)", "the temporal operator -+->"],
];

test.each(refused)("the property %s is refused with its place", async (property, part) => {
  const directory = mkdtempSync(join(tmpdir(), "blixard-refused-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  writeFileSync(
    join(directory, "M.tla"),
    `---- MODULE M ----\nEXTENDS Naturals\nVARIABLE x\nI(y) == INSTANCE N\nInit == x = 0\nNext == x' = 1 - x\n\nAsked ==\n  ${property}\n====\n`,
  );
  writeFileSync(join(directory, "N.tla"), "---- MODULE N ----\nVARIABLE y\nSpec == y = 0 /\\ [][y' = y]_y\n====\n");
  writeFileSync(join(directory, "M.cfg"), "INIT Init NEXT Next PROPERTY Asked");
  // Such a formula may say something about safety, too.
  for (const safetyOnly of [false, true])
    await expect(runModel({ file: join(directory, "M.tla"), workers: 1, safetyOnly })).rejects.toMatchObject({
      code: "SPEC_INVALID",
      message: `${join(directory, "M.tla")}:9:3: ${part} cannot be checked`,
    });
});
