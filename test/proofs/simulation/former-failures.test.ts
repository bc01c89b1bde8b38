/** Repeats the seeds of all failures that simulations have ever found. */

import { readFileSync } from "node:fs";
import { test } from "vitest";
import type { SimulationOptions } from "../../../src/sim/simulation.ts";
import { expectValidRun } from "./valid-run.ts";

interface FailedOnce {
  readonly seed: number;
  readonly nodes: number;
  readonly seconds: number;
  readonly thinkMs?: number;
  readonly pace?: number;
  readonly upgrade?: boolean;
  readonly faults?: SimulationOptions["faults"];
  readonly showed: string;
}

const failedOnce = JSON.parse(
  readFileSync(new URL("seeds-that-failed.json", import.meta.url), "utf8"),
) as readonly FailedOnce[];

test.for(failedOnce)(
  "seed $seed with $nodes nodes: $showed",
  { timeout: 300_000 },
  async ({ showed: _showed, ...options }) => {
    await expectValidRun({ upgrade: false, faults: "swarm", ...options });
  },
);
