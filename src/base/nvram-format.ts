/**
 * The content of the NVRAM of a volume (`core/state-machine/model/vms/pc-settings.ts`). Zeros mean that a part was
 * never used.
 *
 *     0 MiB: variables of `uefi` | 1 MiB: variables of `secure` | 2 MiB: two records of the TPM | 3 MiB: unused
 */

import { createHash } from "node:crypto";

import { UserError } from "./errors.ts";

const mebibyte = 1024 * 1024;

export const nvramOffsets = { uefi: 0, secure: mebibyte, tpm: 2 * mebibyte } as const;
export const variablesBytes = 540_672;
export const tpmBytes = mebibyte;

/**
 * The variables are a firmware volume (UEFI PI, volume 3, 3.2.1), whose header has its length and a signature. The
 * header of the variable store follows, and then the variables.
 */
const header = { length: 32, signature: 40, storeSize: 88, store: 72, end: 100 } as const;
/** Where a store of the 2 MiB firmware is kept until a worker has converted it. */
export const smallVariables = { bytes: 131_072, offset: 768 * 1024 } as const;

/** Returns the size of the variable store of OVMF with which `data` begins, or 0. */
export function variablesSize(data: Buffer): number {
  if (data.length < header.end || data.toString("latin1", header.signature, header.signature + 4) !== "_FVH") return 0;
  const bytes = data.readUInt32LE(header.length);
  return (bytes === variablesBytes || bytes === smallVariables.bytes) && bytes <= data.length ? bytes : 0;
}

/** Returns the variables of a store of the 2 MiB firmware in a copy of `template`, a store of the present one. */
export function convertedVariables(small: Buffer, template: Buffer): Buffer {
  const endOf = (store: Buffer): number => header.store + store.readUInt32LE(header.storeSize);
  const converted = Buffer.from(template).fill(0xff, header.end, endOf(template));
  small.copy(converted, header.end, header.end, Math.min(endOf(small), smallVariables.bytes));
  return converted;
}

/** A state of the TPM, as `swtpm` writes it. New states alternate between two slots, so one is always whole. */
export interface TpmRecord {
  readonly sequence: number;
  readonly state: Buffer;
}

/** A record has a signature, its sequence number, the length of the state, the state, and the SHA-256 of all that. */
const record = {
  signature: "BLXTPM01",
  sequence: 8,
  length: 16,
  state: 20,
  hashBytes: 32,
  bytes: tpmBytes / 2,
} as const;
const hashOf = (data: Buffer): Buffer => createHash("sha256").update(data).digest();

/** Returns the bytes of a record, and their offset in the part of the TPM. */
export function encodeTpmRecord({ sequence, state }: TpmRecord): { readonly offset: number; readonly data: Buffer } {
  const end = record.state + state.length;
  if (end + record.hashBytes > record.bytes)
    throw new UserError("INVALID_ARGUMENT", `the state of a TPM has ${state.length} bytes, which is too large`);
  const data = Buffer.alloc(Math.ceil((end + record.hashBytes) / 512) * 512);
  data.write(record.signature, "latin1");
  data.writeUIntLE(sequence, record.sequence, 6);
  data.writeUInt32LE(state.length, record.length);
  state.copy(data, record.state);
  hashOf(data.subarray(0, end)).copy(data, end);
  return { offset: (sequence % 2) * record.bytes, data };
}

/** Returns the latest record in the part of the TPM; null for a new TPM. Throws if its state is lost. */
export function latestTpmRecord(part: Buffer): TpmRecord | null {
  const slots = [part.subarray(0, record.bytes), part.subarray(record.bytes)] as const;
  const [latest] = slots.flatMap((slot) => decodeTpmRecord(slot) ?? []).sort((a, b) => b.sequence - a.sequence);
  // Only the first write can be interrupted without leaving an older record.
  if (latest !== undefined || slots[1].every((byte) => byte === 0)) return latest ?? null;
  throw new UserError("DISK_FAILED", "the state of the TPM is damaged", {
    next: "Restore a snapshot or a backup of the VM, or start it without the TPM: `blixard vm set NAME --unset tpm`.",
  });
}

function decodeTpmRecord(data: Buffer): TpmRecord | null {
  if (data.toString("latin1", 0, record.sequence) !== record.signature) return null;
  const end = record.state + data.readUInt32LE(record.length);
  if (!hashOf(data.subarray(0, end)).equals(data.subarray(end, end + record.hashBytes))) return null;
  return { sequence: data.readUIntLE(record.sequence, 6), state: data.subarray(record.state, end) };
}
