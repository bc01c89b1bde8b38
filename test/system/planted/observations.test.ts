/**
 * Bugs below the ports: the worker sends the right request, and a driver or the gate does something else. Only the
 * lines with what was read back show them. `planted-bugs.ts` explains these tests. n1 is the only voter.
 */

import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { connect } from "node:net";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { expect } from "vitest";
import { mostDifferentMs } from "../../../src/core/loops/firewall-lines.ts";
import { countingDisk, countsOn } from "../support/boot-disk.ts";
import { eventually } from "../support/eventually.ts";
import { freeAddress } from "../support/free-port.ts";
import { isFrozen } from "../support/freezer-here.ts";
import { killIfThere, processesIn } from "../support/own-processes.ts";
import type { TestNode } from "../support/test-node.ts";
import { command, createVm, registerWorkers } from "./node-steps.ts";
import { usePlantedBugs } from "./planted-bugs.ts";
import { type NodePlan, type PlantedCluster, waitMs } from "./planted-cluster.ts";

const plantedBug = usePlantedBugs();
const needs = ["qemu-system-x86_64", "qemu-nbd"];

/** The VM `db`, whose guest counts in its disk, and ignores the power button. */
interface CountingVm {
  readonly n1: TestNode;
  readonly n2: TestNode;
  readonly directoryOn: (node: TestNode) => string;
  readonly roundsOn: (node: TestNode) => number;
}

/** Starts the VM on n2, which has the bug. `plan` is for both nodes. */
async function startVm(cluster: PlantedCluster, flags: readonly string[], plan: NodePlan = {}): Promise<CountingVm> {
  const [n1, n2] = await cluster.form(plan, { ...plan, hasBug: true, isLearner: true });
  await registerWorkers(n1, n2);
  const file = join(cluster.directory, "counting.raw");
  writeFileSync(file, countingDisk());
  await command(n1, "image", "import", file, "--name", "counting", "--memory", "32");
  const settings = ["--image", "counting", "--memory", "32", "--disk", "4", "--node", "n2"];
  const { vm } = await command(n1, "vm", "create", "db", ...settings, ...flags, "--wait");
  const directoryOn = (node: TestNode): string => join(node.dataDir, "vms", vm.uuid);
  const roundsOn = (node: TestNode): number => countsOn(readFileSync(join(directoryOn(node), "disk.raw"))).rounds;
  return { n1, n2, directoryOn, roundsOn };
}

async function writesOn({ roundsOn }: CountingVm, node: TestNode): Promise<void> {
  const before = roundsOn(node);
  await eventually(() => roundsOn(node) > before + 5, waitMs, `a guest writes the disk on ${node.name}`);
}

async function isInSync({ n1 }: CountingVm): Promise<void> {
  const state = async () => (await command(n1, "vm", "status", "db")).secondCopy.state === "in-sync";
  await eventually(state, waitMs, "the replica is in sync");
}

plantedBug("after a thaw, a driver resumes a guest that a user has paused", {
  patches: [
    {
      file: "drivers/qemu/qemu-control.js",
      right: "this.#pause.resumeIfFree((command) => patient.attempt(command))",
      wrong: 'patient.attempt("cont")',
    },
  ],
  law: "NoVmChangeWithoutCommit",
  rejectedAt: ["ObserveGuest"],
  says: /n2 learns from QEMU that `db` runs, although it is paused, and no request has resumed it/,
  needs,
  async provoke(cluster) {
    const lease = ["--worker-lease", "15s", "--kill-budget", "15s", "--failover-after", "5m"];
    const vm = await startVm(cluster, ["--failover", "lease"], { lease });
    const { n1, n2 } = vm;
    await command(n1, "vm", "pause", "db", "--wait");
    const permitted = async (): Promise<number | false> => {
      const { onLeaseLoss, pid } = await command(n1, "vm", "status", "db");
      return onLeaseLoss === "freeze" && pid;
    };
    const pid = await eventually(permitted, waitMs, "the guest may be frozen");
    n1.pause();
    await eventually(() => isFrozen(pid), waitMs, "the guest is frozen");
    n1.resume();
    await writesOn(vm, n2);
  },
});

const gracefulDiscard = {
  async provoke(cluster: PlantedCluster) {
    const vm = await startVm(cluster, []);
    await command(vm.n1, "vm", "migrate", "db", "--live", "--to", "n1", "--no-wait");
    await eventually(() => vm.n1.log.includes("continues here after its live migration"), waitMs, "the VM has moved");
    await Promise.all([writesOn(vm, vm.n1), writesOn(vm, vm.n2)]);
  },
  law: "AtMostOneOwnerRunning",
  needs,
};

plantedBug("a worker stops the source of a live migration without force", {
  ...gracefulDiscard,
  patches: [
    {
      file: "core/worker/vms/vm-end.js",
      right: "return stop(worker, running, 0, true);",
      wrong: "return stop(worker, running, 60000, false);",
    },
  ],
  rejectedAt: ["AskDriver"],
  says: /n2 lets `db` run for a shutdown, although it is suspended for a live migration/,
});

plantedBug("a driver ignores the force with which the source of a live migration is stopped", {
  ...gracefulDiscard,
  patches: [
    {
      file: "daemon/worker/local-vms.js",
      right: "handle.stop(request)",
      wrong: "handle.stop({ graceMs: 60000, force: false })",
    },
  ],
  rejectedAt: ["ObserveGuest"],
  says: /n2 learns from QEMU that `db` runs, although it is suspended for a live migration/,
});

plantedBug("QEMU answers a write that only one of the two files has", {
  patches: [{ file: "drivers/qemu/links/link-nodes.js", right: '"vote-threshold": 2,', wrong: '"vote-threshold": 1,' }],
  law: "InSyncHasFlushed",
  rejectedAt: ["ObserveLink"],
  says: /n2 has a QEMU that answers a write of `db` when it is in 1 of these files: own, replica/,
  needs,
  async provoke(cluster) {
    const vm = await startVm(cluster, ["--replicas", "2"]);
    await isInSync(vm);
    // The daemon would exclude the replica.
    vm.n2.pause();
    for (const { pid } of processesIn(vm.directoryOn(vm.n1))) killIfThere(pid, "SIGKILL");
    await eventually(() => vm.roundsOn(vm.n2) > vm.roundsOn(vm.n1) + 5, waitMs, "the guest writes without its replica");
  },
});

plantedBug("a resync leaves out its last round", {
  patches: [
    {
      file: "drivers/qemu/links/qemu-link.js",
      right: "await jobs.lastRound(rest);",
      // The guest writes for a moment. Then the driver goes on as if all was sent.
      wrong: `this.#pause.end("finish-link-work"); await this.#run("cont"); while ((await this.#unsent(file)) === 0); this.#pause.add("link-work"); await this.#run("stop"); await this.#changes.begin(link); return this.#enterQuorum(target, await this.#unsent(file));`,
    },
  ],
  law: "InSyncHasFlushed",
  rejectedAt: ["DriverDone"],
  says: /n2 ends the resync of `db`, and QEMU has not shown that all data is sent/,
  needs,
  async provoke(cluster) {
    await isInSync(await startVm(cluster, ["--replicas", "2"]));
  },
});

plantedBug("a driver lets the guest run during the last round of a resync", {
  patches: [
    {
      file: "drivers/qemu/links/qemu-link.js",
      right: "await jobs.lastRound(rest);",
      wrong: `await jobs.lastRound(rest); await this.#run("cont"); while ((await this.#unsent(file)) === 0); await this.#run("stop"); await this.#changes.begin(link); return this.#enterQuorum(target, 0);`,
    },
  ],
  law: "InSyncHasFlushed",
  rejectedAt: ["ObserveGuest"],
  says: /n2 learns from QEMU that `db` runs, although its driver changes or compares the copies of its disk/,
  needs,
  async provoke(cluster) {
    await isInSync(await startVm(cluster, ["--replicas", "2"]));
  },
});

plantedBug("the gate takes a file that has gone back in time for sound", {
  patches: [
    {
      file: "core/state-machine/model/disks/destruction.js",
      right: 'if (verdict === "damaged" || isMismatch(verdict))',
      wrong: 'if (verdict === "damaged")',
    },
  ],
  law: "NeverDeleteLast",
  rejectedAt: ["DestroyData"],
  says: /n1 deletes a copy of `db`, and the file that stays is older: its stamp has run \d+/,
  needs,
  async provoke(cluster) {
    const vm = await startVm(cluster, ["--replicas", "2"]);
    const { n1, n2, directoryOn, roundsOn } = vm;
    const copyDisk = (from: string, to: string): void => {
      for (const name of readdirSync(from).filter((one) => one.startsWith("disk.raw")))
        cpSync(join(from, name), join(to, name), { preserveTimestamps: true });
    };
    const monday = join(cluster.directory, "monday");
    mkdirSync(monday);
    await command(n1, "vm", "kill", "db", "--wait");
    await isInSync(vm);
    copyDisk(directoryOn(n2), monday);
    await command(n1, "vm", "start", "db", "--wait");
    await isInSync(vm);
    await writesOn(vm, n1);
    await command(n1, "vm", "set", "db", "--replicas", "1");
    await command(n1, "vm", "kill", "db", "--wait");
    copyDisk(monday, directoryOn(n2));
    expect(roundsOn(n2)).toBeLessThan(roundsOn(n1));
    await command(n1, "volume", "forget", "db", "n1", "--yes");
    await eventually(() => !existsSync(join(directoryOn(n1), "disk.raw")), waitMs, "the newest data is deleted");
  },
});

plantedBug("the deletion of a snapshot removes the disk", {
  patches: [
    {
      file: "drivers/disks/snapshots/volume-snapshots.js",
      right: "isRequested }), snapshotPath(dir, name));",
      wrong: "isRequested }), volumePath(dir));",
    },
    // Each of these two checks would stop that call.
    { file: "drivers/disks/permits/destructive-calls.js", right: "path === permit.path || isInside", wrong: "true" },
    {
      file: "drivers/disks/permits/destructive-calls.js",
      right: 'kind !== "absent" && identity !== file.identity',
      wrong: "false",
    },
  ],
  law: "NeverDeleteLast",
  rejectedAt: ["DestroyFile"],
  says: /n1 destroys the disk of `db` with a permit for the step delete-snapshot/,
  async provoke(cluster) {
    const [n1] = await cluster.form({ hasBug: true });
    await registerWorkers(n1);
    const uuid = await createVm(n1, "db", "--disk", "8", "--wait");
    await command(n1, "vm", "stop", "db", "--wait");
    await command(n1, "snapshot", "create", "db", "monday");
    await command(n1, "snapshot", "delete", "db", "monday", "--yes");
    expect(existsSync(join(n1.dataDir, "vms", uuid, "disk.raw"))).toBe(false);
  },
});

function accepts(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect(port, "127.0.0.1", () => resolve(socket.destroy() === socket));
    socket.on("error", () => resolve(false));
  });
}

plantedBug("a worker never gives a running guest its new firewall rules", {
  patches: [
    {
      file: "daemon/worker/networks/firewall-watch.js",
      right: 'if (this.#stateIs !== "current")',
      wrong: 'if (this.#stateIs !== "catching-up")',
    },
  ],
  warns:
    /n2 has found the firewall rules of VM db \(user network\) different from the log for \d+ s: wanted none, in force tcp:80/,
  needs,
  async provoke(cluster) {
    const address = await freeAddress();
    const { n1 } = await startVm(cluster, ["--publish", `${address}:80`]);
    // The command waits in vain for the confirmation.
    await n1.cli(["vm", "set", "db", "--allow", "none", "--timeout", "20s"]);
    expect((await command(n1, "vm", "status", "db")).allow).toEqual(["none"]);
    await delay(mostDifferentMs + 10_000);
    expect(await accepts(Number(address.split(":")[1]))).toBe(true);
  },
});
