/** Runs as many failovers on Ceph as its argument says. It needs a network namespace of its own. */

import { execFileSync } from "node:child_process";
import { mkdtempSync, realpathSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

import { withOwnGroup } from "../chaos/loopback-cuts.ts";
import { FailingOwners } from "../system/support/ceph-failover.ts";
import { TestCeph } from "../system/support/ceph.ts";
import { Cluster, shortLeases } from "../system/support/cluster.ts";
import { guardProcessesIn, removeWithProcesses } from "../system/support/own-processes.ts";

const faults = ["frozen", "unguarded", "cut off"] as const;
const log = (line: string): void => void process.stdout.write(`${line}\n`);

execFileSync("ip", ["link", "set", "lo", "up"]);
const directory = realpathSync(mkdtempSync(join(tmpdir(), "blixard-ceph-failovers-")));
const lastWill = guardProcessesIn(directory);
const ceph = await TestCeph.start();
log(`the data is in ${directory}`);
try {
  const { flags } = shortLeases();
  const cluster = await new Cluster(directory).form(3, { flags });
  for (const node of cluster.nodes) {
    node.launchOptions = { flags, under: withOwnGroup(node) };
    await node.restart();
  }
  await cluster.leader();
  await cluster.killOnLeaseLoss();
  await cluster.work("--cpus", "4", "--memory", "512");
  await cluster.any.json(["pool", "add", "big", ...ceph.flags]);
  const owners = await FailingOwners.create(cluster, ceph, directory);
  for (let round = 0; round < Number(process.argv[2]); round++) {
    const fault = faults[round % faults.length] ?? "frozen";
    const beganMs = performance.now();
    await owners.failOver(fault);
    log(`failover ${round + 1}, ${fault}: passed in ${Math.round((performance.now() - beganMs) / 1_000)} s`);
  }
  log((await cluster.verifyTraces()).stdout);
} finally {
  await ceph.end();
}
await removeWithProcesses(directory);
lastWill();
