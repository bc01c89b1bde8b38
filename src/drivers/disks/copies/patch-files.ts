/**
 * The two files of a patch (`volume-patch.ts`). Each names ranges of a volume, and has their new content.
 *
 * The daemon writes `chunks`, for the chunks whose hashes differ: the number of a chunk and the length of its data, in
 * four bytes each, and then the data. A chunk of zeros has no data.
 *
 * `qemu-nbd` writes `blocks.qcow2`, an image without a backing file (docs/interop/qcow2.txt of QEMU). Unlike the holes
 * of a raw file, its tables tell a block of zeros from one that was not written. A guest that has broken out may have
 * written this file, so only these tables are read, and no other file is ever opened because of it.
 */

import type { FileHandle } from "node:fs/promises";

import { UserError } from "../../../base/errors.ts";
import { writeAll } from "../../../base/os/write-all.ts";
import { chunkBytes, lengthOf } from "../volumes/chunk-reader.ts";

/** A range of the volume. */
export interface Extent {
  readonly position: number;
  readonly length: number;
  /** Where the file of the patch has its content; null for zeros. */
  readonly offset: number | null;
}

/** Equal to the unit in which a job of QEMU sends, so that no cluster is written in part. */
export const clusterBytes = 65_536;
const chunkHeaderBytes = 8;
const entryBytes = 8;
/** The part of the volume that one table of the second level describes. */
const tableSpanBytes = (clusterBytes / entryBytes) * clusterBytes;
/** The first clusters of the image. */
const layout = { referenceTable: 1, references: 2, firstLevel: 3 } as const;
const zeroFlag = 1;
const compressedFlag = 2 ** 30;

export function damagedPatch(why: string): UserError {
  return new UserError("DISK_FAILED", `the received changes of the disk are damaged: ${why}`);
}

export function chunkRecordBytes(data: Uint8Array): number {
  return chunkHeaderBytes + data.length;
}

export async function writeChunk(
  file: FileHandle,
  offset: number,
  chunkIndex: number,
  data: Uint8Array,
): Promise<void> {
  const header = Buffer.alloc(chunkHeaderBytes);
  header.writeUInt32BE(chunkIndex, 0);
  header.writeUInt32BE(data.length, 4);
  await writeAll(file, header, offset);
  await writeAll(file, data, offset + chunkHeaderBytes);
}

/** Returns an extent for each chunk. `bytes` is the size of the volume. */
export async function* chunkExtents(file: FileHandle, bytes: number): AsyncGenerator<Extent> {
  const { size } = await file.stat();
  for (let offset = 0; offset < size;) {
    const header = await readExactly(file, Buffer.alloc(chunkHeaderBytes), offset);
    const chunkIndex = header.readUInt32BE(0);
    const dataBytes = header.readUInt32BE(4);
    const length = lengthOf(chunkIndex, bytes);
    offset += chunkHeaderBytes;
    if (length === 0 || (dataBytes !== 0 && dataBytes !== length) || offset + dataBytes > size)
      throw damagedPatch(`the record before byte ${offset} is malformed`);
    yield { position: chunkIndex * chunkBytes, length, offset: dataBytes === 0 ? null : offset };
    offset += dataBytes;
  }
}

/** Makes `file` an empty image for a volume of `bytes`. */
export async function writeEmptyImage(file: FileHandle, bytes: number): Promise<void> {
  const tables = Math.ceil(bytes / tableSpanBytes);
  const clusters = layout.firstLevel + Math.ceil((tables * entryBytes) / clusterBytes);
  const image = Buffer.alloc(clusters * clusterBytes);
  image.write("QFI\xfb", "latin1");
  image.writeUInt32BE(3, 4); // the version
  image.writeUInt32BE(Math.log2(clusterBytes), 20);
  image.writeBigUInt64BE(BigInt(bytes), 24);
  image.writeUInt32BE(tables, 36);
  image.writeBigUInt64BE(BigInt(layout.firstLevel * clusterBytes), 40);
  image.writeBigUInt64BE(BigInt(layout.referenceTable * clusterBytes), 48);
  image.writeUInt32BE(1, 56); // the clusters of the table of references
  image.writeUInt32BE(4, 96); // a count of references has 2^4 bits
  image.writeUInt32BE(104, 100); // the length of the header
  image.writeBigUInt64BE(BigInt(layout.references * clusterBytes), layout.referenceTable * clusterBytes);
  for (let cluster = 0; cluster < clusters; cluster++)
    image.writeUInt16BE(1, layout.references * clusterBytes + cluster * 2);
  await writeAll(file, image, 0);
}

/** Returns an extent for each cluster that was written to the image, in order. */
export async function* blockExtents(file: FileHandle, bytes: number): AsyncGenerator<Extent> {
  const { size } = await file.stat();
  const tables = Math.ceil(bytes / tableSpanBytes);
  const firstLevel = await readExactly(file, Buffer.alloc(tables * entryBytes), layout.firstLevel * clusterBytes);
  const table = Buffer.alloc(clusterBytes);
  for (let index = 0; index < tables; index++) {
    const tableOffset = offsetIn(firstLevel, index * entryBytes);
    if (tableOffset === 0) continue;
    if (tableOffset + clusterBytes > size) throw damagedPatch(`table ${index} is missing`);
    await readExactly(file, table, tableOffset);
    let position = index * tableSpanBytes;
    for (let at = 0; at < clusterBytes && position < bytes; at += entryBytes, position += clusterBytes) {
      const length = Math.min(clusterBytes, bytes - position);
      const offset = offsetIn(table, at);
      if ((table.readUInt32BE(at) & compressedFlag) !== 0) throw damagedPatch("a block is compressed");
      if ((table.readUInt32BE(at + 4) & zeroFlag) !== 0) yield { position, length, offset: null };
      else if (offset + length > size) throw damagedPatch(`the block for byte ${position} is missing`);
      else if (offset !== 0) yield { position, length, offset };
    }
  }
}

/** Bits 9 to 55 of an entry are an offset in the image. */
function offsetIn(table: Buffer, at: number): number {
  return (table.readUInt32BE(at) % 2 ** 24) * 2 ** 32 + (table.readUInt32BE(at + 4) >>> 9) * 2 ** 9;
}

export async function readExactly(file: FileHandle, buffer: Buffer, offset: number): Promise<Buffer> {
  for (let done = 0; done < buffer.length;) {
    const { bytesRead } = await file.read(buffer, done, buffer.length - done, offset + done);
    if (bytesRead === 0) throw damagedPatch(`their file ends at byte ${offset + done}`);
    done += bytesRead;
  }
  return buffer;
}
