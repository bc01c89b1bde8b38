/** The steps of the demo in which a VM survives the loss of its machine. `cluster validate` takes the same ones. */

import { spawnSync } from "node:child_process";
import { DaemonSession, unattendedRequestMs } from "../../client/session/daemon-session.ts";
import { type Blocks, requireBlocks, writeBlocks } from "../../client/validation/numbered-blocks.ts";
import { ObservedGuest } from "../../client/validation/observed-guest.ts";
import type { DemoCluster, DemoNode } from "./cluster.ts";
import type { DemoReport } from "./report.ts";

export interface VmStatus {
  readonly observed: string;
  readonly pid: number;
  readonly ownerName: string;
  readonly secondCopy?: { readonly worker: string; readonly state: string };
}

/** Returns whether this machine can receive the replica of a disk. */
export function hasCopyServer(): boolean {
  return spawnSync("qemu-nbd", ["--version"], { stdio: "ignore" }).status === 0;
}

/** Returns the pid of the VM on its new worker. `returns`: the machine keeps its disk, and starts again. */
export async function loseMachine(
  cluster: DemoCluster,
  report: DemoReport,
  owner: DemoNode,
  returns: boolean,
): Promise<number> {
  const other = cluster.nodes.find((node) => node !== owner) ?? owner;
  const daemon = new DaemonSession({
    address: other.address,
    timeoutMs: null,
    requestMs: unattendedRequestMs,
    notify() {},
  });
  const guest = new ObservedGuest(daemon, await cluster.ask(other, "vm", "status", "web", "--consistent"));
  let blocks: Blocks = { mark: "", count: 0 };
  let pid = 0;
  try {
    await report.step("the guest writes to its disk, and flushes it", async () => {
      blocks = await writeBlocks(guest, 4);
      return `${blocks.mark} is on ${owner.name} and on ${await guest.awaitReplica()}`;
    });
    await report.step(`${returns ? "switch off" : "destroy"} the machine of the VM, ${owner.name}`, async () => {
      await (returns ? cluster.powerOff(owner) : cluster.loseMachine(owner));
      return `its daemon, QEMU and watchdog are killed${returns ? "" : ", and its directory is deleted"}`;
    });
    await report.step("the VM runs elsewhere, with its data", async () => {
      const vm = await guest.awaitFailover(owner.name);
      await requireBlocks(guest, blocks, "the replica has lost data", "Report this bug.");
      pid = vm.pid;
      return `running on ${vm.ownerName}, pid ${pid}; the guest reads ${blocks.mark}`;
    });
  } finally {
    daemon.close();
  }
  if (returns)
    await report.step(`start ${owner.name} again`, async () => {
      await cluster.start(owner);
      return cluster.equalState(owner, other);
    });
  return pid;
}
