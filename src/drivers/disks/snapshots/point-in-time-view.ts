/**
 * The volume of a VM as it is at one point in time. The view can be read until it is released, while the VM continues.
 * For a stopped VM, it is the volume file itself; every read checks that the file has not changed. For a running VM, it
 * is a reflink copy, or a view that the driver provides.
 */

import { open, stat } from "node:fs/promises";
import { dirname, join } from "node:path";

import { UserError } from "../../../base/errors.ts";
import { chunkBytes, ChunkReader } from "../volumes/chunk-reader.ts";
import { completePatch } from "../copies/volume-patch.ts";
import { type ChunkSource, syncVolume } from "../volumes/volume-transfer.ts";
import type { SnapshotDescription } from "./snapshot-description.ts";
import { canReflink, reflinkFile } from "./reflink.ts";
import { removeTemporary } from "../permits/destructive-calls.ts";

/** Asks the driver to track the guest's writes between the backups of a series. */
export interface WriteTracking {
  readonly series: string;
  /** Unique id of this point-in-time view. */
  readonly id: string;
  /** Id of the view of the earlier backup on which this one builds, or "". */
  readonly since: string;
  /** Whether the tracking survives a clean stop and a live migration. */
  readonly lasts?: boolean;
}

/** Dirty bitmaps of what the guest has written since its backups. A live migration transfers them. */
export interface BitmapTracker {
  /** Drops all bitmaps, so that the next backups compare hashes. */
  forget(): Promise<void>;
  /** Call at the source before `send`, and call the result after it for the bitmaps (maybe empty). Neither rejects. */
  depart(): Promise<() => Promise<Uint8Array>>;
  /** At the target, after `receive`. The guest must not continue before this has resolved. */
  arrive(bitmaps: Uint8Array): Promise<void>;
}

export interface PointInTimeView extends ChunkSource {
  readonly bytes: number;
  /** A bit for each chunk, which is set if the chunk may differ from the view `since`. Absent if that is not known. */
  readonly changed?: Uint8Array;
  /** Throws if the content has changed since the point in time. */
  check(): Promise<void>;
  /** Creates a reflink copy of this content. Returns false and creates nothing if that is impossible. */
  reflinkTo?(path: string): Promise<boolean>;
  /** Turns this view into a snapshot of its volume without a copy. Only the store that opened the view calls it. */
  keepAs?(name: string, description: SnapshotDescription): Promise<void>;
  release(): Promise<void>;
}

/** Runs `capture` while the file systems in the guest are frozen, if possible. */
export type AtPoint = (capture: () => Promise<void>) => Promise<void>;

/** Opens a view of the volume of a stopped VM. `isInUse` returns whether the VM runs now. */
export async function openOfflineView(path: string, isInUse: () => boolean): Promise<PointInTimeView> {
  await completePatch(path);
  await syncVolume(path);
  const before = await stat(path, { bigint: true });
  const reader = await ChunkReader.open(path);
  return {
    bytes: Number(before.size),
    read: (chunkIndex, total) => reader.read(chunkIndex, total),
    nextData: reader.nextData,
    async check() {
      // A resync may have failed halfway just before the view was opened. Completing it changes the mtime.
      await completePatch(path);
      const now = await stat(path, { bigint: true });
      if (!isInUse() && now.ino === before.ino && now.mtimeNs === before.mtimeNs && now.size === before.size) return;
      throw startedMeanwhile();
    },
    reflinkTo: (to) => reflinkFile(path, to),
    release: () => reader.close(),
  };
}

export function startedMeanwhile(): UserError {
  return new UserError("CONFLICT", "the VM was started while its disk was read", { next: "Run the command again." });
}

/**
 * Opens a view of a running VM's volume as a reflink copy. `atPoint` runs `capture` while the file systems in the guest
 * are frozen, if possible. Returns null if the file system cannot reflink this file.
 */
export async function openReflinkView(path: string, atPoint: AtPoint): Promise<PointInTimeView | null> {
  if (!(await canReflink(dirname(path)))) return null;
  const copy = join(dirname(path), "held.copy");
  await removeTemporary(copy); // a former daemon may have left it
  // A reflink first writes back dirty pages while the guest waits. Sync now, so that few are left.
  await syncVolume(path);
  try {
    let isReflinked = false;
    await atPoint(async () => void (isReflinked = await reflinkFile(path, copy)));
    if (!isReflinked) return null;
    const file = await open(copy, "r");
    // The open file has no name, so nothing is left of it when this process ends.
    const content = `/proc/self/fd/${file.fd}`;
    // A backup may want only single chunks.
    const reader = await ChunkReader.open(content, chunkBytes);
    return {
      bytes: (await file.stat()).size,
      read: (chunkIndex, total) => reader.read(chunkIndex, total),
      nextData: reader.nextData,
      check: () => Promise.resolve(),
      reflinkTo: (to) => reflinkFile(content, to),
      async release() {
        await reader.close();
        await file.close();
      },
    };
  } finally {
    await removeTemporary(copy);
  }
}
