/** What `snapshots/NAME.json` says about a snapshot. Snapshots of earlier releases have no such file. */

import { UserError } from "../../../base/errors.ts";
import { disksOf, rangesOf, usedMib, type Volume } from "../../../core/state-machine/model/disks/volume-layout.ts";
import { type VolumeContent, withTail } from "../../../core/state-machine/model/disks/layout-note.ts";

export interface SnapshotDescription {
  /** The disks of the VM at that time. */
  readonly layout: Volume;
  /** Size of the file, without what belongs to no disk. Release 0.5.0 has left it out for files that it set aside. */
  readonly bytes?: number;
}

/** Throws a TypeError if a part is missing. */
function isPlausible({ layout, bytes = 0 }: SnapshotDescription): boolean {
  const ranges = [...rangesOf(layout), ...disksOf(layout).flatMap(({ former = [] }) => former)];
  const numbers = [bytes, layout.diskMib, ...ranges.flatMap(({ offsetMib, diskMib }) => [offsetMib, diskMib])];
  return (
    numbers.every((number) => Number.isSafeInteger(number) && number >= 0) &&
    disksOf(layout).every(({ name }) => typeof name === "string")
  );
}

/** Returns undefined for a text that is empty or damaged. The snapshot is then restored like a former one. */
export function parseDescription(text: string): SnapshotDescription | undefined {
  try {
    const description = JSON.parse(text) as SnapshotDescription;
    return isPlausible(description) ? description : undefined;
  } catch {
    // The text is no JSON, or has another shape.
    return undefined;
  }
}

/** Returns how a snapshot is read, also one that was enlarged, or is of an enlarged file. Undefined if not known. */
export function contentOfSnapshot(snapshot: {
  readonly bytes: number;
  readonly description?: SnapshotDescription | undefined;
}): VolumeContent | undefined {
  const { description } = snapshot;
  const bytes = Math.min(snapshot.bytes, description?.bytes ?? Infinity);
  return description && { layout: withTail(description.layout, bytes), bytes };
}

/** Returns the size of the disks in a snapshot. Its file is larger if a disk was deleted or relocated. */
export function diskBytesOf(snapshot: Parameters<typeof contentOfSnapshot>[0]): number {
  const layout = contentOfSnapshot(snapshot)?.layout;
  return layout?.disks === undefined ? snapshot.bytes : Math.min(snapshot.bytes, usedMib(layout) * 2 ** 20);
}

/** Throws if the file of a snapshot has lost its end. */
export function requireWholeSnapshot(snapshot: {
  readonly name: string;
  readonly bytes: number;
  readonly description?: SnapshotDescription | undefined;
}): void {
  const { name, bytes, description } = snapshot;
  if (bytes >= (description?.bytes ?? 0)) return;
  throw new UserError("DISK_FAILED", `snapshot ${name} is truncated: it has ${bytes} of ${description?.bytes} bytes`, {
    next: "Nothing was changed. Use another snapshot, or a backup.",
  });
}

/** Returns the name of a snapshot that blixard takes by itself, such as `before-2026-10-01-14-30-00`. */
export function datedName(prefix: string, date = new Date()): string {
  return `${prefix}-${date.toISOString().slice(0, 19).replaceAll(/[:T]/g, "-")}`;
}
