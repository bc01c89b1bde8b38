/** Generated code and the interpreter agree about the steps of the sample traces, and about lies in them. */

import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { expect, test } from "vitest";
import { parseConfiguration } from "../../../src/checker/tla/parse/configuration.ts";
import { type State, TlaError } from "../../../src/checker/tla/specification.ts";
import { fromJson, setOf, type Value } from "../../../src/checker/tla/values/values.ts";
import { ownSpecDirectory, readModules } from "../../../src/checker/verify/load-specification.ts";
import { load } from "../../unit/checker/tla/specify.ts";
import { changesOf, type Line } from "../../unit/checker/verify/line-change.ts";
import { linesOf } from "../../unit/checker/verify/many-vms.ts";

const samples = fileURLToPath(new URL("../../samples/accepted", import.meta.url));
const runs = readdirSync(samples).map((name) => ({ name, lines: linesOf(join(samples, name)) as unknown as Line[] }));
const servers = setOf(runs.flatMap(({ lines }) => lines.map(({ node }) => node)));
const { constants, invariants } = parseConfiguration(
  readFileSync(join(ownSpecDirectory(), "BlixardTrace.cfg"), "utf8"),
);
const specification = load("BlixardTrace", Object.fromEntries(readModules(ownSpecDirectory(), "BlixardTrace")), {
  constants: new Map([...constants, ["Server", servers]]),
});
const generated = specification.generated();
const step = generated.step("Step", 1);
const formulas = invariants.map((name) => ({ name, confirms: generated.invariant(name) }));

function interpreted(state: State, line: Value): readonly State[] {
  try {
    return specification.successors(state, "Step", [line]);
  } catch (error) {
    if (error instanceof TlaError) return [];
    throw error;
  }
}

test.each(runs)("$name", ({ lines }) => {
  let state = specification.initialStates("Init")[0]!;
  const changed = new Set<string>();
  let refused = 0;
  for (const line of lines) {
    // One line of each form in each run.
    const form = `${line.event} ${JSON.stringify(line).length >> 6}`;
    for (const lie of changed.has(form) ? [] : changesOf(line, [{ lines }])) {
      const value = fromJson(lie.line);
      const found = step(state, [value]);
      if (found === undefined) refused += 1;
      else if (interpreted(state, value).filter((wanted) => wanted.equals(found)).length !== 1)
        expect.fail(`only generated code allows ${lie.field} ${lie.value} at clock ${line.clock}`);
    }
    changed.add(form);
    const [wanted, ...others] = interpreted(state, fromJson(line));
    const found = step(state, [fromJson(line)]);
    // An honest line that is left to the interpreter costs time.
    if (others.length === 0 && found?.equals(wanted!) !== true) expect.fail(`${line.event} at clock ${line.clock}`);
    state = wanted!;
    for (const { name, confirms } of formulas) if (!confirms(state)) expect.fail(`${name} at clock ${line.clock}`);
  }
  expect(refused).toBeGreaterThan(100);
});
