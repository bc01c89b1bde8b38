/**
 * The only calls that can destroy data in the files of VMs. Each needs a permit of the gate (`disk-gate.ts`), or is for
 * a file whose name shows that it has no such data. `test/disk-gate.test.ts` forbids these calls elsewhere.
 */

import { execFile } from "node:child_process";
import { type FileHandle, lstat, open, rename, rm } from "node:fs/promises";
import { promisify } from "node:util";

import { assert } from "../../base/assert.ts";
import type { Ground } from "../../machine/model/disks/destruction.ts";
import type { Range } from "../../machine/model/disks/volume-layout.ts";
import { ignore, isError, logUnexpected } from "../../system/expected-errors.ts";

declare const issued: unique symbol;

export interface Permit {
  readonly [issued]: true;
  readonly ground: Ground;
}

/** For a file that has no data of a VM, or a draft with a name of its own. */
export const forTemporary = { ground: "empty" } as Permit;

/** For a draft that has the name of a volume, in a directory that no VM has yet. */
export const forDraft = { ground: "empty" } as Permit;

/** For the completion of a patch that has its marker. The gate has permitted the fill that has written the marker. */
export const forMarkedPatch = { ground: "patch" } as Permit;

/** A volume, its snapshots, or the directory of a VM. */
const dataName = /(?:^|\/)(?:disk\.raw|snapshots|snapshots\/[^/]+\.raw|[\da-f]{8}-[\da-f-]{27}(?:\.\d+)?)$/;

function assertCovers(permit: Permit, path: string): void {
  assert(permit !== forTemporary || !dataName.test(path), "only the gate permits a change of a disk or a snapshot");
}

/** Deletes a file, if it exists. Throws if a directory is in its place. */
export async function removeFile(permit: Permit, path: string): Promise<void> {
  assertCovers(permit, path);
  await rm(path, { force: true });
}

/** Deletes a file, or a directory with its content, if it exists. */
export async function removeTree(permit: Permit, path: string): Promise<void> {
  assertCovers(permit, path);
  await rm(path, { recursive: true, force: true });
}

export function removeTemporary(path: string): Promise<void> {
  return removeFile(forTemporary, path);
}

export async function renameOver(permit: Permit, from: string, to: string): Promise<void> {
  assertCovers(permit, to);
  await rename(from, to);
}

/** Replaces no file. The kernel refuses to replace a directory that has content. */
export async function renameToFreeName(from: string, to: string): Promise<void> {
  if ((await lstat(to).catch(ignore("absent")))?.isFile() === true)
    throw Object.assign(new Error(`EEXIST: file already exists, rename to '${to}'`), {
      code: "EEXIST",
      syscall: "rename",
    });
  await rename(from, to);
}

export async function openToChange(permit: Permit, path: string, flags: string | number): Promise<FileHandle> {
  assertCovers(permit, path);
  return open(path, flags, 0o600);
}

export async function changeFile<T>(
  permit: Permit,
  path: string,
  flags: string | number,
  change: (file: FileHandle) => Promise<T>,
): Promise<T> {
  const file = await openToChange(permit, path, flags);
  return change(file).finally(() => file.close());
}

/** Enlarges a file durably. It never shrinks, so this needs no permit. */
export function enlargeFile(path: string, bytes: number): Promise<void> {
  return changeFile(forDraft, path, "r+", async (file) => {
    if ((await file.stat()).size >= bytes) return;
    await file.truncate(bytes);
    await file.sync();
  });
}

/** Returns the command that makes a range a hole, and syncs the file. It exits with 1 if there are no holes. */
export function punchCommand(permit: Permit, path: string, position: number, length: number): readonly string[] {
  assertCovers(permit, path);
  return ["fallocate", "--punch-hole", "--offset", String(position), "--length", String(length), "--", path];
}

/** Makes these ranges holes, durably. Returns false if the file system cannot do that. */
export async function punchRanges(permit: Permit, path: string, ranges: readonly Range[]): Promise<boolean> {
  const commands = ranges.map(({ offsetMib, diskMib }) =>
    punchCommand(permit, path, offsetMib * 2 ** 20, diskMib * 2 ** 20),
  );
  try {
    for (const [program = "", ...args] of commands) await promisify(execFile)(program, args);
    return true;
  } catch (error) {
    if (!isError(error, 1)) logUnexpected(error);
    return false;
  }
}
