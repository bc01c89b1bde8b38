/** `volume forget`: releases a copy of a disk, but none of the snapshots beside it. */

import { splitSnapshotName } from "../../core/state-machine/model/disks/snapshot-name.ts";
import { says } from "../../core/state-machine/texts/phrase-match.ts";
import type { DaemonSession } from "../session/daemon-session.ts";
import { userErrorOf } from "../session/user-error.ts";
import { changeSnapshot } from "../snapshots/snapshot-change.ts";

export interface ForgottenCopy {
  readonly index: number;
  /** The snapshots that have moved to the worker of the VM. */
  readonly moved: readonly string[];
}

/** Snapshots move only if the cluster has no other objection. `worker` is a name or an id. */
export async function forgetCopy(daemon: DaemonSession, vm: string, worker: string): Promise<ForgottenCopy> {
  const forget = () =>
    daemon.write((client, request, options) => client.vm.forgetVolume({ request, vm, node: worker }, options));
  try {
    return { index: (await forget()).index, moved: [] };
  } catch (error) {
    if (!says(userErrorOf(error)?.phrase ?? "", "copy-has-snapshots")) throw error;
  }
  const { snapshots } = await daemon.read((client, options) => client.vm.listSnapshots({ name: vm }, options));
  const moved: string[] = [];
  for (const { snapshot, nodeId, nodeName } of snapshots) {
    if (worker !== nodeId && worker !== nodeName) continue;
    const { name } = splitSnapshotName(snapshot);
    await changeSnapshot(daemon, { name: vm, snapshot: `${name}@${nodeName}`, action: "move" });
    moved.push(name);
  }
  return { index: (await forget()).index, moved };
}
