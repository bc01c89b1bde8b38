/** The steps of the demo in which a VM survives the loss of its machine, with the second copy of its disk. */

import { spawnSync } from "node:child_process";
import { randomUUID } from "node:crypto";
import { fallBack } from "../../system/expected-errors.ts";
import { assertResult, type DemoCluster, type DemoNode, eventually } from "./cluster.ts";
import type { DemoReport } from "./report.ts";

export interface VmStatus {
  readonly observed: string;
  readonly pid: number;
  readonly ownerName: string;
  readonly secondCopy?: { readonly worker: string; readonly state: string };
}

/** Returns whether this machine can receive the second copy of a disk. */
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
  const status = (): Promise<VmStatus | null> =>
    cluster.ask<VmStatus>(other, "vm", "status", "web", "--consistent").catch(fallBack(null, "UserError"));
  const inGuest = async (script: string): Promise<string> =>
    (await cluster.ask<{ stdout: string }>(other, "vm", "exec", "web", "--timeout", "60s", "--", "sh", "-c", script))
      .stdout;
  const text = randomUUID();
  await report.step("the guest writes to its disk, and flushes it", async () => {
    await inGuest(`echo ${text} | dd of=/dev/vda conv=fsync`);
    const { worker } = await eventually("the second copy to be in sync", async () => {
      const copy = (await status())?.secondCopy;
      return copy?.state === "in-sync" ? copy : null;
    });
    return `${text} is on ${owner.name} and on ${worker}`;
  });
  await report.step(`${returns ? "switch off" : "destroy"} the machine of the VM, ${owner.name}`, async () => {
    await (returns ? cluster.powerOff(owner) : cluster.loseMachine(owner));
    return `its daemon, QEMU and watchdog are killed${returns ? "" : ", and its directory is deleted"}`;
  });
  let pid = 0;
  await report.step("the VM runs elsewhere, with its data", async () => {
    const vm = await eventually("the VM to run on another worker", async () => {
      const now = await status();
      if (now?.observed === "running" && now.ownerName !== owner.name) return now;
      return new Promise<null>((resolve) => setTimeout(resolve, 300, null));
    });
    const found = await inGuest(`head -c ${text.length} /dev/vda`);
    assertResult(found === text, `the guest finds ${JSON.stringify(found)} instead of ${text}`);
    pid = vm.pid;
    return `running on ${vm.ownerName}, pid ${pid}; the guest reads ${found}`;
  });
  if (returns)
    await report.step(`start ${owner.name} again`, async () => {
      await cluster.start(owner);
      return cluster.equalState(owner, other);
    });
  return pid;
}
