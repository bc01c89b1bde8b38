/**
 * Gives a copy of a snapshot or backup the present disks of its VM
 * (`core/state-machine/model/disks/snapshot-layout.ts`).
 */

import { type FileHandle, open } from "node:fs/promises";

import { type DiskTransfer, rangeIn, transfersOf } from "../../../core/state-machine/model/disks/snapshot-layout.ts";
import type { Volume } from "../../../core/state-machine/model/disks/volume-layout.ts";
import { fileDevice } from "../volumes/block-device.ts";
import type { RunDir } from "../../driver.ts";
import { volumePath } from "../../run-directory.ts";
import { copyRange, fitVolume } from "../volumes/volume-fitting.ts";
import { inspectVolume } from "../volumes/volume-integrity.ts";
import { changeFile, forTemporary, type Permit } from "../permits/destructive-calls.ts";
import { checkLayout } from "../volumes/layout-file.ts";

const mebibyte = 1024 * 1024;

/**
 * `path` has the disks `saved`, and is durable with the disks `present` afterwards. Returns the names of newer disks
 * that the volume could not supply, because it is damaged. This must not prevent the rollback.
 */
export async function arrangeDisks(
  dir: RunDir,
  path: string,
  saved: Volume,
  present: Volume,
  permit: Permit = forTemporary,
): Promise<string[]> {
  const transfers = transfersOf(present, saved);
  if (transfers.length === 0) return [];
  const incomplete: string[] = [];
  await changeFile(permit, path, "r+", async (copy) => {
    const savedMib = (await copy.stat()).size / mebibyte;
    await fitVolume(fileDevice(copy), present);
    for (const transfer of transfers) {
      if (transfer.source === "snapshot") await transferDisk(copy, savedMib, copy, transfer);
      else if (!(await takeFromVolume(dir, present, copy, transfer))) incomplete.push(transfer.disk.name);
    }
    await copy.sync();
  });
  return incomplete;
}

/** Removes from the copy of a snapshot what another program has appended to the snapshot. */
export function cutCopy(path: string, bytes: number): Promise<void> {
  return changeFile(forTemporary, path, "r+", (copy) => copy.truncate(bytes).then(() => copy.sync()));
}

/** Returns false if the disk may be incomplete. */
async function takeFromVolume(
  dir: RunDir,
  present: Volume,
  copy: FileHandle,
  transfer: DiskTransfer,
): Promise<boolean> {
  const damage = await inspectVolume(dir);
  if (damage !== null && damage.kind !== "truncated") return false;
  const volume = await open(volumePath(dir), "r");
  try {
    const { verdict, note, bytes } = await checkLayout(dir, present);
    if (verdict === "other") return false;
    await transferDisk(volume, Math.min(bytes, note.mostBytes) / mebibyte, copy, transfer);
    return damage === null;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).syscall !== "read") throw error;
    return false;
  } finally {
    await volume.close();
  }
}

/** The target is a range that did not exist at the time of the snapshot, so it has only zeros. */
function transferDisk(from: FileHandle, fromSizeMib: number, to: FileHandle, { disk, toMib }: DiskTransfer) {
  const { offsetMib: fromMib, diskMib } = rangeIn(disk, fromSizeMib);
  return copyRange(fileDevice(from), fileDevice(to), { fromMib, toMib, diskMib }, 0);
}
