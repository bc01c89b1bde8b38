/** Measures the cost of a step, in the unit of `parts.js`. */

import { cpus } from "node:os";
import { processorSeconds } from "./control-group.js";
import { sum } from "./parts.js";

/** The processor time of `yardstickMs` on a 2 GHz Xeon with Node.js 26. Another major version needs another figure. */
const referenceMs = 118;

/** Times a fixed computation. Unlike `npm test`, it takes a second, and does not grow with the project. */
function yardstickMs() {
  const before = process.cpuUsage();
  const rows = Array.from({ length: 50_000 }, (_, index) => ({ key: `/key/${(index * 7_919) % 50_021}`, index }));
  JSON.parse(JSON.stringify(rows)).sort((one, other) => (one.key < other.key ? -1 : 1));
  const { user, system } = process.cpuUsage(before);
  return (user + system) / 1_000;
}

/** Returns how many times faster this processor is than the reference. */
export function measureSpeed() {
  const times = Array.from({ length: 9 }, yardstickMs).sort((one, other) => one - other);
  return referenceMs / times[4];
}

const machineSeconds = () => sum(cpus().map(({ times }) => times.user + times.nice + times.sys + times.irq)) / 1_000;

/**
 * Starts to measure. The returned function gives the processor time of the group at the speed of the reference, and
 * the time for which two cores would have been idle. What other programs use meanwhile is in neither.
 */
export function startMeter(group, speed) {
  const read = () => ({ elapsed: performance.now() / 1_000, own: processorSeconds(group), all: machineSeconds() });
  const before = read();
  return () => {
    const after = read();
    const idle = 2 * (after.elapsed - before.elapsed) - (after.all - before.all);
    return { busy: (after.own - before.own) * speed, idle: Math.max(0, idle) };
  };
}

/**
 * Divides the cost of one run of Vitest among its files: the busy time by their processor times, and the idle time by
 * their durations. So the files also pay for the start, and for the check of their traces.
 */
export function costsOfFiles({ busy, idle }, files) {
  const share = (file, time) => file[time] / Math.max(1, sum(files.map((other) => other[time])));
  return files.map((file) => [file.file, busy * share(file, "processorMs") + idle * share(file, "elapsedMs")]);
}
