/** Notes how a QEMU that has ended left its volume: with which time, and whether equal to the replica. */

import { rm, stat } from "node:fs/promises";
import { join } from "node:path";

import { ignore } from "../../../base/os/expected-errors.ts";
import { guardedEnd } from "../../supervision/guard.ts";
import { noteGuestEnd } from "../../disks/copies/file-users.ts";
import type { RunDir } from "../../driver.ts";
import { markEqual, markResting } from "../../disks/copies/equal-marker.ts";
import { presentBoot } from "../../present-boot.ts";
import { readExit, readIdentity, readJson } from "../../run-directory.ts";
import { mayDiffer } from "./link-events.ts";
import { usesCephVolume } from "../disks/qemu-admission.ts";
import { linkDirectory } from "./qemu-link.ts";
import { endTpm } from "../tpm.ts";
import { type LogTail, readTail } from "../../log-tail.ts";

const momentMs = 500;

/**
 * Marks the volume as equal to its replica after a clean guest shutdown. QEMU then completes all requests, flushes both
 * files, and records an event for any failure, even while no daemon runs. Only the first call after the exit can mark
 * the volume, which may change later.
 */
export async function endLink(dir: RunDir): Promise<void> {
  await noteGuestEnd(dir, await unseenEndMs(dir));
  const own = linkDirectory(dir);
  const linked = (await readJson(own, "linked.json")) ?? {};
  const { since } = linked;
  await rm(own.path, { recursive: true, force: true });
  const isOwn = async (): Promise<boolean> => !usesCephVolume(dir) && (await eventsOfOrderlyEnd(dir)) !== null;
  const hasChanged = await endTpm(dir, isOwn);
  if (typeof since !== "number") return;
  const events = hasChanged ? null : await eventsOfOrderlyEnd(dir);
  const isEqual = events?.isWhole === true && !mayDiffer(events.text, linked);
  await (isEqual ? markEqual(dir, since) : markResting(dir, since));
}

/** Returns when the guard of a QEMU has noted its end, by the clock of files, unless that was a moment ago. */
async function unseenEndMs(dir: RunDir): Promise<number | undefined> {
  const guarded = await guardedEnd(dir);
  if (guarded === null || guarded.waitStatus === null) return undefined;
  const endedMs = (await stat(join(dir.path, "guard")).catch(ignore("absent")))?.mtimeMs;
  return endedMs !== undefined && Date.now() - endedMs > momentMs ? endedMs : undefined;
}

/** Returns the events of a QEMU whose guest has ended it; otherwise null. */
async function eventsOfOrderlyEnd(dir: RunDir): Promise<LogTail | null> {
  // A power cut may have taken the last events.
  if ((await readExit(dir))?.code !== 0 || (await readIdentity(dir))?.boot !== presentBoot()) return null;
  const events = await readTail(dir, "events.out");
  return /"reason": ?"guest-(shutdown|reset)"/.test(events.text) ? events : null;
}
