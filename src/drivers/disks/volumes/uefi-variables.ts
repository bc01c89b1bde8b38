/** The firmware for UEFI, and the variables with which it first starts. */

import { readFile } from "node:fs/promises";

import { UserError } from "../../../base/errors.ts";
import { fallBack } from "../../../base/os/expected-errors.ts";
import {
  convertedVariables,
  nvramOffsets,
  smallVariables,
  variablesBytes,
  variablesSize,
} from "../../../base/nvram-format.ts";
import type { PcSettings } from "../../../core/state-machine/model/vms/pc-settings.ts";
import type { Volume } from "../../../core/state-machine/model/disks/volume-layout.ts";
import type { BlockDevice } from "./block-device.ts";

const mebibyte = 1024 * 1024;
const sector = 512;

/** The files of Debian's package `ovmf`. With `secure`, only system management mode can change the variables. */
export const firmwareFiles = {
  uefi: { code: "/usr/share/OVMF/OVMF_CODE_4M.fd", variables: "/usr/share/OVMF/OVMF_VARS_4M.fd" },
  secure: { code: "/usr/share/OVMF/OVMF_CODE_4M.secboot.fd", variables: "/usr/share/OVMF/OVMF_VARS_4M.ms.fd" },
} as const;

/** Writes the initial UEFI variables. No process may use the volume. Safe to repeat after a crash at any step. */
export async function prepareVariables(device: BlockDevice, volume: Volume & PcSettings): Promise<void> {
  const unused = await findUnusedVariables(device, volume);
  if (unused === null) return;
  const { firmware, position, present } = unused;
  const template = await readTemplate(firmwareFiles[firmware].variables);
  const small = present.subarray(smallVariables.offset);
  const variables = variablesSize(small) === smallVariables.bytes ? convertedVariables(small, template) : template;
  await device.write(variables.subarray(sector), position + sector);
  await device.flush();
  await device.write(variables.subarray(0, sector), position);
  if (variables === template) return;
  // Zero the old variables: a live migration skips this range, so it must equal that of a new file.
  await device.flush();
  await device.write(Buffer.alloc(smallVariables.bytes), position + smallVariables.offset);
}

/** If the UEFI variables are not initialized, returns their offset and the MiB that begins there; otherwise null. */
export async function findUnusedVariables(device: Pick<BlockDevice, "read">, { nvram, firmware }: Volume & PcSettings) {
  if (nvram === undefined || (firmware !== "uefi" && firmware !== "secure")) return null;
  const position = nvram.offsetMib * mebibyte + nvramOffsets[firmware];
  const present = Buffer.alloc(mebibyte);
  await device.read(present, position);
  // The firmware repairs an interrupted change of its variables by itself, so only zeros count as unused.
  return present.subarray(0, sector).some((byte) => byte !== 0) ? null : { firmware, position, present };
}

async function readTemplate(path: string): Promise<Buffer> {
  const variables = await readFile(path).catch(fallBack(Buffer.alloc(0), "absent", "denied"));
  if (variablesSize(variables) === variablesBytes) return variables;
  throw new UserError("DRIVER_UNAVAILABLE", `UEFI needs the firmware ${path}`, {
    next: "Run on this worker: apt-get install -y ovmf",
  });
}
