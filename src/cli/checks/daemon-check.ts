/** How a check differs when a daemon has started it: it limits its use of resources, and exits with the daemon. */

import { statfsSync, writeFileSync } from "node:fs";
import { exitStatus } from "../../base/errors.ts";
import { ignore, tryOr } from "../../base/os/expected-errors.ts";
import type { Checkpoint } from "../../checker/verify/checkpoints/checkpoint.ts";
import type { ClusterCopies } from "./cluster-copies.ts";

/** Rounds are rare, because one costs as much as checking some hundred lines. A slow member is retried soon. */
export const daemonTimes = { roundMs: 2_000, silenceMs: 5_000 };
/** Size of all copies above which those of checked lines are removed. */
const copiesBytes = 512 * 2 ** 20;

/** Exits when the daemon does. The daemon holds the other end of stdin, which closes even if the daemon is killed. */
export function attachToDaemon(): void {
  process.stdin.once("close", () => process.exit(exitStatus.ok)).resume();
  // If memory runs out, the kernel ends this process before a VM or the daemon.
  tryOr(() => writeFileSync("/proc/self/oom_score_adj", "1000"), ignore("absent", "denied"));
}

/** Removes old trace copies that the checkpoint covers, if the copies take too much disk space. */
export function shrinkCopies({ copies }: ClusterCopies, checked: Checkpoint): void {
  for (const { node, seq } of checked.nodes) copies.get(node)?.shrink(copiesBytes / copies.size, seq);
}

/** Without new checkpoints the copies only grow. They may take as much of the file system as the node's own traces. */
export function mostCopiesBytes(directory: string): number {
  const { blocks, bsize } = statfsSync(directory);
  return Math.max(2 * copiesBytes, (blocks * bsize) / 10);
}
