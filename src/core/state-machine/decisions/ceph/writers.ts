/**
 * Decisions about the processes that may write an image in Ceph (`spec/SharedVolumes.tla`). A process is admitted only
 * if all others are fenced. The only exception is the target of a live migration, beside its source.
 */

import { unreachable } from "../../../../base/assert.ts";
import type { WorkerAnswered } from "../../model/commands.ts";
import { accept, type Decision, refuse, type Refused, type Write } from "../../model/decision.ts";
import type { NodeId, VmRecord } from "../../model/records.ts";
import { type CephVolumeRecord, unfencedWriters } from "../../model/disks/ceph-volume-record.ts";
import type { Writer, WriterCommand } from "../../model/disks/ceph-volume-record.ts";
import { getVmByUuid, workerName } from "../../state/query.ts";
import { isConfirmed } from "../../state/ceph-volumes.ts";
import type { ReplicatedState } from "../../state/state.ts";

type Of<K extends WriterCommand["kind"]> = Extract<WriterCommand, { kind: K }>;

/** Maximum number of fenced writers in a row. A dropped address stays on Ceph's blocklist until it expires. */
const mostFencedWriters = 64;

export function decideWriter(state: ReplicatedState, command: WriterCommand, index: number): Decision {
  const { image, node } = command;
  const volume = state.cephVolumes.get(image);
  if (volume === undefined) return refuse("NOT_FOUND", "image-unknown", image);
  if (command.kind === "writer-end") return decideEnd(volume, command);
  const refusal = accessRefusal(state, volume, node);
  if (refusal !== null) return refusal;
  switch (command.kind) {
    case "writer-found":
      return decideFound(volume, command);
    case "writer-fence":
      return decideFence(state, volume, command, index);
    case "writer-admit":
      return decideAdmit(state, volume, command, index);
    default:
      return unreachable(command);
  }
}

/** Returns why this worker may neither fence nor write now, or null. During a live migration, only the target may. */
export function accessRefusal(state: ReplicatedState, volume: CephVolumeRecord, node: NodeId): Refused | null {
  if (!isConfirmed(state, volume.pool)) return refuse("POOL_UNAVAILABLE", "pool-unconfirmed", volume.pool);
  if (volume.state === "dropped") return null;
  const vm = userOf(state, volume);
  const entitled = vm === undefined ? volume.node : vm.migration?.live === true ? vm.migration.to : vm.owner;
  return node === entitled ? null : refuse("CONFLICT", "image-of-other", volume.image, workerName(state, node));
}

/** Returns why the fencing epoch `turn` is stale, or null. A live migration ends the owner's epoch. */
export function fencingEpochRefusal(
  state: ReplicatedState,
  volume: CephVolumeRecord,
  fencingEpoch: number,
): Refused | null {
  if (volume.isInDoubt === true) return refuse("WRONG_STATE", "image-in-doubt", volume.image);
  const migration = userOf(state, volume)?.migration;
  const isOver = fencingEpoch !== volume.turn || (migration?.live === true && fencingEpoch < migration.sinceIndex);
  return isOver ? refuse("CONFLICT", "image-turn-over", volume.image) : null;
}

/** Returns the writers that must be fenced before the worker that has access gets another one. */
export function writersInTheWay(state: ReplicatedState, volume: CephVolumeRecord): readonly Writer[] {
  const vm = userOf(state, volume);
  const source = vm?.migration?.live === true ? vm.owner : undefined;
  return unfencedWriters(volume).filter(({ node }) => node !== source);
}

function userOf(state: ReplicatedState, volume: CephVolumeRecord): VmRecord | undefined {
  return volume.state === "used" ? getVmByUuid(state, volume.uuid) : undefined;
}

/**
 * Imports the writers from the image's metadata, only once. Later, a former owner could use this to fence the process
 * of the present owner.
 */
function decideFound(volume: CephVolumeRecord, { addresses, replacing }: Of<"writer-found">): Decision {
  const { isInDoubt, replacing: _, ...kept } = volume;
  if (isInDoubt !== true) return unchanged;
  const found = [...new Set(addresses)].filter((address) => !volume.writers.some((one) => one.address === address));
  const writers = [...volume.writers, ...found.map((address) => ({ address, node: "" }))];
  return changed({ ...kept, writers, ...(replacing !== undefined && { replacing }) });
}

function decideFence(
  state: ReplicatedState,
  volume: CephVolumeRecord,
  { addresses }: Of<"writer-fence">,
  index: number,
): Decision {
  if (volume.isInDoubt === true) return refuse("WRONG_STATE", "image-in-doubt", volume.image);
  const marked = volume.writers.map((one): Writer =>
    addresses.includes(one.address) ? { ...one, isFenced: true } : one,
  );
  // Forget fenced writers whose node is not a worker, because nobody would report the end of their processes.
  const kept = marked.filter(({ node, isFenced }) => isFenced === true && state.workers.has(node));
  const writers = [...kept.slice(-mostFencedWriters), ...marked.filter(({ isFenced }) => isFenced !== true)];
  return changed({ ...volume, turn: index, writers });
}

function decideAdmit(
  state: ReplicatedState,
  volume: CephVolumeRecord,
  command: Of<"writer-admit">,
  index: number,
): Decision {
  const { image, node, addresses, turn, isGuest = false } = command;
  const late = fencingEpochRefusal(state, volume, turn);
  if (late !== null) return late;
  if (volume.state === "dropped" || (isGuest && volume.state === "draft"))
    return refuse("WRONG_STATE", "image-in-other-state", image, volume.state);
  if (!isGuest && userOf(state, volume)?.migration?.live === true)
    return refuse("CONFLICT", "image-of-other", image, workerName(state, node));
  if (isGuest && volume.replacing !== undefined)
    return refuse("WRONG_STATE", "image-half-replaced", image, volume.replacing);
  const known = volume.writers.find(({ address }) => addresses.includes(address));
  if (known?.isFenced === true) return refuse("CONFLICT", "writer-fenced", image, known.address);
  const other = known ?? writersInTheWay(state, volume)[0];
  if (other !== undefined) return refuse("CONFLICT", "image-has-writer", image, other.address);
  const admitted = [...new Set(addresses)].map((address) => ({ address, node }));
  const writers = [...volume.writers, ...admitted];
  return changed({ ...volume, turn: isGuest ? index : turn, admittedIndex: index, writers });
}

function decideEnd(volume: CephVolumeRecord, { node, addresses }: Of<"writer-end">): Decision {
  const writers = volume.writers.filter((one) => one.node !== node || !addresses.includes(one.address));
  return writers.length === volume.writers.length ? unchanged : changed({ ...volume, writers });
}

const unchanged = accept({ changed: false } satisfies WorkerAnswered);

export function cephWrite(record: CephVolumeRecord): Write {
  return { table: "shared-volume", key: record.image, record };
}

function changed(record: CephVolumeRecord): Decision {
  return accept({ changed: true } satisfies WorkerAnswered, cephWrite(record));
}
