/** Data directories that go back in time or are lost, while the pools of their machines stay as they are. */

import type { Name } from "../../../src/core/state-machine/model/records.ts";
import { acknowledgedBy, hasForgotten } from "../../../src/core/raft/forgotten.ts";
import type { MemoryDisk } from "../../../src/sim/disk/memory-disk.ts";
import type { SimulatedNode } from "../../../src/sim/node/node.ts";
import type { SimulationParts } from "../../../src/sim/simulation-parts.ts";
import { leaderOf } from "../../../src/sim/world/operator.ts";
import { awayMs, type Steps } from "./pinned-vms.ts";
import { name, uuid } from "./replicas.ts";

export function switchOff(node: SimulatedNode): void {
  node.crash("lost");
  node.host.losePower();
}

export function makeLeader({ id: to, world }: SimulatedNode): void {
  const leader = leaderOf(world)!;
  if (leader.id !== to) leader.enter(() => leader.ask({ kind: "transfer", to }, () => {}));
}

/** Saves log, vote, rows, run directories and marks. The returned function turns the machine off, and restores them. */
export function saveDataDirectory(node: SimulatedNode): () => void {
  const { volumes } = node.host;
  const restoreLog = (node.disk as MemoryDisk).save();
  const restoreRuns = node.host.saveRunDirectories();
  const base = volumes.bases.get(uuid);
  const { equalSince, modifiedMs } = volumes.fileOf(uuid) ?? {};
  return () => {
    switchOff(node);
    restoreLog();
    restoreRuns();
    const file = volumes.fileOf(uuid);
    // A mark of equality names the time of its file.
    if (file !== undefined) file.equalSince = file.modifiedMs === modifiedMs ? equalSince : undefined;
    if (base === undefined) volumes.bases.delete(uuid);
    else volumes.bases.set(uuid, base);
  };
}

/** Asks the question of `RollbackCheck` for a node that has just started. The simulator has no connections. */
export function mustRetire(node: SimulatedNode): boolean {
  const leader = leaderOf(node.world)?.groupMember;
  const acknowledged = leader == null ? null : acknowledgedBy(leader.raft, node.id);
  return acknowledged !== null && hasForgotten(node.groupMember!.raft, acknowledged);
}

/**
 * Submits the entries of `cluster remove --keep-disks`, and of a join that brings the pool. `isIntact` is false for a
 * node that has retired. Returns the new node of the machine.
 */
export function* rejoinWithPool(parts: SimulationParts, gone: SimulatedNode, isIntact: boolean): Steps<SimulatedNode> {
  const { operator } = parts;
  switchOff(gone);
  gone.state = "lost";
  yield awayMs;
  const successor = parts.newNode();
  const node = successor.id;
  const former = { node: gone.id, name: gone.member.name as Name };
  operator.enqueueRemoval(gone.id);
  operator.enqueueCommand({ kind: "worker-remove", node: gone.id });
  while (!operator.idle) yield 100;
  movePool(gone, successor);
  operator.enqueue({ kind: "then", run: () => successor.start() }, { kind: "join", node, asLearner: false });
  operator.enqueueCommand({ kind: "volume-found", name, uuid, node });
  if (isIntact)
    operator.enqueueCommand({ kind: "former-disks", node, former: gone.id, disks: [{ uuid, isBrought: true }] });
  operator.enqueueCommand({ kind: "former-joined", node, name: successor.member.name as Name, former });
  operator.enqueueJoin(successor);
  while (!operator.idle) yield 100;
  return successor;
}

function movePool({ host: { volumes: from } }: SimulatedNode, { host: { volumes: to } }: SimulatedNode): void {
  const { note, facts } = from.stamped(uuid, false)!;
  to.swap(uuid, { ...from.fileOf(uuid)!, equalSince: undefined }, facts.inode);
  to.notes.set(uuid, note!);
  from.remove(uuid);
}
