/**
 * Finds a virtual disk whose end is missing, as after an interrupted download. `qemu-img convert` reads zeros behind
 * the end of a file, and exits with 0. So the tables of the disk are compared with the size of its file.
 */

import { createReadStream } from "node:fs";
import { rm, stat } from "node:fs/promises";
import { createInterface } from "node:readline";
import { UserError } from "../../base/errors.ts";
import { withFile } from "../../base/os/open-file.ts";
import { type FileJob, runTool } from "./file-tool.ts";

export interface VirtualDisk {
  readonly path: string;
  /** Its name in QEMU. */
  readonly format: string;
  /** The argument with which `qemu-img` opens it. */
  readonly source: string;
}

const sectorBytes = 512;

/** `list` is the path of a temporary file. */
export async function requireWholeDisk(job: FileJob, disk: VirtualDisk, list: string): Promise<void> {
  const { size } = await stat(disk.path);
  const tables = disk.format === "qcow2" ? await qcowTables(disk.path) : { clusterBytes: 0, lastOffset: 0 };
  // QEMU may leave the rest of the last cluster unwritten.
  const allowedBytes = size % sectorBytes === 0 ? Math.max(0, tables.clusterBytes - 1) : 0;
  if (tables.lastOffset < size && (await endOfData(job, disk, list)) <= size + allowedBytes) return;
  throw new UserError("INVALID_ARGUMENT", `${job.original} is incomplete: the end of its disk is missing`, {
    next: "Download or export it again.",
  });
}

/** Returns the offset in the file behind its last data. */
async function endOfData(job: FileJob, { source }: VirtualDisk, list: string): Promise<number> {
  await runTool(job, "qemu-img", ["map", "--output=json", source], { to: list });
  let end = 0;
  // A large disk has millions of ranges. Each is on a line of its own.
  for await (const line of createInterface({ input: createReadStream(list) })) {
    const [length, offset] = [/"length": (\d+)/, /"offset": (\d+)/].map((pattern) => Number(pattern.exec(line)?.[1]));
    if (length !== undefined && offset !== undefined && offset > 0) end = Math.max(end, offset + length);
  }
  await rm(list);
  return end;
}

/** QEMU reads no larger first-level table. */
const largestTableBytes = 32 << 20;

/** A second-level table behind the end of the file would make all of its ranges look empty. */
function qcowTables(path: string): Promise<{ readonly clusterBytes: number; readonly lastOffset: number }> {
  return withFile(path, "r", async (file) => {
    const { buffer: header } = await file.read(Buffer.alloc(48), 0, 48, 0);
    const table = Buffer.alloc(Math.min(header.readUInt32BE(36) * 8, largestTableBytes));
    await file.read(table, 0, table.length, Number(header.readBigUInt64BE(40)));
    let lastOffset = 0;
    for (let at = 0; at < table.length; at += 8)
      lastOffset = Math.max(lastOffset, Number(table.readBigUInt64BE(at) & 0x00ff_ffff_ffff_fe00n));
    return { clusterBytes: 2 ** header.readUInt32BE(20), lastOffset };
  });
}
