/** Steps that the tests of volumes share. A *mark* is a text at the beginning of a MiB. */

import { randomUUID } from "node:crypto";
import type { VmSpec } from "../../../src/core/state-machine/model/records.ts";
import { withLargerRange, withNewDisk } from "../../../src/core/state-machine/model/disks/vm-disks.ts";
import { disksOf, type Volume } from "../../../src/core/state-machine/model/disks/volume-layout.ts";
import type { PointInTimeView } from "../../../src/drivers/disks/snapshots/point-in-time-view.ts";
import type { DiskChunk } from "../../../src/drivers/disks/volumes/incoming-volume.ts";
import type { Rollback, VolumeStore } from "../../../src/drivers/disks/volumes/volume-store.ts";
import { isZero } from "../../../src/drivers/disks/volumes/chunk-reader.ts";
import { hashOf } from "../../../src/drivers/disks/volumes/volume-transfer.ts";

export const mebibyte = 1024 * 1024;
export const quietly = { onBytes: (): void => undefined };

/** Texts by the number of their MiB. All other chunks have only zeros. */
export type Markers = Readonly<Record<number, string>>;

export const sized = (diskMib: number): VmSpec => ({ diskMib }) as VmSpec;

export const withDisk = (spec: VmSpec, name: string, diskMib: number): VmSpec => withNewDisk(spec, { name, diskMib });

export function withLarger(spec: VmSpec, name: string, diskMib: number): VmSpec {
  const disk = disksOf(spec).find((one) => one.name === name)!;
  return { ...spec, ...withLargerRange(spec, disk, diskMib) };
}

export function withoutDisk(spec: VmSpec, name: string): VmSpec {
  return { ...spec, disks: disksOf(spec).filter((disk) => disk.name !== name) };
}

/** Returns `diskMib` with these marks. */
export function contentOf(diskMib: number, markers: Markers): Buffer {
  const content = Buffer.alloc(diskMib * mebibyte);
  for (const [chunkIndex, text] of Object.entries(markers)) content.write(text, Number(chunkIndex) * mebibyte);
  return content;
}

/** Reads the whole hold, checks it, and releases it. */
export async function markersIn(opening: PointInTimeView | Promise<PointInTimeView>): Promise<Markers> {
  const view = await opening;
  try {
    const markers: Record<number, string> = {};
    for (let chunkIndex = 0; chunkIndex * mebibyte < view.bytes; chunkIndex += 1) {
      const chunk = await view.read(chunkIndex, view.bytes);
      if (!isZero(chunk)) markers[chunkIndex] = chunk.toString("latin1", 0, chunk.indexOf(0));
    }
    await view.check();
    return markers;
  } finally {
    await view.release();
  }
}

export const markersOf = (store: VolumeStore): Promise<Markers> => markersIn(store.openView(() => false));

export async function takeSnapshot(store: VolumeStore, name: string, layout: Volume): Promise<void> {
  const view = await store.openView(() => false);
  await store.createSnapshot(name, { ...view }, { ...quietly, layout }).finally(() => view.release());
}

export async function snapshotNames(store: VolumeStore): Promise<readonly string[]> {
  return (await store.listSnapshots()).map(({ name }) => name);
}

/** The VM has the disks `layout`, and the snapshot has the same unless `changes` says otherwise. */
export function rollbackTo(snapshot: string, layout: Volume, changes: Partial<Rollback> = {}): Rollback {
  const former = `before-${randomUUID()}`;
  return { ...quietly, snapshot, saved: layout, former, layout, present: () => layout, announce() {}, ...changes };
}

export async function chunkOf(chunkIndex: number, text: string): Promise<DiskChunk> {
  const data = contentOf(1, { 0: text });
  return { place: chunkIndex, data, sha256: await hashOf(data) };
}
