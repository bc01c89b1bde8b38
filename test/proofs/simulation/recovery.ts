/** `cluster recover` and `cluster restore` on simulated nodes, with the functions that these commands use. */

import { rowsOf } from "../../../src/core/state-machine/state/state.ts";
import { foundCluster, recoveryStateOf } from "../../../src/core/member/recovery-state.ts";
import type { SimulatedNode } from "../../../src/sim/node/node.ts";
import { groupName as group } from "../../../src/sim/world/world.ts";
import type { StoredGroup } from "../../../src/log-store/storage.ts";

const epoch = 2;

/** Returns what `cluster restore` reads from a backup of the present state of this node. */
export function backupOf(node: SimulatedNode): StoredGroup {
  const { state } = node.groupMember!;
  const applied = node.groupMember!.appliedState();
  const { index, term } = applied;
  const rows = [...rowsOf(state)].flatMap(({ table, key, value }) => (value === null ? [] : [{ table, key, value }]));
  const hardState = { currentTerm: term, votedFor: null };
  return { group, hardState, applied, logStart: { index, term }, entries: [], rows };
}

/** Stops the daemon, recovers the cluster from its disk, and starts the daemon again. Its VMs run on. */
export function recover(node: SimulatedNode): void {
  node.crash("kept");
  node.disk.load((found) => {
    if (found.kind !== "found" || found.stored === undefined) throw new Error(`${node.member.name} has no data`);
    restore(node, found.stored);
  });
}

/** Starts `node` as the only member of a new epoch with this data. Nodes of different epochs refuse each other. */
export function restore(node: SimulatedNode, stored: StoredGroup): void {
  const { network, nodes } = node.world;
  node.host.freezers.endOutdated();
  const timeMs = node.clock.wallMs();
  const { event, hardState, applied, rows } = foundCluster(recoveryStateOf(stored), node.member, epoch, timeMs);
  network.refuses = (from, to) => nodes.get(from)?.trace.epoch !== nodes.get(to)?.trace.epoch;
  node.trace.epoch = epoch;
  const trace = node.trace.open(++node.incarnation, timeMs, (same) => same);
  trace.append(group, event);
  trace.flush();
  const write = { group, replace: true, stagedSnapshot: "recovery", hardState, applied } as const;
  node.disk.stage(write.stagedSnapshot, [...rows], () => node.disk.commit(write, () => node.start()));
}
