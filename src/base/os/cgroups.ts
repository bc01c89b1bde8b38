/** Finds the cgroup of a process in the hierarchy of cgroup v2, and removes those that were made for guests. */

import { readFileSync, rmdirSync } from "node:fs";
import { basename, join, relative } from "node:path";

import { fallBack, ignore, tryOr } from "./expected-errors.ts";

export const guestCgroupPrefix = "blixard-guest-";

/** Returns the path of a process in the unified hierarchy; empty if there is none, or the process has ended. */
export function cgroupOf(pid: number): string {
  const cgroups = tryOr(() => readFileSync(`/proc/${pid}/cgroup`, "utf8"), fallBack("", "process-ended"));
  return /^0::(.*)$/m.exec(cgroups)?.[1] ?? "";
}

/** Returns the directory of a cgroup by the text of /proc/self/mountinfo, or null if it is not mounted. */
export function cgroupDirectory(cgroup: string, mounts = readFileSync("/proc/self/mountinfo", "utf8")): string | null {
  if (cgroup === "") return null;
  for (const line of mounts.split("\n")) {
    const [, , , root = "", mountPoint = ""] = line.split(" ");
    if (!line.includes(" - cgroup2 ")) continue;
    const below = relative(root, cgroup);
    if (!below.startsWith("..")) return join(mountPoint, below);
  }
  return null;
}

/** Returns the directory of the cgroup that a guest has for itself; null if it has none, or has ended. */
export function guestCgroupOf(pid: number): string | null {
  const cgroup = cgroupOf(pid);
  return basename(cgroup).startsWith(guestCgroupPrefix) ? cgroupDirectory(cgroup) : null;
}

/** Does nothing while the cgroup has a process. The guard tries again when it has killed them all. */
export function removeGuestCgroup(path: string): void {
  if (basename(path).startsWith(guestCgroupPrefix)) tryOr(() => rmdirSync(path), ignore("absent", "denied", "EBUSY"));
}
