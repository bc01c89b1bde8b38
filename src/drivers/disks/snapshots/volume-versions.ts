/** Reads all that a volume has, for a copy into another store. */

import type { PointInTimeView } from "./point-in-time-view.ts";
import type { CopyOptions, VolumeSnapshot } from "./volume-snapshots.ts";
import type { VolumeStore } from "../volumes/volume-store.ts";

/**
 * Calls `copy` for each snapshot, the oldest first, and last for the volume itself, whose `snapshot` is null.
 * Neighbours in this order mostly differ little. `options` gets the progress of the whole.
 */
export async function forEachVersion(
  source: VolumeStore,
  { onBytes, signal }: CopyOptions,
  copy: (view: PointInTimeView, snapshot: VolumeSnapshot | null, options: CopyOptions) => Promise<void>,
): Promise<void> {
  const snapshots = (await source.listSnapshots()).toSorted((one, other) => one.createdMs - other.createdMs);
  const total = snapshots.reduce((sum, { bytes }) => sum + bytes, await source.size());
  let done = 0;
  for (const snapshot of [...snapshots, null]) {
    signal?.throwIfAborted();
    const view = await (snapshot === null ? source.openView(() => false) : source.openSnapshotView(snapshot.name));
    try {
      await copy(view, snapshot, { onBytes: (bytes) => onBytes(done + Math.min(bytes, view.bytes), total), signal });
    } finally {
      await view.release();
    }
    done += view.bytes;
  }
}
