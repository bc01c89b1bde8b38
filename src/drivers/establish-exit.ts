/** Determines how a VM ended, from the files in its run directory. */

import type { VmExit } from "../core/state-machine/model/records.ts";
import { ignore } from "../base/os/expected-errors.ts";
import type { RunDir } from "./driver.ts";
import { removeFreezer } from "./supervision/freezer.ts";
import { type GuardedEnd, guardedEnd } from "./supervision/guard.ts";
import { isPastDeadline } from "./supervision/lease-file.ts";
import type { Mechanism } from "./mechanism.ts";
import { readAsked, readExit, readIdentity, writeJson } from "./run-directory.ts";
import { type Evidence, exitFrom } from "./vm-exit.ts";
import { readFenced } from "./supervision/watchdog.ts";

/**
 * Determines how the VM ended, and stores the result, so that later calls return the same, also after a restart of the
 * daemon. `unsavedStopRequest` is the last request of this handle to the VM, in case it could not be stored.
 * `noticedMs` is when the handle noticed the end.
 */
export async function establishExit(
  mechanism: Mechanism,
  dir: RunDir,
  waitStatus: Evidence["waitStatus"],
  unsavedStopRequest: Evidence["stopRequest"],
  noticedMs?: number,
): Promise<VmExit> {
  const recorded = await readExit(dir);
  if (recorded !== null) return recorded;
  await mechanism.sweep?.(dir);
  const stopRequest = unsavedStopRequest ?? (await readAsked(dir));
  const guarded = waitStatus === null ? await guardedEnd(dir) : null;
  removeFreezer(dir);
  const fenced = await isFenced(dir, guarded, noticedMs);
  const exitStatus = waitStatus ?? guarded?.waitStatus ?? null;
  const exit = exitFrom({
    stopRequest,
    exitRecord: await mechanism.exitRecord(dir, stopRequest, exitStatus),
    waitStatus: exitStatus,
    fenced,
  });
  // This fails if the directory was removed or the disk is full. The result does not depend on it.
  await writeJson(dir, "exit.json", exit).catch(ignore("absent", "disk-full"));
  return exit;
}

/** A keeper writes its note after the kill, and the timer of the guard writes none. So the time counts, too. */
async function isFenced(dir: RunDir, guarded: GuardedEnd | null, noticedMs: number | undefined): Promise<boolean> {
  if (guarded?.orphaned === true || guarded?.isKilledLate === true) return true;
  const killed = await readFenced(dir);
  if (killed !== null && killed === (await readIdentity(dir))?.pid) return true;
  const endedMs = guarded?.endedMs ?? noticedMs;
  return endedMs !== undefined && (await isPastDeadline(dir, endedMs));
}
