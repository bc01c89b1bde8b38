/** Ends the VMs of a data directory without the cluster. Pinned VMs have no deadline, so nothing else ends them. */

import { existsSync } from "node:fs";
import { join } from "node:path";
import { UserError } from "../../base/errors.ts";
import type { VmExit } from "../../machine/model/records.ts";
import { lockDirectory } from "../../storage/disk/directory.ts";
import type { RunDir, StopOptions, VmDriver } from "../../vm/driver.ts";
import { endNetworks } from "../../vm/network/machine-networks.ts";
import { notedStopTimeout } from "../../vm/run-directory.ts";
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
export function endFreeVms(dataDir: string): Promise<readonly EndedVm[]> {
  return killVms(dataDir, true);
}

/** The same for the processes with a deadline, which may be minutes away. */
export function endLeasedVms(dataDir: string): Promise<readonly EndedVm[]> {
  return killVms(dataDir, false);
}

async function killVms(dataDir: string, areFree: boolean): Promise<readonly EndedVm[]> {
  const runs = openRunDirectories({ dataDir });
  const dirs: RunDir[] = [];
  for (const dir of await runs.list()) if ((await runs.isFree(dir)) === areFree) dirs.push(dir);
  return dirs.length === 0 ? [] : endVms(dataDir, dirs, { graceMs: 0, force: true });
}

async function endVms(dataDir: string, dirs: readonly RunDir[], options: EndOptions): Promise<readonly EndedVm[]> {
  // These drivers start nothing, so they need neither images nor a model of a processor.
  const drivers = await openDrivers({ dataDir, programUser: null, isolateGuests: true }, {});
  // The drivers wait with timers that do not keep a process alive.
  const alive = setInterval(() => undefined, 60_000);
  try {
    return (await Promise.all(dirs.map((dir) => endVm([...drivers.values()], dir, options)))).flat();
  } finally {
    clearInterval(alive);
  }
}

async function endVm(drivers: readonly VmDriver[], dir: RunDir, options: EndOptions): Promise<readonly EndedVm[]> {
  for (const driver of drivers) {
    const found = await driver.adopt(dir);
    if (found.kind !== "running") continue;
    const { name, uuid, pid } = found.handle.identity;
    const graceMs = (options.isGraceGiven === true ? undefined : await notedStopTimeout(dir)) ?? options.graceMs;
    return [{ name, uuid, pid, how: (await found.handle.stop({ graceMs, force: options.force })).how }];
  }
  return [];
}
