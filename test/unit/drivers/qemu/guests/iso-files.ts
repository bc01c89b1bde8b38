import { expect } from "vitest";

const sector = 2_048;

/** Reads the files of an ISO 9660 file system by ECMA-119: from the volume descriptor to the records of its root. */
export function filesIn(image: Buffer): { label: string; files: Record<string, string> } {
  const descriptor = image.subarray(16 * sector);
  expect(descriptor.toString("latin1", 0, 6)).toBe("\x01CD001");
  expect(image.length).toBe(descriptor.readUInt32LE(80) * sector);
  const root = descriptor.subarray(156);
  const directory = image.subarray(root.readUInt32LE(2) * sector).subarray(0, root.readUInt32LE(10));
  const files: Record<string, string> = {};
  for (let at = 0; directory[at] !== 0; at += directory[at]!) {
    const record = directory.subarray(at, at + directory[at]!);
    const start = record.readUInt32LE(2) * sector;
    const bytes = record.readUInt32LE(10);
    expect([record.readUInt32BE(6) * sector, record.readUInt32BE(14)]).toEqual([start, bytes]);
    const name = record.toString("latin1", 33, 33 + record[32]!);
    if ((record[25]! & 2) === 0) files[name.toLowerCase()] = image.toString("utf8", start, start + bytes);
  }
  return { label: descriptor.toString("latin1", 40, 72).trim(), files };
}
