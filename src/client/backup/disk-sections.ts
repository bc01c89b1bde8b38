/** Decides which parts of a disk's point-in-time view a backup reads. The other parts come from the base backup. */

import type { VmSpec } from "../../core/state-machine/model/records.ts";
import type { HeldDisk } from "../../transport/messages.generated.ts";
import { type ArchiveHead, pieceBytes } from "./archive-format.ts";

export interface Section {
  readonly first: number;
  readonly count: number;
  readonly isRead: boolean;
}

type View = Pick<HeldDisk, "uuid" | "spec" | "bytes" | "since" | "changed">;
type Base = Pick<ArchiveHead, "id" | "uuid" | "spec" | "files">;

/** Returns sections that cover the disk, in order. */
export function* sectionsOf(view: View, base: Base | null): Generator<Section> {
  const pieces = Math.ceil(view.bytes / pieceBytes);
  const isKnown = base !== null && knowsChanges(view, base);
  const isRead = (chunkIndex: number): boolean =>
    ((view.changed[chunkIndex >> 3] ?? 0) & (1 << (chunkIndex & 7))) !== 0;
  if (!isKnown) return yield { first: 0, count: pieces, isRead: true };
  for (let first = 0, count = 1; first < pieces; first += count) {
    count = 1;
    while (first + count < pieces && isRead(first + count) === isRead(first)) count += 1;
    yield { first, count, isRead: isRead(first) };
  }
}

/** The worker must know the writes since exactly this base, and the volume must still have the same disks. */
function knowsChanges({ uuid, spec, bytes, since, changed }: View, base: Base): boolean {
  const layoutOf = ({ diskMib, disks }: VmSpec): string => JSON.stringify([diskMib, disks]);
  return (
    since === base.id &&
    uuid === base.uuid &&
    changed.length === Math.ceil(bytes / pieceBytes / 8) &&
    base.files.some((file) => file.part === "disk" && file.bytes === bytes) &&
    layoutOf(JSON.parse(spec) as VmSpec) === layoutOf(base.spec)
  );
}
