/**
 * The volume of a VM, a file in its run directory. It is created once, before the guest first runs. If it is missing
 * later, the start fails, because a new empty volume would hide the loss.
 */

import { existsSync, readdirSync } from "node:fs";
import { stat, statfs } from "node:fs/promises";
import { dirname, join } from "node:path";

import { UserError } from "../../../base/errors.ts";
import { fallBack, ignore, tryOr } from "../../../base/os/expected-errors.ts";
import { syncDirectory } from "../../../base/os/own-directory.ts";
import type { PcSettings } from "../../../core/state-machine/model/vms/pc-settings.ts";
import type { VmSpec } from "../../../core/state-machine/model/records.ts";
import type { Volume } from "../../../core/state-machine/model/disks/volume-layout.ts";
import type { DiskPermit, RunDir } from "../../driver.ts";
import { isRunFile, readIdentity, volumeFile, volumePath } from "../../run-directory.ts";
import { rangesWithData } from "./volume-fitting.ts";
import { noteSize, installVolume, requireIntactVolume } from "./volume-integrity.ts";
import { confirmPool, linkTarget, unlessStalled, volumeDirectory } from "./volume-directory.ts";
import { removeTemporary, changeFile, forTemporary } from "../permits/destructive-calls.ts";
import { noteGuest } from "../copies/file-users.ts";
import { arrangeVolume, freeUnusedRanges } from "./volume-arrangement.ts";

/** A copy that is not complete. No VM starts from it. */
export const arrivingVolume = `${volumeFile}.part`;
const arrivingPath = (dir: RunDir): string => join(volumeDirectory(dir), arrivingVolume);

/** True when the run directory contains data of the VM: its volume, or the files that a runner created. */
export function containsData(dir: RunDir, { driver }: Pick<VmSpec, "driver">): boolean {
  if (driver !== "runner") return existsSync(join(dir.path, volumeFile));
  return tryOr(
    () => readdirSync(dir.path, { withFileTypes: true }).some((file) => file.isFile() && !isRunFile(file.name)),
    fallBack(false, "absent"),
  );
}

/** Like `containsData`, but looks into the pool. Throws if that is unavailable. */
export async function findData(dir: RunDir, spec: Pick<VmSpec, "driver">): Promise<boolean> {
  return linkTarget(dir) === null ? containsData(dir, spec) : unlessStalled(dir, () => volumeExists(dir));
}

export async function volumeExists(dir: RunDir): Promise<boolean> {
  if ((await stat(volumePath(dir)).catch(ignore("absent"))) !== undefined) return true;
  await confirmPool(dir);
  return false;
}

/** True if the VM has a volume here, or ran here and therefore had one. */
export async function hadVolume(dir: RunDir): Promise<boolean> {
  return (await readIdentity(dir)) !== null || volumeExists(dir);
}

/**
 * Throws if the volume is damaged, or missing although the VM ran here. Relocates enlarged disks within the volume,
 * which can take long.
 */
export async function requireVolume(dir: RunDir, volume: Volume & PcSettings): Promise<void> {
  if (volume.diskMib === 0 || !(await hadVolume(dir))) return;
  await requireIntactVolume(dir);
  if (volume.disks !== undefined) await ensureVolume(dir, volume);
}

/** Throws unless the replica here has the size of the volume. Another worker writes it, so it is not changed. */
export async function requireWholeCopy(dir: RunDir, { diskMib }: Volume): Promise<void> {
  await requireIntactVolume(dir);
  if ((await stat(volumePath(dir))).size < diskMib * 1024 * 1024)
    throw new UserError("DRIVER_FAILED", "the guest does not have its changed disks yet; `vm status` says why");
}

/** Creates an empty file for the volume that arrives in a live migration. */
export async function makeArrivingVolume(dir: RunDir, diskMib: number): Promise<void> {
  if (diskMib === 0) return;
  await changeFile(forTemporary, arrivingPath(dir), "w", (file) => file.truncate(diskMib * 1024 * 1024));
}

export async function hasArrivingVolume(dir: RunDir): Promise<boolean> {
  return (await stat(arrivingPath(dir)).catch(ignore("absent"))) !== undefined;
}

/** Makes what has arrived so far durable. Returns the free space beside it. */
export async function syncArrivingVolume(dir: RunDir): Promise<number> {
  await changeFile(forTemporary, arrivingPath(dir), "r+", (file) => file.sync());
  const { bavail, bsize } = await statfs(volumeDirectory(dir));
  return bavail * bsize;
}

/** Installs the received volume, and replaces any older copy. The process of the VM keeps the file open. */
export async function installArrivedVolume(permit: DiskPermit): Promise<void> {
  await installVolume(permit, arrivingPath(permit.dir));
  await noteGuest(permit.dir, true);
}

export async function removeArrivingVolume(dir: RunDir): Promise<void> {
  await removeTemporary(arrivingPath(dir));
}

/**
 * Creates the sparse volume unless it exists, and gives it the disks of the specification. The file and its directory
 * entry are synced, so that data that the guest flushes survives a power failure.
 */
export async function ensureVolume(dir: RunDir, volume: Volume & PcSettings): Promise<void> {
  if (volume.diskMib === 0) return;
  await arrangeVolume(dir, volume);
  for (const directory of [volumeDirectory(dir), dirname(dir.path)]) await syncDirectory(directory);
  await noteSize(dir);
  await freeUnusedRanges(dir, volume, (gaps) => rangesWithData(volumePath(dir), gaps));
}
