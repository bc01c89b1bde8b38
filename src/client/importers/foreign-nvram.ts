/** Makes the NVRAM of an imported VM (`base/nvram-format.ts`) from the files of its UEFI variables and its TPM. */

import { open } from "node:fs/promises";

import { UserError } from "../../base/errors.ts";
import { flag, withFlags } from "../../base/flagged-text.ts";
import type { PcSettings } from "../../core/state-machine/model/vms/pc-settings.ts";
import { nvramMib } from "../../core/state-machine/model/disks/volume-layout.ts";
import {
  encodeTpmRecord,
  nvramOffsets,
  smallVariables,
  variablesBytes,
  variablesSize,
} from "../../base/nvram-format.ts";
import type { FoundDisk } from "./disk-match.ts";
import { examineFile, withRawData } from "./disk-image.ts";

const mebibyte = 1024 * 1024;

/** Returns the content of the NVRAM. A part without a file stays empty, and the worker fills it. */
export async function nvramFrom(
  { firmware }: PcSettings,
  { variables, tpm }: { readonly variables?: FoundDisk | undefined; readonly tpm?: FoundDisk | undefined },
): Promise<Buffer> {
  const nvram = Buffer.alloc(nvramMib * mebibyte);
  if (variables !== undefined) {
    const data = await contentOf(variables);
    const bytes = variablesSize(data);
    if (bytes === 0) throw refusal(variables, "has no variables of the UEFI firmware OVMF");
    const offset = nvramOffsets[firmware === "secure" ? "secure" : "uefi"];
    data.copy(nvram, offset + (bytes === variablesBytes ? 0 : smallVariables.offset), 0, bytes);
  }
  const state = tpm === undefined ? null : tpmStateIn(await contentOf(tpm));
  if (tpm !== undefined && state === undefined) throw refusal(tpm, "has no unencrypted state of a TPM 2.0 of swtpm");
  if (state != null) encodeTpmRecord({ sequence: 0, state }).data.copy(nvram, nvramOffsets.tpm);
  return nvram;
}

function refusal({ disk, path }: FoundDisk, problem: string): UserError {
  return new UserError("INVALID_ARGUMENT", `${path}, the file for ${disk.device}, ${problem}`, {
    next: withFlags`Give the right one with ${flag("disk")} ${disk.device}=FILE.`,
  });
}

async function contentOf({ path }: FoundDisk): Promise<Buffer> {
  const isPacked = (await examineFile(path)).kind !== undefined;
  return withRawData(path, !isPacked, async (raw) => {
    const file = await open(raw.path, "r");
    const most = nvramMib * mebibyte;
    const { buffer, bytesRead } = await file.read(Buffer.alloc(most), 0, most, 0).finally(() => file.close());
    return buffer.subarray(0, bytesRead);
  });
}

/** The single file of swtpm's backend `file://`, which Proxmox VE uses. Its first entry is the permanent state. */
const linear = { signature: "nilmptws", offset: 12, length: 16, end: 24 } as const;
/** A state begins with its version, the oldest version that reads it, the size of this header, flags and its size. */
const blob = { flags: 4, size: 6, end: 10, encrypted: 0b1011 } as const;

/** Returns the permanent state in a file of swtpm; null if the TPM was never used; undefined for any other file. */
function tpmStateIn(data: Buffer): Buffer | null | undefined {
  if (data.every((byte) => byte === 0)) return null;
  const isLinear = data.length >= linear.end && data.toString("latin1", 0, 8) === linear.signature;
  const [offset, length] = isLinear
    ? [data.readUInt32LE(linear.offset), data.readUInt32LE(linear.length)]
    : [0, data.length];
  if (length === 0) return null;
  const state = data.subarray(offset, offset + length);
  const isWhole = state.length >= blob.end && state.readUInt32BE(blob.size) === state.length;
  return isWhole && (state.readUInt16BE(blob.flags) & blob.encrypted) === 0 ? state : undefined;
}
