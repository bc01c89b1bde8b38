/** Keeps the stop timeout of a VM in its run directory, for stops that cannot ask the replicated state. */

import type { RunDir } from "./driver.ts";
import { readJson, writeJson } from "./run-directory.ts";

const file = "stop-timeout.json";

export async function noteStopTimeout(dir: RunDir, stopTimeoutMs: number | undefined): Promise<void> {
  if ((await notedStopTimeout(dir)) !== stopTimeoutMs) await writeJson(dir, file, { stopTimeoutMs });
}

export async function notedStopTimeout(dir: RunDir): Promise<number | undefined> {
  const stopTimeoutMs = (await readJson(dir, file))?.["stopTimeoutMs"];
  return typeof stopTimeoutMs === "number" ? stopTimeoutMs : undefined;
}
