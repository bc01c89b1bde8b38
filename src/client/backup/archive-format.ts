/**
 * Format of the archive of a VM, which `vm backup` and `vm export` write:
 *
 *     {"blixard":"vm", …}     the head: a line of JSON
 *     pieces                  1 MiB of a file each; compressed if that makes it smaller
 *     table                   for each MiB of each file: SHA-256, offset of the piece, length of the piece
 *     {"table", "sha256"}     the end: a line of JSON with the length of the table and the checksum of head and table
 *
 * A hash of zeros means that this MiB contains only zeros. A length of 0 means that the piece is in the base, which is
 * an older archive of the same VM in the same directory.
 *
 * In format 2, the table leaves out the entries of zeros. It consists of runs, in ascending order: the number of the
 * first entry and the number of entries, 4 bytes each, and then these entries.
 *
 * Format 3 has the table of format 2. A compressed piece is a zstd frame in it, and raw deflate in formats 1 and 2.
 */

import { createHash } from "node:crypto";
import type { ImageManifest } from "../../core/state-machine/model/vms/image-record.ts";
import type { VmSpec } from "../../core/state-machine/model/records.ts";
import { pieceBytes } from "../../base/os/packed-pieces.ts";

export { pieceBytes };
export const hashBytes = 32;
/** Size of an entry in the table. */
export const entryBytes = hashBytes + 10;

export interface ArchiveHead {
  readonly blixard: "vm";
  readonly format: 1 | 2 | 3;
  /** Id of the point-in-time view of the disk. QEMU tracks the guest's later writes under this id. */
  readonly id: string;
  /** Wall clock of the point-in-time view, in milliseconds since the epoch. */
  readonly takenMs: number;
  /** UUID and specification of the VM. */
  readonly uuid: string;
  readonly spec: VmSpec;
  /** Whether the file systems in the guest were frozen. */
  readonly frozen: boolean;
  readonly files: readonly ArchivedFile[];
  /** The image of the VM, if the archive contains it. */
  readonly image?: { readonly name: string; readonly digest: string; readonly manifest: ImageManifest };
  readonly base?: { readonly file: string; readonly id: string };
  /** From level 8 on, if the VM is in a project: the id of that project, and its cluster. */
  readonly owner?: { readonly clusterId: string; readonly projectId: string };
  readonly schedule?: ScheduleMark;
}

/** What a schedule writes into the head of each of its files. */
export interface ScheduleMark {
  /** `ID/EPOCH` */
  readonly id: string;
  /** The time of its run. */
  readonly runMs: number;
  readonly clusterId?: string;
  /** The index of the log entry that ordered this backup. */
  readonly turn?: number;
  /** The name of the last good backup at that time, unless it had vanished. */
  readonly follows?: string;
}

/** `disk` is that of the VM; the other files are those of its image. */
export interface ArchivedFile {
  readonly part: "disk" | "image-kernel" | "image-initrd" | "image-disk" | "image-iso";
  readonly bytes: number;
}

/** Where an archive contains the content of a MiB. */
export interface Entry {
  readonly sha256: Buffer;
  readonly offset: number;
  readonly length: number;
  readonly isCompressed: boolean;
}

/** Returns how an archive compresses its pieces. */
export function compressionOf({ format }: ArchiveHead): "deflate" | "zstd" {
  return format === 3 ? "zstd" : "deflate";
}

export function piecesOf({ bytes }: ArchivedFile): number {
  return Math.ceil(bytes / pieceBytes);
}

/** Number of the first entry of each file in the table, and the number of all entries. */
export function firstEntries(files: readonly ArchivedFile[]): readonly number[] {
  const first = [0];
  for (const file of files) first.push((first.at(-1) ?? 0) + piecesOf(file));
  return first;
}

export function isHole(sha256: Buffer): boolean {
  return sha256.every((byte) => byte === 0);
}

export function sha256Of(...parts: readonly Uint8Array[]): Buffer {
  const hash = createHash("sha256");
  for (const part of parts) hash.update(part);
  return hash.digest();
}
