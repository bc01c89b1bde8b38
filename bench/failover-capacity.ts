/**
 * CPU time of placement, of the dry run of a failover and of the check of all workers, in a large state:
 * `npm run bench -- capacity --workers 100 --vms 10000`. Half of the VMs have a replica, and the others no disk.
 */

import { parseArgs } from "node:util";

import { planFailover } from "../src/core/state-machine/decisions/failover/failover-plan.ts";
import { surveyFailovers } from "../src/core/state-machine/decisions/failover/failover-survey.ts";
import { placeNew } from "../src/core/state-machine/decisions/placement/placement.ts";
import { FailoverCluster, finish, replicated } from "../test/unit/core/state-machine/decisions/failover-cluster.ts";
import { spec } from "../test/unit/core/state-machine/state-log.ts";
import { median } from "./medians.ts";

const { values } = parseArgs({
  options: { workers: { type: "string", default: "100" }, vms: { type: "string", default: "10000" } },
});
const workers = Number(values.workers);
const vms = Number(values.vms);
const sizesMib = [512, 1_024, 4_096];

function cpuMsOf(rounds: number, work: () => unknown): string {
  const times = Array.from({ length: rounds }, () => {
    const before = process.cpuUsage();
    work();
    const { user, system } = process.cpuUsage(before);
    return (user + system) / 1_000;
  });
  return `${median(times).toFixed(1)} ms`;
}

const cpus = 4_000;
const cluster = new FailoverCluster(Array<number>(workers).fill(2 ** 24), 7, cpus);
const { state } = cluster.log;
for (let at = 0; at < vms; at++) {
  const hasCopy = Math.floor(at / workers) % 2 === 0;
  cluster.run(`vm${at}`, sizesMib[at % sizesMib.length]!, {
    ...(hasCopy && replicated),
    node: `n${1 + (at % workers)}`,
  });
}

// The workers shrink around their VMs. Placement could not foresee that, so at 90 % replicas lack capacity.
for (const share of [0.5, 0.9]) {
  for (const [node, { memoryMib }] of state.usage) cluster.offer(node, Math.ceil(memoryMib / share), cpus);
  // As many workers as `cluster health` asks for.
  const survey = () => finish(surveyFailovers(state, 11)).result;
  const results = [
    `placement ${cpuMsOf(21, () => placeNew(state, spec("new", { memoryMib: 256 })))}`,
    `dry run ${cpuMsOf(3, () => finish(planFailover(state, "n1")))}`,
    `check ${cpuMsOf(3, survey)}`,
    `${survey().length} workers found`,
  ];
  console.log(`${100 * share} % of the memory in use: ${results.join(", ")}`);
}
