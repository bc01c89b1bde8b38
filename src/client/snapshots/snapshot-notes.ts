/** What users must know about the snapshots of a VM. */

import type { SnapshotView, UnreachableWorker, WorkerView } from "../../transport/messages.generated.ts";

/** Says what a rollback to this snapshot does to the disks that were deleted or added since. */
export function rollbackNotes({ deletedDisks, restoredNames, newerDisks }: SnapshotView): readonly string[] {
  return [
    ...deletedDisks.map((disk, index) => {
      const name = restoredNames[index] ?? disk;
      return `disk ${disk} was deleted after the snapshot, and comes back${name === disk ? "" : ` as ${name}`}`;
    }),
    ...newerDisks.map((disk) => `disk ${disk} is newer than the snapshot, and keeps its content`),
  ];
}

/** Says that the list lacks the snapshots of a worker. */
export function unreachableNote({ nodeName, snapshots, reason, hasAnswered }: UnreachableWorker): string {
  if (hasAnswered)
    return snapshots.length === 0
      ? `the list may be incomplete: on worker ${nodeName}, ${reason}`
      : `the list is incomplete: worker ${nodeName} stores ${snapshots.join(", ")}, but ${reason}`;
  return snapshots.length === 0
    ? `the list may be incomplete: worker ${nodeName} does not answer`
    : `the list is incomplete: worker ${nodeName} does not answer, and stores ${snapshots.join(", ")}`;
}

/** Returns a sentence for each snapshot that a drain leaves behind. */
export function stayingSnapshots({ name, admin, drain, leftSnapshots }: WorkerView): readonly string[] {
  // The other drains move no snapshots.
  if ((drain?.by ?? "operator") !== "operator") return [];
  return leftSnapshots
    .filter(({ obstacle }) => admin !== "active" && obstacle !== "")
    .map(({ vm, snapshot, obstacle }) => `snapshot ${snapshot} of VM ${vm} stays on ${name}: ${obstacle}`);
}
