/**
 * `npm run simulate:shards -- BATCHES [FIRST_SEED]`: simulates clusters with shards under all faults until so many
 * batches over several shards have an outcome. It writes no traces; `blixard simulate --shards` checks them.
 */

import { shardsText } from "../../../src/cli/checks/simulated-report.ts";
import { addedShardStats, batchesIn, noShardStats } from "../../../src/sim/shards/shard-world.ts";
import type * as Simulator from "../../../src/sim/simulate-shards.ts";
import { bundled } from "./planted-sources.ts";

const [wanted = 100_000, firstSeed = 1] = process.argv.slice(2).map(Number);
if (!Number.isSafeInteger(wanted) || !Number.isSafeInteger(firstSeed) || wanted < 1)
  throw new Error("usage: npm run simulate:shards -- BATCHES [FIRST_SEED]");

const { simulateShards } = await bundled<typeof Simulator>("src/sim/simulate-shards.ts");
const nodes = 4;
const clients = 100;
const seconds = 30;
const pace = 2;
let total = noShardStats();
let faults = 0;
let seed = firstSeed;
for (; batchesIn(total) < wanted && process.exitCode === undefined; seed += 1) {
  const run = simulateShards({ seed, nodes, seconds, clients, pace, faults: "swarm", hasTraces: false });
  total = addedShardStats(total, run.shards);
  faults = faults + run.stats.faults;
  console.log(`${run.problems.length === 0 ? "ok  " : "FAIL"} seed ${seed}  ${batchesIn(total)} batches so far`);
  if (run.problems.length === 0) continue;
  console.log(run.problems.join("\n"));
  console.log(
    `Repeat it: blixard simulate --shards --seed ${seed} --nodes ${nodes} --clients ${clients} --seconds ${seconds} --pace ${pace}`,
  );
  process.exitCode = 1;
}
const { user, system } = process.cpuUsage();
console.log(shardsText(total));
console.log(`${seed - firstSeed} runs, ${faults} faults, ${Math.round((user + system) / 1e6)} s of processor time`);
