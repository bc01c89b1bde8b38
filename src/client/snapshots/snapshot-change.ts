/** Creates, restores, moves or deletes a snapshot, and follows the work of the worker. */

import { UserError } from "../../base/errors.ts";
import type { SnapshotProgress } from "../../transport/messages.generated.ts";
import type { DaemonSession } from "../session/daemon-session.ts";
import { shareDone } from "../session/progress.ts";
import { rollbackNotes } from "./snapshot-notes.ts";

export interface SnapshotChange {
  readonly name: string;
  readonly snapshot: string;
  readonly action: "create" | "restore" | "delete" | "move";
  readonly expectedUuid?: string;
  readonly expectedCreatedMs?: number;
}

/** Returns what a rollback would do to deleted and newer disks. The rollback itself reports an unknown snapshot. */
export async function effectsOfRollback(
  daemon: DaemonSession,
  name: string,
  label: string,
): Promise<readonly string[]> {
  const { snapshots } = await daemon.read((client, options) => client.vm.listSnapshots({ name }, options));
  const found = snapshots.find(({ snapshot, nodeName }) => [snapshot, `${snapshot}@${nodeName}`].includes(label));
  return found === undefined ? [] : rollbackNotes(found);
}

/** Resolves to the last message. */
export async function changeSnapshot(
  daemon: DaemonSession,
  change: SnapshotChange,
  progress = daemon.newProgress(),
): Promise<SnapshotProgress> {
  const moreTime = daemon.limitAdvice((limit) => `, and give more time with ${limit}`);
  const next = `An incomplete copy is not kept. See \`blixard snapshot list ${change.name}\`${moreTime}.`;
  try {
    for await (const seen of daemon.stream((client, options) => client.vm.changeSnapshot(change, options), { next })) {
      if (seen.done) return seen;
      if (seen.total > 0) progress.show(`copying the disk of VM ${change.name}`, shareDone(seen.bytes, seen.total));
    }
  } finally {
    progress.end();
  }
  throw new UserError("OUTCOME_UNKNOWN", "the daemon ended the stream before the snapshot was complete", {
    next: `See \`blixard snapshot list ${change.name}\`.`,
  });
}
