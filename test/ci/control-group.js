/** Counts processor time with control groups of version 2. They also count guests that outlive their daemon. */

import { mkdirSync, readdirSync, readFileSync, rmdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";

/** Moves this process into a new group below its own, and returns the directory. Without the right, returns undefined. */
export function enterNewGroup() {
  const [, mount] = /^\S+ (\S+) cgroup2 /m.exec(readFileSync("/proc/self/mounts", "utf8")) ?? [];
  const [, own] = /^0::(.*)$/m.exec(readFileSync("/proc/self/cgroup", "utf8")) ?? [];
  if (mount === undefined || own === undefined) return undefined;
  const name = `blixard-ci-${process.pid}`;
  if (own.endsWith(`/${name}`)) return join(mount, own);
  const group = join(mount, own, name);
  try {
    mkdirSync(group);
    writeFileSync(join(group, "cgroup.procs"), String(process.pid));
    return group;
  } catch {
    return undefined;
  }
}

/** Returns the processor time of all processes that have been in the group or below it. */
export function processorSeconds(group) {
  return Number(/^usage_usec (\d+)$/m.exec(readFileSync(join(group, "cpu.stat"), "utf8"))[1]) / 1e6;
}

/** Leaves the group, and removes it with those below it. A group in which a process still runs stays. */
export function removeGroup(group) {
  try {
    writeFileSync(join(group, "../cgroup.procs"), String(process.pid));
    removeTree(group);
  } catch (error) {
    console.error(`warning: the control group ${group} stays: ${error.message}`);
  }
}

function removeTree(group) {
  for (const entry of readdirSync(group, { withFileTypes: true }))
    if (entry.isDirectory()) removeTree(join(group, entry.name));
  rmdirSync(group);
}
