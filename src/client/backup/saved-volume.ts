/** The disks in a backup. Release 0.5.0 has also backed up files that another program had enlarged. */

import { lastDiskOf, withTail } from "../../core/state-machine/model/disks/layout-note.ts";
import { disksOf, type Range, type Volume } from "../../core/state-machine/model/disks/volume-layout.ts";
import type { VmSpec } from "../../core/state-machine/model/records.ts";
import { pieceBytes } from "./archive-format.ts";
import type { VmArchive } from "./vm-archive.ts";

/** Returns a specification that has all data of the archive, and the size of its volume. */
export function savedVolume(archive: VmArchive): { readonly spec: VmSpec; readonly bytes: number } {
  const { spec } = archive.head;
  const bytes = archive.fileOf("disk")?.bytes ?? 0;
  if (bytes <= spec.diskMib * pieceBytes) return { spec, bytes };
  const hasTail = [...archive.dataChunks("disk")].some((chunkIndex) => chunkIndex >= spec.diskMib);
  // Zeros are not worth a disk of their own.
  return hasTail || lastDiskOf(spec) !== undefined
    ? { spec: withTail(spec, bytes), bytes }
    : { spec, bytes: spec.diskMib * pieceBytes };
}

/** Returns where a saved volume has its disks. One that had grown may still be in a former range (`relocationsOf`). */
export function savedRanges(saved: Volume, savedMib: number): readonly (Range & { readonly name: string })[] {
  return disksOf(saved).map((disk) => {
    const { offsetMib, diskMib } = disk.former?.find(({ untilMib }) => savedMib < untilMib) ?? disk;
    return { name: disk.name, offsetMib, diskMib };
  });
}
