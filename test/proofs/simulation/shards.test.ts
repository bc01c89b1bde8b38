/** Simulated clusters with shards under random faults: nobody sees half of a batch (row G3). */

import { expect, test } from "vitest";
import { checkedShardRun, failureOf, findingsText } from "../../../src/cli/checks/simulated-run.ts";
import { shardFaultKinds } from "../../../src/sim/shards/shard-faults.ts";
import { addedShardStats, batchesIn } from "../../../src/sim/shards/shard-world.ts";
import type * as Simulator from "../../../src/sim/simulate-shards.ts";
import { simulateShards } from "../../../src/sim/simulate-shards.ts";
import { bundled } from "./planted-sources.ts";
import { specDirectory } from "./specification.ts";

const slowMs = 600_000;

test(
  "some thousand batches are all or nothing, while shards split, move, fail and are recovered",
  async () => {
    const simulator = await bundled<typeof Simulator>("src/sim/simulate-shards.ts");
    // Each new leader of `meta` waits anew for the votes, so under all faults a batch is rarely aborted.
    const losses = simulator.simulateShards({
      seed: 5,
      nodes: 4,
      seconds: 3,
      clients: 8,
      thinkMs: 5,
      pace: 0.1,
      hasTraces: false,
      faults: ["lose-disk", "late"],
    });
    expect(losses.problems).toEqual([]);
    let total = losses.shards;
    let crashes = 0;
    for (let seed = 1; batchesIn(total) < 2_000 || Object.values(total).includes(0); seed += 1) {
      expect(seed, `every kind of event happens: ${JSON.stringify(total)}`).toBeLessThan(20);
      const run = simulator.simulateShards({ seed, nodes: 4, seconds: 15, faults: shardFaultKinds, hasTraces: false });
      expect(run.problems, `seed ${seed}`).toEqual([]);
      total = addedShardStats(total, run.shards);
      crashes = crashes + run.stats.crashes;
    }
    expect(total.committed).toBeGreaterThan(1_000);
    expect(Math.min(total.splits, total.metaLeaders, crashes)).toBeGreaterThan(10);
  },
  slowMs,
);

test(
  "the specification allows the traces, and the same seed gives the same run",
  async () => {
    const options = { seed: 6, nodes: 4, seconds: 5, clients: 4, pace: 0.5, faults: shardFaultKinds };
    const run = await checkedShardRun(options, { specDirectory, storage: "memory" });
    expect(failureOf(run) === undefined ? "" : findingsText(run)).toBe("");
    expect(run.verdict?.kind).toBe("accepted");
    expect(Math.min(run.result.shards!.committed, run.result.shards!.recoveries)).toBeGreaterThan(0);
    expect(simulateShards({ ...options, hasTraces: false }).shards).toEqual(run.result.shards);
  },
  slowMs,
);
