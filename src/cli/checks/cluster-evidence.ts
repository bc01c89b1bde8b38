/**
 * Saves the evidence of a violation: the report, the checkpoint before it and the copies of the traces. After an
 * acknowledgement the check writes new checkpoints, and then both the nodes and the check remove older files.
 */

import { copyFileSync, existsSync, linkSync, mkdirSync, readdirSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { notify } from "../terminal/output.ts";
import { checkpointFiles } from "../../trace/checkpoint-files.ts";
import { isTraceName } from "../../trace/reading/trace-files.ts";
import { verdictText } from "../../checker/verify/report/report.ts";
import type { RejectedVerdict } from "../../checker/verify/verdict.ts";

export interface EvidenceDirectories {
  readonly checkpoints: string;
  readonly copies: string;
}

/**
 * Returns the evidence directory, or `""` if it cannot be written. Existing evidence for the same line is not
 * overwritten. `without` names the members whose last lines are missing.
 */
export function keepEvidence(
  verdict: RejectedVerdict,
  without: readonly string[],
  directories: EvidenceDirectories,
): string {
  const { event, nodes } = verdict;
  if (event === undefined) return "";
  const name = nodes.find(({ node }) => node === event.node)?.name ?? event.node;
  const title = `${name}-${event.node.slice(0, 8)}-line-${event.seq}`.replaceAll(/[^\w.-]/g, "_");
  const directory = join(directories.checkpoints, "violations", title);
  if (existsSync(directory)) return directory;
  const unfinished = `${directory}.unfinished`;
  try {
    rmSync(unfinished, { recursive: true, force: true });
    keepFiles(directories.copies, join(unfinished, "traces"));
    for (const file of checkpointFiles(directories.checkpoints).slice(-1))
      copyFileSync(join(directories.checkpoints, file), join(unfinished, file));
    const again = ["blixard verify --checkpoint . traces", ...without.map((member) => `--lost ${member}`)].join(" ");
    writeFileSync(join(unfinished, "report.txt"), `${verdictText(verdict)}\n\nTo check it again here: ${again}\n`);
    renameSync(unfinished, directory);
    return directory;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === undefined) throw error;
    notify(`the evidence cannot be kept in ${directory}: ${(error as Error).message}`);
    return "";
  }
}

/** Copies a directory. Closed trace files are hard-linked to save space; only a node's last file still grows. */
function keepFiles(from: string, to: string): void {
  mkdirSync(to, { recursive: true, mode: 0o700 });
  const entries = readdirSync(from, { withFileTypes: true }).filter(({ name }) => !name.startsWith("."));
  const traces = entries.map(({ name }) => name).filter(isTraceName);
  // Sort numerically, because the numbers in the names get more digits after 9,999 files.
  const closed = new Set(traces.sort((one, other) => one.localeCompare(other, "en", { numeric: true })).slice(0, -1));
  for (const entry of entries) {
    const keep = entry.isDirectory() ? keepFiles : closed.has(entry.name) ? linkSync : copyFileSync;
    keep(join(from, entry.name), join(to, entry.name));
  }
}
