/** Reads the state of a guest from the events that QEMU has recorded. This works also while QEMU does not answer. */

import type { RunDir } from "../driver.ts";
import { readTail } from "../log-tail.ts";

/** `sent`: stopped, and all its memory was sent. `initial`: it has neither stopped nor continued since its launch. */
export async function recordedState(dir: RunDir): Promise<"initial" | "running" | "stopped" | "sent"> {
  const lines = (await eventsOf(dir)).split("\n");
  const resumed = lines.findLastIndex((line) => line.includes('"RESUME"'));
  const later = lines.slice(resumed + 1);
  if (later.some((line) => line.includes('"MIGRATION"') && line.includes('"completed"'))) return "sent";
  if (later.some((line) => line.includes('"STOP"'))) return "stopped";
  return resumed < 0 ? "initial" : "running";
}

/** Whether QEMU has begun to exit. It then flushes the disks, which may take long. */
export async function isExiting(dir: RunDir): Promise<boolean> {
  return (await eventsOf(dir)).includes('"SHUTDOWN"');
}

async function eventsOf(dir: RunDir): Promise<string> {
  return (await readTail(dir, "events.out")).text;
}
