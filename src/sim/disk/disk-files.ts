/**
 * Reads and writes the files of the real storage. After a simulated crash, the files are restored as the crash leaves
 * them.
 */

import { mkdir, readdir, readFile, rm, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { fallBack, ignore } from "../../base/os/expected-errors.ts";
import type { Chance } from "../world/chance.ts";

/** A disk writes sectors of this size atomically, in any order. */
const sectorBytes = 512;

/** File contents by path below the directory. */
export type DiskFiles = ReadonlyMap<string, Buffer>;

const wal = "blixard.db-wal";
/**
 * The header of the WAL is synced before the first frame is written. (File format: https://sqlite.org/walformat.html)
 */
const walHeadBytes = 32;

const isLog = (name: string): boolean => name.startsWith("log/");
const isRows = (name: string): boolean => name.startsWith("rows/");

async function filesIn(directory: string, below: string): Promise<readonly string[]> {
  const names = await readdir(join(directory, below)).catch(fallBack([], "absent"));
  return names.sort().map((name) => `${below}/${name}`);
}

/** Reads all files that survive the end of the process. */
export async function readDiskFiles(directory: string): Promise<DiskFiles> {
  const names = [
    "blixard.db",
    wal,
    "mark",
    ...(await filesIn(directory, "log")),
    ...(await filesIn(directory, "rows")),
  ];
  const files = await Promise.all(
    names.map(async (name) => [name, await readFile(join(directory, name)).catch(ignore("absent"))] as const),
  );
  return new Map(files.flatMap(([name, content]) => (content === undefined ? [] : [[name, content]])));
}

/** Replaces the storage files in the directory by `files`. */
export async function writeDiskFiles(directory: string, files: DiskFiles): Promise<void> {
  for (const name of ["blixard.db", wal, "blixard.db-shm", "mark", "log", "rows"])
    await rm(join(directory, name), { recursive: true, force: true });
  for (const [name, content] of files) {
    await mkdir(dirname(join(directory, name)), { recursive: true, mode: 0o700 });
    await writeFile(join(directory, name), content, { mode: 0o600 });
  }
}

/**
 * Returns a state between `before` and `after` in which no write is complete. Either the log is torn and the database
 * not yet written, or the database is torn; the latter only if the log is unchanged or not valid without the database
 * (`together`). Row files are complete before the database refers to them, and are deleted after it has stopped doing
 * so.
 */
export function tornFiles(before: DiskFiles, after: DiskFiles, together: boolean, chance: Chance): DiskFiles {
  const was = (name: string): Buffer => before.get(name) ?? Buffer.alloc(0);
  const changed = [...after].filter(([name, content]) => !was(name).equals(content)).map(([name]) => name);
  const tearsLog = changed.some(isLog) && (!together || !changed.includes(wal) || chance.happens(0.5));
  const torn = new Map(tearsLog ? before : [...[...before].filter(([name]) => isRows(name)), ...after]);
  for (const [name, content] of after) {
    if (tearsLog && isLog(name)) torn.set(name, tornFile(was(name), content, chance));
    if (!tearsLog && name === wal) torn.set(name, tornFile(was(name), content, chance, walHeadBytes));
  }
  return torn;
}

/** Flips one bit in the used part of the files, without the zeros at their ends. `lot` in [0, 1) selects the bit. */
export function flipBit(files: DiskFiles, lot: number): DiskFiles {
  const used = [...files]
    .filter(([name]) => name !== "mark")
    .map(([name, content]) => [name, content.findLastIndex((byte) => byte !== 0) + 1] as const);
  let bit = Math.floor(lot * used.reduce((sum, [, bytes]) => sum + bytes, 0) * 8);
  for (const [name, bytes] of used) {
    if (bit < bytes * 8) {
      const content = Buffer.from(files.get(name) ?? []);
      content[bit >> 3] = (content[bit >> 3] ?? 0) ^ (1 << (bit & 7));
      return new Map([...files, [name, content]]);
    }
    bit -= bytes * 8;
  }
  return files;
}

/**
 * Returns `after` with some of the changed sectors as in `before`. At least one is reverted, so that the write is torn.
 * The first `headBytes` were synced earlier and stay. If nothing has changed, returns a copy of `after`.
 */
export function tornFile(before: Buffer, after: Buffer, chance: Chance, headBytes = 0): Buffer {
  const torn = Buffer.from(after);
  const old = Buffer.alloc(after.length);
  before.copy(old);
  after.copy(old, 0, 0, headBytes);
  const changed: number[] = [];
  for (let at = 0; at < after.length; at += sectorBytes) {
    if (!old.subarray(at, at + sectorBytes).equals(after.subarray(at, at + sectorBytes))) changed.push(at);
  }
  if (changed.length === 0) return torn;
  const reverted = changed.filter(() => chance.happens(0.5));
  for (const at of reverted.length === 0 ? [chance.pick(changed)] : reverted) old.copy(torn, at, at, at + sectorBytes);
  return torn;
}
