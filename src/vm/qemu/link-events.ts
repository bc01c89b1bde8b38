/** Reads the events that QEMU has recorded about the link to a second copy, also while no daemon ran. */

import { stat } from "node:fs/promises";
import { join } from "node:path";

import type { RunDir } from "../driver.ts";
import { nodes } from "./link-nodes.ts";
import { readTail } from "../log-tail.ts";

/**
 * Returns whether a request to the copy has failed since the link in the directory `link` began. QEMU pauses the guest
 * after a failed write of a disk. After one of the firmware it does not, so only this event shows the loss.
 */
export async function hasCopyFailed(dir: RunDir, link: RunDir): Promise<boolean> {
  const { text, isWhole } = await readTail(dir, "events.out");
  const isOfCopy = (line: string): boolean => line.includes('"QUORUM_REPORT_BAD"') && line.includes(`"${nodes.copy}"`);
  const lines = text.split("\n");
  // A failure may have come just before the lines that were read.
  const last = lines.findLast(isOfCopy) ?? (isWhole ? undefined : lines[0]);
  if (last === undefined) return false;
  const [, seconds = "Infinity", microseconds = "0"] = /"seconds": ?(\d+), ?"microseconds": ?(\d+)/.exec(last) ?? [];
  const beganMs = (await stat(join(link.path, "link.json")).catch(() => undefined))?.mtimeMs ?? 0;
  return Number(seconds) * 1_000 + Number(microseconds) / 1_000 >= beganMs;
}
