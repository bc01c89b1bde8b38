/** Reads all that a volume has, for a copy into another store. */

import type { HeldVolume } from "./held-volume.ts";
import type { CopyOptions, VolumeSnapshot } from "./volume-snapshots.ts";
import type { VolumeStore } from "../volumes/volume-store.ts";

/**
 * Calls `copy` for each snapshot, the oldest first, and last for the volume itself, whose `snapshot` is null.
 * Neighbours in this order mostly differ little. `options` gets the progress of the whole.
 */
export async function forEachVersion(
  source: VolumeStore,
  { onBytes, signal }: CopyOptions,
  copy: (held: HeldVolume, snapshot: VolumeSnapshot | null, options: CopyOptions) => Promise<void>,
): Promise<void> {
  const snapshots = (await source.listSnapshots()).toSorted((one, other) => one.createdMs - other.createdMs);
  const total = snapshots.reduce((sum, { bytes }) => sum + bytes, await source.size());
  let done = 0;
  for (const snapshot of [...snapshots, null]) {
    signal?.throwIfAborted();
    const held = await (snapshot === null ? source.hold(() => false) : source.holdSnapshot(snapshot.name));
    try {
      await copy(held, snapshot, { onBytes: (bytes) => onBytes(done + Math.min(bytes, held.bytes), total), signal });
    } finally {
      await held.release();
    }
    done += held.bytes;
  }
}
