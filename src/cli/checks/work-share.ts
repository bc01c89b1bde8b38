/** The part of a processor that continuous verification may take while it has lines to check. */

import { dirname, join } from "node:path";
import { readOptionalText } from "../../base/os/open-file.ts";

/** The CPU share that the check gets even on a busy machine. */
const leastShare = 0.25;
/** The check leaves this share of a CPU idle. Otherwise it could not notice that other processes need more. */
const spareShare = 0.1;
/** The kernel counts idle time in steps of 10 ms, so a shorter time would be inexact. */
const windowMs = 500;

/** Cumulative times. Only the differences between two measurements are meaningful. */
export interface ProcessorTimes {
  readonly nowMs: number;
  /** The processor time of this process. */
  readonly ownMs: number;
  /** The idle time of all processors together. Undefined if it is unknown, or if a CPU quota applies. */
  readonly idleMs: number | undefined;
}

/** Returns the next share: the check's own CPU use plus the idle time between two measurements, less `spareShare`. */
function shareAfter(before: ProcessorTimes, after: ProcessorTimes): number {
  if (before.idleMs === undefined || after.idleMs === undefined) return leastShare;
  const available = (after.ownMs - before.ownMs + after.idleMs - before.idleMs) / (after.nowMs - before.nowMs);
  return Math.min(1, Math.max(leastShare, available - spareShare));
}

/** Returns a function that says the present share. */
export function workShare(measure: () => ProcessorTimes = processorTimes): () => number {
  let last = measure();
  let share = leastShare;
  return () => {
    const now = measure();
    if (now.nowMs - last.nowMs < windowMs) return share;
    share = shareAfter(last, now);
    last = now;
    return share;
  };
}

/** `root` is the root of the file system, which has `proc` and `sys`. */
export function processorTimes(root = "/"): ProcessorTimes {
  const { user, system } = process.cpuUsage();
  return {
    nowMs: performance.now(),
    ownMs: (user + system) / 1000,
    idleMs: hasQuota(root) ? undefined : idleMsIn(readOptionalText(join(root, "proc/stat"))),
  };
}

/** A processor that waits for a disk is idle, too. The unit is a hundredth of a second. */
function idleMsIn(stat: string): number | undefined {
  const [, idle, waiting] = /^cpu +\d+ \d+ \d+ (\d+) (\d+)/.exec(stat) ?? [];
  return idle === undefined ? undefined : (Number(idle) + Number(waiting)) * 10;
}

/** Whether a cgroup has a CPU quota, as in a container. Using idle CPUs would then exhaust the daemon's quota. */
function hasQuota(root: string): boolean {
  const [, own = "/"] = /^0::(\/.*)$/m.exec(readOptionalText(join(root, "proc/self/cgroup"))) ?? [];
  for (let group = own; ; group = dirname(group)) {
    if (/^\d/.test(readOptionalText(join(root, "sys/fs/cgroup", group, "cpu.max")))) return true;
    if (group === "/") return false;
  }
}
