/** The conditions under which the week is lived. BLIXARD_WEEK chooses them. */

import { type ChildProcess, spawn } from "node:child_process";
import { atThisPace } from "../../system/eventually.ts";
import { SlowDisk } from "../../system/slow-disk.ts";

const kinds = ["usual", "busy", "slow-disks"] as const;
type Kind = (typeof kinds)[number];

function chosenKind(): Kind {
  const chosen = process.env["BLIXARD_WEEK"] || "usual";
  const found = kinds.find((one) => one === chosen);
  if (found === undefined) throw new Error(`BLIXARD_WEEK is ${chosen}; set it to one of ${kinds.join(", ")}`);
  return found;
}

export const weekKind = chosenKind();

/** Time limits are at least this many times as long as on an idle machine. */
export const leastStretch = weekKind === "usual" ? 1 : 4;

/** Converts a time limit on an idle machine to one under the conditions of the week. */
export const stretched = (ms: number): number => Math.ceil(Math.max(ms * leastStretch, atThisPace(ms)));

/** Returns the warnings of `cluster health` that the conditions of the week do not explain. */
export function unexplainedIn(warnings: readonly string[]): readonly string[] {
  return warnings.filter((text) => weekKind === "usual" || !/disk.*slow|slow.*disk/.test(text));
}

export class Conditions {
  /** The environment of every daemon. */
  readonly environment: Readonly<Record<string, string>> = {};
  readonly #loops: ChildProcess[] = [];

  /** `directory` is that of the run. Its guard ends the busy loops if the test is killed. */
  constructor(directory: string) {
    if (weekKind === "slow-disks") {
      const disk = new SlowDisk(directory);
      disk.setDelay(400, { every: 25, longestMs: 2_000 });
      this.environment = disk.environment;
    }
    // Each loop has its own session, because Linux may divide the processors between sessions first.
    const options = { cwd: directory, detached: true, stdio: "ignore" } as const;
    if (weekKind === "busy")
      this.#loops = Array.from({ length: 8 }, () => spawn("sh", ["-c", "while :; do :; done"], options));
  }

  end(): void {
    for (const loop of this.#loops) loop.kill("SIGKILL");
  }
}
