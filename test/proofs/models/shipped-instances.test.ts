/**
 * Explores the instances in spec/ completely. They must have no violation, and the number of states that spec/README.md
 * states (row T6).
 */

import { readFileSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { expect, test } from "vitest";
import { openModel, readModel } from "../../../src/checker/verify/model-source.ts";
import { runModel } from "../../../src/checker/verify/model/model-run.ts";

const specDirectory = fileURLToPath(new URL("../../../spec", import.meta.url));

/** Rows of the table: the instance, its bounds and its number of distinct states. */
const told = [
  ...readFileSync(join(specDirectory, "README.md"), "utf8").matchAll(/^\| `(MC\w+)` \| .* \| ([\d,]+) \|$/gm),
].map(([, name = "", states = ""]) => ({ name, states: Number(states.replaceAll(",", "")) }));

test("every instance is in the table", () => {
  const shipped = readdirSync(specDirectory).filter((file) => /^MC\w+\.cfg$/.test(file));
  expect(told.map(({ name }) => `${name}.cfg`).sort()).toEqual(shipped.sort());
});

/** The verifier takes these constants from the traces. */
const constantsFromTraces: Record<string, string> = { BlixardTrace: "CONSTANT Server = {}" };
const roots = readdirSync(specDirectory).flatMap((file) => /^(\w+)\.cfg$/.exec(file)?.[1] ?? []);

test.each(roots)("%s has no clash of names that the parser of TLC refuses", async (root) => {
  const source = readModel(join(specDirectory, root));
  const configuration = source.configuration + (constantsFromTraces[root] ?? "");
  expect((await openModel({ ...source, configuration })).specification.warnings).toEqual([]);
});

test.each(told)(
  "$name has $states states without a violation",
  async ({ name, states }) => {
    const file = join(specDirectory, `${name}.tla`);
    const result = await runModel({ file, configurationFile: join(specDirectory, `${name}.cfg`), workers: 1 });
    expect(result.violation).toBeUndefined();
    expect(result).toMatchObject({ complete: true, distinct: states });
  },
  900_000,
);
