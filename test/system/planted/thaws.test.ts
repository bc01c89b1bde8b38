/** Bugs that thaw a frozen guest. `planted-bugs.ts` explains these tests. The leader is the only voter. */

import { eventually } from "../support/eventually.ts";
import { isFrozen } from "../support/freezer-here.ts";
import { isAlive } from "../support/own-processes.ts";
import type { TestNode } from "../support/test-node.ts";
import { command, createVm, registerWorkers } from "./node-steps.ts";
import { usePlantedBugs } from "./planted-bugs.ts";
import { type PlantedCluster, waitMs } from "./planted-cluster.ts";

const plantedBug = usePlantedBugs();

/** The kill budget is long, so that a busy machine confirms the freeze in time. */
const lease = ["--worker-lease", "4s", "--kill-budget", "4s", "--failover-after", "9s"];
const file = "core/worker/vms/freezer.js";
const kill = 'workBeside(worker, stopAtOnce(worker, running, "frozen", failed));';
const thaw = "workBeside(worker, thaw(worker, running, running.freezer, worker.nowMs + 60000));";

/** Starts a VM on n2, which has the bug, and waits until it may be frozen. */
async function startVm(cluster: PlantedCluster, ...flags: readonly string[]): Promise<[TestNode, TestNode, number]> {
  const [n1, n2] = await cluster.form({ lease }, { hasBug: true, isLearner: true, lease });
  await registerWorkers(n1, n2);
  await createVm(n1, "web", "--node", "n2", "--wait", ...flags);
  const permitted = async (): Promise<number | false> => {
    const { onLeaseLoss, pid } = await command(n1, "vm", "status", "web");
    return onLeaseLoss === "freeze" && pid;
  };
  return [n1, n2, await eventually(permitted, waitMs, "the guest may be frozen")];
}

async function isThawed(node: TestNode, pid: number): Promise<void> {
  const runs = (): boolean => node.log.includes("VM thawed") && isAlive(pid) && !isFrozen(pid);
  await eventually(runs, waitMs, "the frozen guest runs again");
}

plantedBug("a worker thaws its guest by the renewal that has just run out", {
  patches: [
    { file, right: "const untilMs = thawDeadline(worker);", wrong: "const untilMs = worker.nowMs + 60000;" },
    // Otherwise the end of the lease would kill the guest at once.
    {
      file,
      right: "if (freezer === undefined || freezer.phase",
      wrong: "if (freezer?.frozenMs) return true; if (freezer === undefined || freezer.phase",
    },
  ],
  law: "AtMostOneOwnerRunning",
  rejectedAt: ["ThawVm"],
  says: /n2 thaws `web` by an outdated renewal, for which it has asked \d+ ms before/,
  async provoke(cluster) {
    const [n1, n2, pid] = await startVm(cluster);
    n1.pause();
    await isThawed(n2, pid);
    await n1.kill9();
  },
});

plantedBug("a worker thaws its guest when it learns that its lease has expired", {
  patches: [{ file, right: kill, wrong: thaw }],
  law: "AtMostOneOwnerRunning",
  rejectedAt: ["ThawVm"],
  says: /n2 thaws `web` after its lease has expired/,
  async provoke(cluster) {
    // Its only disk keeps the VM on n2.
    const [n1, n2, pid] = await startVm(cluster, "--disk", "8", "--failover", "lease");
    n2.pause();
    const hasExpired = async () => (await n1.cli(["events", "--kind", "worker"])).stdout.includes("n2 failed");
    await eventually(hasExpired, waitMs, "the lease of n2 has expired");
    n2.resume();
    await isThawed(n2, pid);
  },
});

plantedBug("a former owner thaws its guest", {
  patches: [{ file, right: kill, wrong: `if (ownVm(worker, running)) running.isFenced = false; else ${thaw}` }],
  law: "AtMostOneOwnerRunning",
  rejectedAt: ["ThawVm"],
  says: /n2 thaws `web`, and is not its owner any more/,
  async provoke(cluster) {
    const [n1, n2, pid] = await startVm(cluster);
    n2.pause();
    const hasMoved = async () => (await command(n1, "vm", "list")).vms[0].ownerId === n1.id;
    await eventually(hasMoved, waitMs, "the VM has failed over");
    n2.resume();
    await isThawed(n2, pid);
  },
});
