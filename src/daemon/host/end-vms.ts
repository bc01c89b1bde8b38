/** Ends the VMs of a data directory without the cluster. Pinned VMs have no deadline, so nothing else ends them. */

import { existsSync } from "node:fs";
import { join } from "node:path";
import { UserError } from "../../base/errors.ts";
import type { VmExit } from "../../core/state-machine/model/records.ts";
import { lockDirectory } from "../../log-store/disk/directory.ts";
import type { RunDir, StopOptions, VmHandle } from "../../drivers/driver.ts";
import { hasFreezer } from "../../drivers/supervision/freezer.ts";
import { endNetworks } from "../../drivers/network/machine-networks.ts";
import { notedStopTimeout } from "../../drivers/run-directory.ts";
import { runsInOriginalOf } from "../../drivers/vm-process.ts";
import { openDrivers } from "./drivers.ts";
import { openRunDirectories } from "./run-directories.ts";

export interface EndedVm {
  readonly name: string;
  readonly uuid: string;
  readonly pid: number;
  readonly how: VmExit["how"];
}

export interface EndOptions extends StopOptions {
  /** `graceMs` replaces the stop timeouts of the VMs. Otherwise it is only for those that have none. */
  readonly isGraceGiven?: boolean;
}

/** Stops all VMs, services, tasks and networks of a directory on which no daemon runs. It needs no database. */
export async function endVmsIn(dataDir: string, options: EndOptions): Promise<readonly EndedVm[]> {
  if (!["vms", "lock"].some((name) => existsSync(join(dataDir, name))))
    throw new UserError("NOT_FOUND", `there is no data of a node in ${dataDir}`, {
      next: "Name the --data-dir that the daemon was started with.",
    });
  const lock = await lockDirectory(dataDir);
  return endLocalVms(dataDir, options).finally(() => lock.release());
}

/** Like `endVmsIn`, for a caller that already holds the directory lock. */
export async function endLocalVms(dataDir: string, options: EndOptions): Promise<readonly EndedVm[]> {
  const ended = await endVms(dataDir, await openRunDirectories({ dataDir }).list(), options);
  await endNetworks(dataDir);
  return ended;
}

/** Kills the VMs without a lease deadline. The caller holds the directory lock, and has detached from its VMs. */
export function endPinnedVms(dataDir: string): Promise<readonly EndedVm[]> {
  return killVms(dataDir, true);
}

/** The same for the processes with a deadline, which may be minutes away. */
export function endLeasedVms(dataDir: string): Promise<readonly EndedVm[]> {
  return killVms(dataDir, false);
}

/**
 * Prepares the guests of a directory for the end of their cluster, or of its epoch. A guest that is frozen or past its
 * deadline is killed, because its VM may have failed over. The others lose the permission to be frozen, until a new
 * epoch gives it to them. The caller holds the directory lock, and has detached from its VMs.
 */
export async function endOutdatedVms(dataDir: string): Promise<void> {
  // The keepers kill a guest without a freezer by themselves.
  const dirs = (await openRunDirectories({ dataDir }).list()).filter(hasFreezer);
  await withRunning(dataDir, dirs, async (handle, dir) => {
    // The deadline in a copied directory says nothing about the guest of the original.
    if (runsInOriginalOf(handle.identity, dir)) return handle.close();
    await handle.freezer?.forbid();
    const sighting = await handle.sight();
    if (sighting === null || (sighting.isFrozen !== true && sighting.aliveMs < sighting.untilMs)) return handle.close();
    await handle.freezer?.kill();
    await handle.stop({ graceMs: 0, force: true });
  });
}

async function killVms(dataDir: string, arePinned: boolean): Promise<readonly EndedVm[]> {
  const runs = openRunDirectories({ dataDir });
  const dirs: RunDir[] = [];
  for (const dir of await runs.list()) if ((await runs.hasNoDeadline(dir)) === arePinned) dirs.push(dir);
  return endVms(dataDir, dirs, { graceMs: 0, force: true });
}

function endVms(dataDir: string, dirs: readonly RunDir[], options: EndOptions): Promise<readonly EndedVm[]> {
  return withRunning(dataDir, dirs, async (handle, dir) => {
    const { name, uuid, pid } = handle.identity;
    const graceMs = (options.isGraceGiven === true ? undefined : await notedStopTimeout(dir)) ?? options.graceMs;
    return { name, uuid, pid, how: (await handle.stop({ graceMs, force: options.force })).how };
  });
}

/** Runs `work` for the processes of these directories, all at once. */
async function withRunning<T>(
  dataDir: string,
  dirs: readonly RunDir[],
  work: (handle: VmHandle, dir: RunDir) => Promise<T>,
): Promise<readonly T[]> {
  if (dirs.length === 0) return [];
  // These drivers start nothing, so they need neither images nor a model of a processor.
  const drivers = await openDrivers({ dataDir, programUser: null, isolateGuests: true }, {});
  const workOn = async (dir: RunDir): Promise<readonly T[]> => {
    for (const driver of drivers.values()) {
      const found = await driver.adopt(dir);
      if (found.kind === "running") return [await work(found.handle, dir)];
    }
    return [];
  };
  // The drivers wait with timers that do not keep a process alive.
  const alive = setInterval(() => undefined, 60_000);
  try {
    return (await Promise.all(dirs.map(workOn))).flat();
  } finally {
    clearInterval(alive);
  }
}
