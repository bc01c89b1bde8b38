/** How far the scrub of a volume has come. The file outlives links, processes of the VM, and daemons. */

import { readFileSync } from "node:fs";
import { join } from "node:path";

import { parseJson } from "../../../base/json.ts";
import { fallBack, ignore, tryOr } from "../../../base/os/expected-errors.ts";
import type { RunDir } from "../../driver.ts";
import { writeJson } from "../../run-directory.ts";

const file = "scrub.json";

export interface ScrubProgress {
  /** The offset at which a scrub that has begun continues; otherwise 0. */
  readonly nextMib: number;
  /** When the last complete scrub ended, in milliseconds since the epoch; 0: never. */
  readonly completedMs: number;
}

export function readScrubProgress(dir: RunDir): ScrubProgress {
  const count = (value: unknown): number => (Number.isSafeInteger(value) ? Math.max(0, value as number) : 0);
  const text = tryOr(() => readFileSync(join(dir.path, file), "utf8"), fallBack("", "absent"));
  const stored = parseJson<ScrubProgress>(text);
  return { nextMib: count(stored?.nextMib), completedMs: count(stored?.completedMs) };
}

export async function noteScrubProgress(dir: RunDir, change: Partial<ScrubProgress>): Promise<void> {
  await writeJson(dir, file, { ...readScrubProgress(dir), ...change }).catch(ignore("disk-full"));
}
