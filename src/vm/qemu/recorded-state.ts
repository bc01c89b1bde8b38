/** Reads the state of a guest from the events that QEMU has recorded. This works also while QEMU does not answer. */

import { readFile } from "node:fs/promises";
import { join } from "node:path";

import type { RunDir } from "../driver.ts";

/** `sent`: stopped, and all its memory was sent. `initial`: it has neither stopped nor continued since its launch. */
export async function recordedState(dir: RunDir): Promise<"initial" | "running" | "stopped" | "sent"> {
  const lines = (await readFile(join(dir.path, "events.out"), "utf8").catch(() => "")).split("\n");
  const resumed = lines.findLastIndex((line) => line.includes('"RESUME"'));
  const later = lines.slice(resumed + 1);
  if (later.some((line) => line.includes('"MIGRATION"') && line.includes('"completed"'))) return "sent";
  if (later.some((line) => line.includes('"STOP"'))) return "stopped";
  return resumed < 0 ? "initial" : "running";
}
