import { afterAll, expect, test } from "vitest";
import { checkedRun, failureOf, findingsText } from "../../../src/cli/checks/simulated-run.ts";
import { plantedBug } from "../../../src/sim/planted/planted-bugs.ts";
import { simulate } from "../../../src/sim/simulate.ts";
import { specDirectory } from "./specification.ts";

const struck = new Set<string>();

/** One in five random runs is upgraded as well: see `seeds.test.ts`. */
test.for([
  { seed: 2, storage: "memory" },
  { seed: 13, storage: "memory" },
  { seed: 3, storage: "sqlite" },
] as const)(
  "a cluster is upgraded node by node and raised to the next level under faults, seed $seed, $storage",
  { timeout: 300_000 },
  async ({ seed, storage }) => {
    const run = await checkedRun(
      { seed, nodes: 5, seconds: 20, faults: "swarm", thinkMs: 250, upgrade: true },
      { specDirectory, storage },
    );
    const failure = failureOf(run);
    expect(failure === undefined ? "" : `${failure}${findingsText(run)}`).toBe("");
    for (const kind of Object.keys(run.result.stats.byKind)) if (kind.startsWith("raise ")) struck.add(kind);
  },
);

test("a planted bug that needs an upgrade is run with one", () => {
  const planted = plantedBug("removed-nodes-counted-before-a-raise");
  expect(simulate({ seed: 1, nodes: 1, seconds: 1, faults: [], clients: 0, planted }).upgraded).toBe(true);
});

afterAll(() => {
  // A crash or a cut must have followed each step of a raise.
  expect([...struck].sort()).toEqual([
    "raise applied",
    "raise begun",
    "raise confirmed",
    "raise fenced",
    "raise proposed",
  ]);
});
