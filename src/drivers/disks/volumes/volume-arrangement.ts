/** Changes the file of a volume so that it has the disks of its VM: through the gate, and with its layout note. */

import { constants } from "node:fs";

import { allowsChange } from "../../../core/state-machine/model/disks/destruction.ts";
import {
  gapsOf,
  type Range,
  relocationsOf,
  type Volume,
} from "../../../core/state-machine/model/disks/volume-layout.ts";
import type { PcSettings } from "../../../core/state-machine/model/vms/pc-settings.ts";
import type { RunDir } from "../../driver.ts";
import { changeFile, punchRanges } from "../permits/destructive-calls.ts";
import { permitDestruction, refusal } from "./disk-gate.ts";
import { volumePath } from "../../run-directory.ts";
import { type BlockDevice, fileDevice } from "./block-device.ts";
import { allowSize, checkRequestedLayout, latestLayout } from "./layout-file.ts";
import { prepareVariables } from "./uefi-variables.ts";
import { fitVolume } from "./volume-fitting.ts";

const mebibyte = 2 ** 20;

/** Creates the file unless it exists, relocates and enlarges its disks, and syncs it. No process may use it. */
export async function arrangeVolume(dir: RunDir, volume: Volume & PcSettings): Promise<void> {
  const permit = await permitDestruction(dir, { kind: "relocate", layout: volume });
  const { note, bytes } = await checkRequestedLayout(dir, volume);
  await changeFile(permit, volumePath(dir), constants.O_RDWR | constants.O_CREAT, async (file) => {
    await fitVolume(notingDevice(dir, fileDevice(file), volume, Math.min(bytes, note.mostBytes)), volume);
    await prepareVariables(fileDevice(file), volume);
    await file.sync();
  });
}

/** Notes each growth before it takes place. Zeros that another program has added behind `trueBytes` do not count. */
function notingDevice(dir: RunDir, device: BlockDevice, volume: Volume, trueBytes: number): BlockDevice {
  let mostBytes = trueBytes;
  const allow = async (bytes: number): Promise<void> => {
    if (bytes <= mostBytes) return;
    await allowSize(dir, latestLayout(dir, volume), bytes);
    mostBytes = bytes;
  };
  return {
    ...device,
    size: async () => Math.min(await device.size(), mostBytes),
    reserve: allow,
    grow: (bytes) => allow(bytes).then(() => device.grow(bytes)),
  };
}

/** Must precede each change of the disks of a running guest. Throws unless the file has grown from these disks. */
export async function allowGrowth(dir: RunDir, volume: Volume): Promise<void> {
  const { verdict, note, bytes } = await checkRequestedLayout(dir, volume);
  // A single disk only grows in place, so its size implies nothing.
  if (verdict === "enlarged" && volume.disks === undefined) return;
  if (!allowsChange("free", verdict)) throw refusal(dir, "layout");
  const wantedBytes = volume.diskMib * mebibyte;
  if (wantedBytes > note.mostBytes && relocationsOf(volume, bytes / mebibyte).length === 0)
    await allowSize(dir, latestLayout(dir, volume), wantedBytes);
}

/**
 * Frees the ranges that no disk uses. `choose` selects among them. Returns false if the file system has no holes.
 * `beforeChange` is called only if something is freed.
 */
export async function freeUnusedRanges(
  dir: RunDir,
  volume: Volume,
  choose: (gaps: readonly Range[]) => Promise<readonly Range[]>,
  beforeChange = async (): Promise<void> => {},
): Promise<boolean> {
  if (gapsOf(volume).length === 0) return true;
  const { bytes } = await checkRequestedLayout(dir, volume);
  const gaps = await choose(gapsOf(volume, bytes / mebibyte));
  if (gaps.length === 0) return true;
  const permit = await permitDestruction(dir, { kind: "free", layout: volume });
  await beforeChange();
  return punchRanges(permit, volumePath(dir), gaps);
}
