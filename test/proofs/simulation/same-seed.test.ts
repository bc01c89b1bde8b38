/** The same seed gives the same trace. `seeds.test.ts` also compares the two storages, with new seeds. */

import { execFileSync } from "node:child_process";
import { fileURLToPath } from "node:url";
import { expect, test } from "vitest";
import { storageModes } from "../../../src/sim/scenario.ts";
import { simulate } from "../../../src/sim/simulate.ts";
import type { SimulationOptions } from "../../../src/sim/simulation.ts";
import { simulateWithSql } from "../../../src/sim/sql-disks.ts";

const options: SimulationOptions = { seed: 77, nodes: 5, seconds: 10, faults: "swarm" };

test("line by line; another seed gives another", { timeout: 300_000 }, () => {
  const first = simulate(options);
  const second = simulate(options);
  const other = simulate({ ...options, seed: 78 });
  expect(second.traceHash).toBe(first.traceHash);
  expect(second.lines).toEqual(first.lines);
  expect(other.traceHash).not.toBe(first.traceHash);
});

test("in another process, in both modes", { timeout: 900_000 }, async () => {
  const script = fileURLToPath(new URL("trace-hash.ts", import.meta.url));
  for (const storage of storageModes) {
    const hash = execFileSync(process.execPath, [script, storage, JSON.stringify(options)], {
      encoding: "utf8",
    }).trim();
    const run = storage === "memory" ? simulate(options) : await simulateWithSql(options);
    expect(hash, storage).toBe(run.traceHash);
  }
});
