/**
 * Changes the file of a replica in place, as one atomic step (`spec/Resync.tla`). A patch has all that turns
 * the copy into the volume of one later moment. Applying it again does no harm.
 *
 *     receive ─► sync the patch ─► write the marker ─► apply ─► sync the copy ─► remove the marker ─► delete the patch
 *     └──── the copy is unchanged ─────────────┘ └─ the copy may be a mixture ─┘
 *
 *     disk.raw.patch/chunks, blocks.qcow2    the content (`patch-files.ts`); the blocks are newer than the chunks
 *     disk.raw.patch/complete.json           the marker; without it, the directory is only a draft (`patch-draft.ts`)
 *
 * So all that reads, names or replaces the file calls `completePatch` first, mostly through `inspectVolume`.
 */

import { execFile } from "node:child_process";
import { randomUUID } from "node:crypto";
import { type FileHandle, open, readdir, readFile, stat, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { promisify } from "node:util";

import { present } from "../../../base/assert.ts";
import { UserError } from "../../../base/errors.ts";
import { parseJson } from "../../../base/json.ts";
import { SerialQueues } from "../../../base/serial-queue.ts";
import { logUnexpected, recover } from "../../../base/os/expected-errors.ts";
import { syncDirectory } from "../../../base/os/own-directory.ts";
import { writeWhole } from "../../../base/os/whole-file.ts";
import { writeAll } from "../../../base/os/write-all.ts";
import { chunkBytes, zeros } from "../volumes/chunk-reader.ts";
import { blockExtents, chunkExtents, damagedPatch, type Extent, readExactly } from "./patch-files.ts";
import { freeAt, isDiskFull, sparedBytes } from "../volumes/volume-transfer.ts";
import {
  forMarkedPatch,
  forTemporary,
  openToChange,
  type Permit,
  punchHole,
  requireUnchanged,
  removeFile,
  removeTemporary,
  removeTree,
} from "../permits/destructive-calls.ts";

export const patchFiles = { chunks: "chunks", blocks: "blocks.qcow2" } as const;
const markerFile = "complete.json";
const tokenPrefix = "permit-";
/** Amount of data after which the copy is synced, so that the log of the daemon never waits long for the disk. */
const syncEveryBytes = 64 * chunkBytes;

export interface PatchMarker {
  /** The size of the copy before and after the patch. */
  readonly formerBytes: number;
  readonly bytes: number;
  /** The numbers of extents in the two files. */
  readonly chunks: number;
  readonly blocks: number;
}

/** The keys are paths of copies. */
const queues = new SerialQueues<string>();
const progress = new Map<string, number>();

export function patchDirectory(volume: string): string {
  return `${volume}.patch`;
}

/** Returns a number that grows while a patch of this file is checked or applied. */
export function patchProgress(volume: string): number {
  return progress.get(volume) ?? 0;
}

/** Finishes a half-applied patch; false if there is none. May throw `DISK_FULL`, `DISK_FAILED` or a file error. */
export function completePatch(volume: string): Promise<boolean> {
  return withLock(volume, () => complete(volume));
}

/** Finishes a half-applied patch, then runs `work`. No patch can be committed meanwhile. */
export function whileWhole<T>(volume: string, work: () => Promise<T>): Promise<T> {
  return withLock(volume, () => complete(volume).then(work));
}

/** Runs `replace`, which replaces or deletes the file. First deletes a half-patched file that cannot be completed. */
export function replacingVolume<T>(permit: Permit, replace: () => Promise<T>): Promise<T> {
  const volume = present(permit.path ?? undefined, "a permit of the gate has a path");
  return withLock(volume, async () => {
    await complete(volume).catch(async (error: unknown) => {
      if (!(await hasMarker(volume))) throw error;
      // Order matters in a crash: a half-patched file must keep its marker, and the next file must not inherit it.
      await removeFile(permit, volume);
      await syncDirectory(dirname(volume));
      await removePatch(volume);
    });
    return replace();
  });
}

export function hasMarkedPatch(volume: string): Promise<boolean> {
  return withLock(volume, () => hasMarker(volume));
}

/** Deletes a patch that is not committed. */
export function removeDraft(volume: string): Promise<void> {
  return withLock(volume, async () => {
    if (!(await hasMarker(volume))) await removePatch(volume);
  });
}

/**
 * Commits and applies the patch, whose files must be durable. `requireOwnFile` runs under the lock, so that no hard
 * link to the file can be created after its check.
 */
export function commitPatch(
  permit: Permit,
  volume: string,
  marker: PatchMarker,
  requireOwnFile: () => Promise<void>,
): Promise<void> {
  return withLock(volume, async () => {
    await requireOwnFile();
    if (!permit.calls.includes("write"))
      throw new UserError("CONFLICT", "the copy of the disk has become a snapshot during its resync");
    await requireUnchanged(permit);
    const writtenBytes = await measure(volume, marker);
    if (marker.chunks + marker.blocks === 0 && marker.formerBytes === marker.bytes) return;
    // Each write may need a new block, in a hole or on a file system that never overwrites.
    await requirePatchSpace(volume, writtenBytes);
    await writeWhole(join(patchDirectory(volume), markerFile), JSON.stringify(marker), "durable");
    await apply(permit, volume, marker);
  });
}

export async function requirePatchSpace(volume: string, bytes: number): Promise<void> {
  if ((await freeAt(dirname(volume))) >= bytes + sparedBytes) return;
  const mib = Math.ceil((bytes + sparedBytes) / chunkBytes);
  throw new UserError(
    "DISK_FULL",
    `${dirname(volume)} has no free space for ${mib} MiB, which the changes of the disk need`,
    {
      next: "Free up space on this worker.",
    },
  );
}

function withLock<T>(volume: string, work: () => Promise<T>): Promise<T> {
  return queues.run(volume, () => work().finally(() => progress.delete(volume)));
}

/** Syncs the directory before it returns: a daemon may have died right after writing or removing the marker. */
async function hasMarker(volume: string): Promise<boolean> {
  const names = await readdir(patchDirectory(volume)).catch(recover(null, "absent"));
  if (names === null) return false;
  await syncDirectory(patchDirectory(volume));
  return names.includes(markerFile);
}

async function complete(volume: string): Promise<boolean> {
  if (!(await hasMarker(volume))) return false;
  await revokeTokens(volume);
  const marker = parseMarker(await readFile(join(patchDirectory(volume), markerFile), "utf8"));
  const { size } = await stat(volume);
  if (size !== marker.formerBytes && size !== marker.bytes) throw damagedPatch("they are for a file of another size");
  await measure(volume, marker);
  await apply(forMarkedPatch(volume), volume, marker);
  return true;
}

function parseMarker(text: string): PatchMarker {
  const marker = parseJson<PatchMarker>(text);
  if (marker && [marker.formerBytes, marker.bytes, marker.chunks, marker.blocks].every(Number.isSafeInteger))
    return marker;
  throw damagedPatch(`${markerFile} is malformed`);
}

type LayerWork = (file: FileHandle, extents: AsyncIterable<Extent>) => Promise<void>;

/** Calls `work` for each file of the patch, the older one first. */
async function forEachLayer(volume: string, marker: PatchMarker, work: LayerWork): Promise<void> {
  const layers = [
    { name: patchFiles.chunks, extentsOf: chunkExtents, count: marker.chunks },
    { name: patchFiles.blocks, extentsOf: blockExtents, count: marker.blocks },
  ];
  for (const { name, extentsOf, count } of layers) {
    const file = await open(join(patchDirectory(volume), name), "r").catch((error: NodeJS.ErrnoException) => {
      throw error.code === "ENOENT" ? damagedPatch(`${name} is missing`) : error;
    });
    await work(file, joined(volume, extentsOf(file, marker.bytes), count)).finally(() => file.close());
  }
}

/** Joins neighbours, data up to one chunk. Throws at the end unless there were `count` extents. */
async function* joined(volume: string, extents: AsyncIterable<Extent>, count: number): AsyncGenerator<Extent> {
  let run: Extent | undefined;
  let found = 0;
  for await (const extent of extents) {
    found += 1;
    progress.set(volume, patchProgress(volume) + 1);
    if (run !== undefined && continues(run, extent)) {
      run = { ...run, length: run.length + extent.length };
      continue;
    }
    if (run !== undefined) yield run;
    run = extent;
  }
  if (found !== count) throw damagedPatch(`${found} of ${count} ranges are there`);
  if (run !== undefined) yield run;
}

function continues(run: Extent, next: Extent): boolean {
  if (next.position !== run.position + run.length) return false;
  if (run.offset === null) return next.offset === null;
  return next.offset === run.offset + run.length && run.length + next.length <= chunkBytes;
}

/** Short ranges of zeros are written instead, because punching a hole needs a child process. */
function becomesHole({ offset, length }: Extent): boolean {
  return offset === null && length >= chunkBytes;
}

/** Returns how many bytes the patch writes. Throws unless it is whole. */
async function measure(volume: string, marker: PatchMarker): Promise<number> {
  let bytes = 0;
  await forEachLayer(volume, marker, async (_file, extents) => {
    for await (const extent of extents) if (!becomesHole(extent)) bytes += extent.length;
  });
  return bytes;
}

async function apply(permit: Permit, volume: string, marker: PatchMarker): Promise<void> {
  const copy = await openToChange(permit, volume, "r+");
  try {
    if ((await copy.stat()).size < marker.bytes) await copy.truncate(marker.bytes);
    await forEachLayer(volume, marker, (file, extents) => writeExtents(volume, copy, file, extents));
    await copy.sync();
  } catch (error) {
    if (!isDiskFull(error)) throw error;
    throw new UserError("DISK_FULL", `${dirname(volume)} has no free space to complete the resync of ${volume}`, {
      next: "Free up space on this worker. The resync is completed before the disk is used.",
    });
  } finally {
    await copy.close();
  }
  await removePatch(volume);
}

async function writeExtents(volume: string, copy: FileHandle, file: FileHandle, extents: AsyncIterable<Extent>) {
  const buffer = Buffer.allocUnsafe(chunkBytes);
  const token = join(patchDirectory(volume), `${tokenPrefix}${randomUUID()}`);
  let unsyncedBytes = 0;
  for await (const extent of extents) {
    if (becomesHole(extent) && (await punchExtent(copy, volume, token, extent))) continue;
    for (let done = 0; done < extent.length; done += chunkBytes) {
      const length = Math.min(chunkBytes, extent.length - done);
      const data = (extent.offset === null ? zeros : buffer).subarray(0, length);
      if (extent.offset !== null) await readExactly(file, data, extent.offset + done);
      await writeAll(copy, data, extent.position + done);
      progress.set(volume, patchProgress(volume) + 1);
      unsyncedBytes += length;
      if (unsyncedBytes < syncEveryBytes) continue;
      await copy.datasync();
      unsyncedBytes = 0;
    }
  }
}

/**
 * Returns false if the file system cannot do that. The program may outlive a killed daemon. So it holds a lock on the
 * patch, and does nothing once its token is revoked.
 */
async function punchExtent(copy: FileHandle, volume: string, token: string, extent: Extent): Promise<boolean> {
  const script = 'test -e "$1" && shift && exec "$@"';
  try {
    await writeFile(token, "", { mode: 0o600 });
  } catch (error) {
    logUnexpected(error);
    return false;
  }
  return punchHole(copy, extent.position, extent.length, ["flock", lockOf(volume), "sh", "-c", script, "sh", token]);
}

/** Afterwards, no program of an earlier attempt changes the copy. */
async function revokeTokens(volume: string): Promise<void> {
  const directory = patchDirectory(volume);
  for (const name of await readdir(directory))
    if (name.startsWith(tokenPrefix))
      await promisify(execFile)("flock", [lockOf(volume), "rm", "-f", "--", join(directory, name)]);
}

function lockOf(volume: string): string {
  return join(patchDirectory(volume), patchFiles.chunks);
}

/** Durably removes the marker first, because applying a partly deleted patch would corrupt the replica. */
async function removePatch(volume: string): Promise<void> {
  const directory = patchDirectory(volume);
  const marker = join(directory, markerFile);
  if (await stat(marker).then(() => true, recover(false, "absent"))) {
    await removeTemporary(marker);
    await syncDirectory(directory);
  }
  await removeTree(forTemporary, directory);
}
