/**
 * Thread that compresses the closed files of a trace one after the other, and removes the oldest ones if the traces
 * exceed their budget; see `upkeep.ts`. It exits when nothing is left to do.
 */

import { existsSync, statfsSync } from "node:fs";
import { constants, setPriority } from "node:os";
import { parentPort, workerData } from "node:worker_threads";
import { compressFile, uncompressedFiles } from "./compression.ts";
import { removeOldFiles } from "./removal.ts";
import type { UpkeepReport, UpkeepTask } from "./upkeep.ts";

// On Linux the priority applies to the calling thread. On other systems it would apply to the whole daemon.
if (process.platform === "linux") setPriority(constants.priority.PRIORITY_LOW);

const leastFreeShare = 0.05;
const { directory, open, rules } = workerData as UpkeepTask;

function report(message: UpkeepReport): void {
  // The rule is about windows. A message to a thread has no target origin.
  // oxlint-disable-next-line unicorn/require-post-message-target-origin
  parentPort?.postMessage(message);
}

for (const path of uncompressedFiles(directory, open)) {
  // Compression frees space without losing lines, so it comes before removal unless the disk is almost full.
  if (isAlmostFull()) keepBudget();
  if (!existsSync(path)) continue;
  try {
    compressFile(path);
  } catch (error) {
    report({ kind: "failure", task: "compressed", path, reason: (error as Error).message });
  }
}
keepBudget();

function isAlmostFull(): boolean {
  const { bavail, blocks } = statfsSync(directory);
  return bavail < blocks * leastFreeShare;
}

function keepBudget(): void {
  if (rules === null) return;
  try {
    const removal = removeOldFiles(directory, open, rules);
    if (removal.files.length > 0) report({ kind: "removed", ...removal });
  } catch (error) {
    report({ kind: "failure", task: "removed", path: directory, reason: (error as Error).message });
  }
}
