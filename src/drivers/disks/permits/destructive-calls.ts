/**
 * The only calls that can destroy data in the files of VMs. Each needs a permit of the gate (`disk-gate.ts`), or is for
 * a file that has no such data. `test/disk-gate.test.ts` forbids these calls elsewhere.
 *
 * A permit names one path, and the calls of one step. If it is for a file, each call first checks that the path still
 * leads to the file that the gate has examined. It also tells the trace what kind of path it has really got.
 */

import { spawn } from "node:child_process";
import { once } from "node:events";
import { type FileHandle, lstat, open, readlink, rename, rm } from "node:fs/promises";

import { assert } from "../../../base/assert.ts";
import { UserError } from "../../../base/errors.ts";
import type { FileKind } from "../../../core/state-machine/model/disks/destruction.ts";
import type { Range } from "../../../core/state-machine/model/disks/volume-layout.ts";
import { ignore, logUnexpected } from "../../../base/os/expected-errors.ts";
import { examined, type ExaminedFile, examineFile } from "./examined-file.ts";

declare const issued: unique symbol;

/** `write` changes a file in place. `replace` renames another file over it. */
export type Call = "write" | "replace" | "remove";

export interface Permit {
  readonly [issued]: true;
  /** A file, or a directory with its content. Null: any path whose name shows that it has no data of a VM. */
  readonly path: string | null;
  readonly calls: readonly Call[];
  /** What the gate has found at the path. Absent for a directory. */
  readonly file?: ExaminedFile | undefined;
  /** Is called before each call that the permit covers. Absent if the step destroys no data. */
  readonly onCall?: ((file: FileKind) => void) | undefined;
}

const allCalls: readonly Call[] = ["write", "replace", "remove"];

/** For a file that has no data of a VM, or a draft with a name of its own. */
export const forTemporary = { path: null, calls: allCalls } as Permit;

/** For a draft that has the name of a volume or of its directory, and that no VM has yet. */
export function forDraft(path: string): Permit {
  return { path, calls: allCalls } as Permit;
}

/** For the completion of a patch that has its marker. The gate has permitted the fill that has written the marker. */
export function forMarkedPatch(path: string): Permit {
  return { path, calls: ["write"] as readonly Call[] } as Permit;
}

/** A volume, its snapshots, or the directory of a VM. */
const dataName = /(?:^|\/)(?:disk\.raw|snapshots|snapshots\/[^/]+\.raw|[\da-f]{8}-[\da-f-]{27}(?:\.\d+)?)$/;

/** Reads only the path, so that the result does not depend on the gate or on the caller. */
function kindOfFile(path: string): FileKind {
  if (/\/snapshots\/[^/]+\.raw$/.test(path)) return "snapshot";
  return path.endsWith("/disk.raw") ? "volume" : "other";
}

/** Must precede each call that destroys data. */
function usePermit(permit: Permit, call: Call, path: string): void {
  assertCovers(permit, call, path);
  permit.onCall?.(kindOfFile(path));
}

function assertCovers(permit: Permit, call: Call, path: string): void {
  assert(permit.calls.includes(call), "a permit is for one step");
  if (permit.path === null) return assert(!dataName.test(path), "only the gate permits a change of a disk or snapshot");
  const isInside = permit.file === undefined && path.startsWith(`${permit.path}/`) && !path.includes("/../");
  assert(path === permit.path || isInside, "a permit is for one path");
}

/** Must precede the first change. Throws if the file was written or replaced after the gate had examined it. */
export async function requireUnchanged({ path, file }: Permit): Promise<void> {
  if (path !== null && file !== undefined && (await examineFile(path)).version !== file.version) throw changed(path);
}

/** A step of several calls may have deleted the file already. */
async function requireSameFile({ file }: Permit, path: string): Promise<void> {
  if (file === undefined) return;
  const { kind, identity } = await examineFile(path);
  if (kind !== "absent" && identity !== file.identity) throw changed(path);
}

function changed(path: string): UserError {
  return new UserError("CONFLICT", `${path} is left as it is, because it has changed since it was examined`, {
    next: "Try again when no other program changes it.",
  });
}

/** Deletes a file, if it exists. Throws if a directory is in its place. */
export async function removeFile(permit: Permit, path: string): Promise<void> {
  usePermit(permit, "remove", path);
  await requireSameFile(permit, path);
  await rm(path, { force: true });
}

/** Deletes a file, or a directory with its content, if it exists. */
export async function removeTree(permit: Permit, path: string): Promise<void> {
  usePermit(permit, "remove", path);
  await requireSameFile(permit, path);
  await rm(path, { recursive: true, force: true });
}

/** Deletes the directory to which `link` points. The link stays. */
export async function removeLinkedTree(permit: Permit, link: string): Promise<void> {
  usePermit(permit, "remove", link);
  await rm(await readlink(link), { recursive: true, force: true });
}

export function removeTemporary(path: string): Promise<void> {
  return removeFile(forTemporary, path);
}

export async function renameOver(permit: Permit, from: string, to: string): Promise<void> {
  usePermit(permit, "replace", to);
  await requireSameFile(permit, to);
  await rename(from, to);
}

/** Replaces no file and no link. The kernel refuses to replace a directory that has content. */
export async function renameToFreeName(from: string, to: string): Promise<void> {
  if ((await lstat(to).catch(ignore("absent")))?.isDirectory() === false)
    throw Object.assign(new Error(`EEXIST: file already exists, rename to '${to}'`), {
      code: "EEXIST",
      syscall: "rename",
    });
  await rename(from, to);
}

export async function openToChange(permit: Permit, path: string, flags: string | number): Promise<FileHandle> {
  usePermit(permit, "write", path);
  const file = await open(path, flags, 0o600);
  if (permit.file === undefined) return file;
  try {
    const { identity, bytes } = examined(await file.stat({ bigint: true }));
    const isCreated = permit.file.kind === "absent" && bytes === 0;
    if (identity !== permit.file.identity && !isCreated) throw changed(path);
    return file;
  } catch (error) {
    await file.close();
    throw error;
  }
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
  return changeFile(forDraft(path), path, "r+", async (file) => {
    if ((await file.stat()).size >= bytes) return;
    await file.truncate(bytes);
    await file.sync();
  });
}

/** Creates an empty file unless there is one, which needs no permit. Returns its size. */
export function createUnlessPresent(path: string): Promise<number> {
  return changeFile(forDraft(path), path, "a", async (file) => (await file.stat()).size);
}

/**
 * Makes a range of a file from `openToChange` a hole, and syncs the file. `prefix` is a command that runs the program
 * for that. Returns false if the file system cannot do that.
 */
export async function punchHole(
  file: FileHandle,
  position: number,
  length: number,
  prefix: readonly string[] = [],
): Promise<boolean> {
  const range = ["--offset", String(position), "--length", String(length)];
  const [program = "", ...args] = [...prefix, "fallocate", "--punch-hole", ...range, "/proc/self/fd/3"];
  try {
    const [code] = await once(spawn(program, args, { stdio: ["ignore", "ignore", "ignore", file.fd] }), "exit");
    // It exits with 1 if the file system has no holes.
    if (code !== 0 && code !== 1) logUnexpected(new Error(`fallocate has ended with ${String(code)}`));
    return code === 0;
  } catch (error) {
    logUnexpected(error);
    return false;
  }
}

/** Makes these ranges holes, durably. Returns false if the file system cannot do that. */
export async function punchRanges(permit: Permit, path: string, ranges: readonly Range[]): Promise<boolean> {
  if (ranges.length === 0) return true;
  return changeFile(permit, path, "r+", async (file) => {
    for (const { offsetMib, diskMib } of ranges)
      if (!(await punchHole(file, offsetMib * 2 ** 20, diskMib * 2 ** 20))) return false;
    return true;
  });
}
