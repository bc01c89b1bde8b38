/**
 * Compares the speed of `verify` with that of the last release, which has fewer invariants. The programs run at the
 * same time, so that other work on the machine affects them equally, and the ratios are those of lines per CPU second.
 */

import { execFile } from "node:child_process";
import { join } from "node:path";
import { promisify } from "node:util";
import { formerBuild, level9Commit } from "../test/upgrade/former-build.ts";
import { median } from "./medians.ts";

/** The same simulated run at two levels. The last release cannot read the lines of the newest one. */
export interface ComparedTraces {
  readonly ofFormerLevel: string;
  readonly ofNewestLevel: string;
}

/** `root` is that of a built program. */
async function linesPerCpuSecond(root: string, traces: string): Promise<number> {
  const command = [process.execPath, join(root, "bin/blixard.js"), "verify", traces, "--json", "--jobs", "1"];
  const script = 'TIMEFORMAT="%U %S"; LC_ALL=C; time "$@" 2>/dev/null';
  const { stdout, stderr } = await promisify(execFile)("bash", ["-c", script, "bash", ...command]);
  const [user = NaN, system = NaN] = stderr.trim().split(" ").map(Number);
  return (JSON.parse(stdout) as { readonly lines: number }).lines / (user + system);
}

export async function compareWithFormer(
  root: string,
  { ofFormerLevel, ofNewestLevel }: ComparedTraces,
  rounds: number,
  log: (text: string) => void,
): Promise<void> {
  const { directory, missing } = await formerBuild(level9Commit);
  if (directory === undefined) return log(`no comparison with ${level9Commit}: ${missing}`);
  const ofSameLines: number[] = [];
  const ofNewestLines: number[] = [];
  for (let round = 0; round < rounds; round++) {
    const [former, same, newest] = await Promise.all([
      linesPerCpuSecond(directory, ofFormerLevel),
      linesPerCpuSecond(root, ofFormerLevel),
      linesPerCpuSecond(root, ofNewestLevel),
    ]);
    ofSameLines.push(same / former);
    ofNewestLines.push(newest / former);
  }
  const show = (ratios: readonly number[], what: string): void => {
    const each = ratios.map((ratio) => ratio.toFixed(2)).join(", ");
    log(`× ${median(ratios).toFixed(2)}  (the speed of ${level9Commit}, ${what}; each round: ${each})`);
  };
  show(ofSameLines, "on the same lines");
  show(ofNewestLines, "on the same run at the newest level");
}
