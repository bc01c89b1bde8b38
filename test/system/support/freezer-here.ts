/** The freezer of cgroup v2 on this machine, as tests see it. They change only the cgroups of their own guests. */

import { accessSync, constants, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { cgroupDirectory, cgroupOf, guestCgroupOf } from "../../../src/base/os/cgroups.ts";

/** Returns why the daemons of tests cannot freeze their guests, or null. */
export function missingForFreezer(): string | null {
  try {
    accessSync(join(cgroupDirectory(cgroupOf(process.pid)) ?? "/nowhere", "cgroup.procs"), constants.W_OK);
    return null;
  } catch {
    return "it needs a writable cgroup of version 2";
  }
}

/** Whether the kernel says that the process is frozen. */
export function isFrozen(pid: number): boolean {
  const cgroup = guestCgroupOf(pid);
  try {
    return cgroup !== null && readFileSync(join(cgroup, "cgroup.events"), "utf8").includes("frozen 1");
  } catch {
    return false;
  }
}

export function thawByForce(pid: number): void {
  writeFileSync(join(guestCgroupOf(pid)!, "cgroup.freeze"), "0");
}
