/** The conditions under which the week is lived. BLIXARD_WEEK chooses them. */

import { type ChildProcess, spawn } from "node:child_process";
import { atThisPace } from "../../system/support/eventually.ts";
import { SlowDisk } from "../../system/support/slow-disk.ts";

const kinds = ["usual", "busy", "slow-disks"] as const;
type Kind = (typeof kinds)[number];

function chosenKind(): Kind {
  const chosen = process.env["BLIXARD_WEEK"] || "usual";
  const found = kinds.find((one) => one === chosen);
  if (found === undefined) throw new Error(`BLIXARD_WEEK is ${chosen}; set it to one of ${kinds.join(", ")}`);
  return found;
}

export const weekKind = chosenKind();

function chosenBusySteps(): { first: number; last: number } {
  const chosen = process.env["BLIXARD_BUSY_STEPS"] || "1-";
  const [, first, last] = /^(\d+)-(\d*)$/.exec(chosen) ?? [];
  if (first === undefined) throw new Error(`BLIXARD_BUSY_STEPS is ${chosen}; set it to a range such as 7-12 or 33-`);
  return { first: Number(first), last: last ? Number(last) : Infinity };
}

/** The numbers of the steps that have busy loops beside them, if the week is busy. */
const busySteps = chosenBusySteps();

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
  readonly #directory: string;
  #loops: ChildProcess[] = [];
  #step = 0;

  /** `directory` is that of the run. Its guard ends the busy loops if the test is killed. */
  constructor(directory: string) {
    this.#directory = directory;
    if (weekKind === "slow-disks") {
      const disk = new SlowDisk(directory);
      disk.setDelay(400, { every: 25, longestMs: 2_000 });
      this.environment = disk.environment;
    }
  }

  /** Whether the busy loops have been started, if the week is busy. */
  get hasApplied(): boolean {
    return weekKind !== "busy" || this.#loops.length > 0;
  }

  /** Starts or ends the busy loops for the next step. */
  beginStep(): void {
    this.#step += 1;
    if (this.#step > busySteps.last) return this.end();
    if (weekKind !== "busy" || this.#step !== busySteps.first) return;
    // Each loop has its own session, because Linux may divide the processors between sessions first.
    const options = { cwd: this.#directory, detached: true, stdio: "ignore" } as const;
    this.#loops = Array.from({ length: 8 }, () => spawn("sh", ["-c", "while :; do :; done"], options));
  }

  end(): void {
    for (const loop of this.#loops) loop.kill("SIGKILL");
  }
}
