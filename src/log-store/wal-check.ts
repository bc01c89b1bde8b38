/**
 * Checks the write-ahead log of SQLite before the database is opened. SQLite reads this log up to the first frame with
 * a wrong checksum and silently ignores the rest. That is right after a power failure, which may interrupt the last
 * transaction, but wrong after damage on the disk, because acknowledged commits are lost. The two cases can be
 * distinguished: a transaction is written only when the previous one is on disk, so after an interrupted transaction
 * there is never a frame of a later one. (File format: https://sqlite.org/walformat.html)
 *
 * For the same reason only the last transaction can be in the page cache but not on the disk. It is written again
 * before SQLite copies it into the database; otherwise a power failure during the copy could leave only a part of it
 * there.
 */

import { sizeOf, withFile } from "../base/os/open-file.ts";
import { writeAgain } from "./disk/write-again.ts";

const headerBytes = 32;
const frameHeaderBytes = 24;
const readAtOnce = 1024 * 1024;

/** Continues the checksum of the log with these words, which are little or big endian. */
function checksum(bytes: Buffer, littleEndian: boolean, from: readonly [number, number]): [number, number] {
  let [s0, s1] = from;
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  for (let at = 0; at < bytes.length; at += 8) {
    s0 = (s0 + view.getUint32(at, littleEndian) + s1) | 0;
    s1 = (s1 + view.getUint32(at + 4, littleEndian) + s0) | 0;
  }
  return [s0 >>> 0, s1 >>> 0];
}

const matches = (sums: readonly [number, number], bytes: Buffer, at: number): boolean =>
  sums[0] === bytes.readUInt32BE(at) && sums[1] === bytes.readUInt32BE(at + 4);

/**
 * Makes the write-ahead log of `database` durable. Returns a description of the damage if it is damaged. Must be called
 * before SQLite opens the database.
 */
export async function recoverWal(database: string): Promise<string | undefined> {
  const size = await sizeOf(`${database}-wal`);
  if (size <= headerBytes) return undefined;
  if ((await sizeOf(database)) === 0) return "the database is empty though its write-ahead log is not";
  return withFile(`${database}-wal`, "r", async (file) => {
    const read: ReadAt = async (at, length) => {
      const bytes = Buffer.alloc(length);
      const { bytesRead } = await file.read(bytes, 0, length, at);
      return bytes.subarray(0, bytesRead);
    };
    const { damage, from, to } = await inspect(size, read);
    if (damage !== undefined) return damage;
    for (let at = from; at < to; at += readAtOnce)
      await writeAgain(`${database}-wal`, at, await read(at, Math.min(readAtOnce, to - at)));
    return undefined;
  });
}

type ReadAt = (at: number, length: number) => Promise<Buffer>;

/**
 * Damage, if any, and the position of the last complete transaction. That of the first transaction includes the header
 * of the log.
 */
interface Inspected {
  readonly damage?: string;
  readonly from: number;
  readonly to: number;
}

async function inspect(size: number, read: ReadAt): Promise<Inspected> {
  let last = { from: 0, to: 0 };
  const header = await read(0, headerBytes);
  if (header.every((byte) => byte === 0)) return last;
  const littleEndian = header.readUInt32BE(0) === 0x377f0682;
  const pageSize = header.readUInt32BE(8);
  let sums = checksum(header.subarray(0, 24), littleEndian, [0, 0]);
  if (!matches(sums, header, 24)) return { ...last, damage: "the head of the write-ahead log" };
  const frameBytes = frameHeaderBytes + pageSize;
  const frames = Math.floor((size - headerBytes) / frameBytes);
  const perRead = Math.max(1, Math.floor(readAtOnce / frameBytes));
  let broken: number | undefined;
  let committedAfter = false;
  let begins = 0;
  for (let first = 0; first < frames; first += perRead) {
    const block = await read(headerBytes + first * frameBytes, Math.min(perRead, frames - first) * frameBytes);
    for (let at = 0; at + frameBytes <= block.length; at += frameBytes) {
      const frame = block.subarray(at, at + frameBytes);
      const ofThisLog = frame.subarray(8, 16).equals(header.subarray(16, 24));
      const isCommit = frame.readUInt32BE(4) !== 0;
      if (broken === undefined) {
        sums = checksum(frame.subarray(0, 8), littleEndian, sums);
        sums = checksum(frame.subarray(frameHeaderBytes), littleEndian, sums);
        if (ofThisLog && matches(sums, frame, 16)) {
          const to = headerBytes + first * frameBytes + at + frameBytes;
          if (isCommit) {
            last = { from: begins, to };
            begins = to;
          }
          continue;
        }
        broken = first + at / frameBytes;
      }
      if (committedAfter && ofThisLog)
        return { ...last, damage: `frame ${broken} of the write-ahead log, before transactions that are on disk` };
      committedAfter ||= ofThisLog && isCommit;
    }
  }
  return last;
}
