/** Says which snapshots and copies a command deletes or leaves behind. */

import type { WorkerView } from "../../transport/messages.generated.ts";
import type { DaemonSession } from "../session/daemon-session.ts";

/** Returns sentences about the snapshots and the last copies that are lost with these nodes, by name or id. */
export async function lossByRemoval(daemon: DaemonSession, nodes: readonly string[]): Promise<readonly string[]> {
  const { workers } = await daemon.read((client, options) => client.worker.list({}, options));
  return workers
    .filter(({ nodeId, name }) => nodes.some((one) => one === nodeId || one === name))
    .flatMap((worker) => [...lostSnapshots(worker), ...lostCopies(worker)]);
}

function lostSnapshots({ name, leftSnapshots, snapshotCount }: WorkerView): readonly string[] {
  if (leftSnapshots.length === 0) return [];
  const named = leftSnapshots.map(({ vm, snapshot }) => `${snapshot} of VM ${vm}`).join(", ");
  const more = snapshotCount > leftSnapshots.length ? ` and ${snapshotCount - leftSnapshots.length} more` : "";
  return [`these snapshots are lost with worker ${name}: ${named}${more}; their files remain in its data directory`];
}

function lostCopies({ name, lastCopies }: WorkerView): readonly string[] {
  if (lastCopies.length === 0) return [];
  const vms = lastCopies.join(", ");
  return [
    `worker ${name} may have data of these VMs that no other worker has: ${vms}; the files remain in its data directory`,
  ];
}

/** Appends the sentences to the question of a confirmation. */
export function withLosses(question: string, losses: readonly string[]): string {
  return [question, ...losses.map((loss) => `${loss.charAt(0).toUpperCase()}${loss.slice(1)}.`)].join(" ");
}
