/** Decisions about the life of an image in Ceph (`ceph-volume-record.ts`). `writers.ts` decides who may write it. */

import { present, unreachable } from "../../../../base/assert.ts";
import { accept, type Decision, refuse, type Refused, type Write, written } from "../../model/decision.ts";
import type { Moment } from "../../model/moment.ts";
import { presentPoolOf, storageOf } from "../../model/disks/pool-record.ts";
import type { Name, NodeId, VmRecord } from "../../model/records.ts";
import {
  type DraftCreated,
  type CephVolumeCommand,
  type CephVolumeRecord,
  unfencedWriters,
} from "../../model/disks/ceph-volume-record.ts";
import { usedMib } from "../../model/disks/volume-layout.ts";
import { copyKey, type CopyRecord } from "../../model/disks/volume-record.ts";
import { recordVmEvent } from "../../state/events.ts";
import { getVmByUuid, workerName } from "../../state/query.ts";
import { isConfirmed, cephVolumeOf } from "../../state/ceph-volumes.ts";
import { clusterKey, type ReplicatedState } from "../../state/state.ts";
import { phrase } from "../../texts/wording.ts";
import { decideLayout } from "./image-disks.ts";
import { unassignedCephMib } from "../placement/pool-capacity.ts";
import { accessRefusal, cephWrite, fencingEpochRefusal } from "./writers.ts";

type Of<K extends CephVolumeCommand["kind"]> = Extract<CephVolumeCommand, { kind: K }>;
type FencedCommand = Extract<CephVolumeCommand, { turn: number }>;

export function decideCephVolume(state: ReplicatedState, command: CephVolumeCommand, moment: Moment): Decision {
  if (command.kind === "shared-draft") return decideDraft(state, command, moment);
  if (command.kind === "shared-layout") return decideLayout(state, command, moment.index);
  const { image, node } = command;
  const volume = state.cephVolumes.get(image);
  if (!("turn" in command)) {
    if (volume === undefined) return written();
    return command.kind === "shared-drop" ? decideDrop(state, volume, node) : decideDeleted(state, volume);
  }
  if (volume === undefined) return refuse("NOT_FOUND", "image-unknown", image);
  if (volume.state !== (command.kind === "shared-use" ? "draft" : "used"))
    return refuse("WRONG_STATE", "image-in-other-state", image, volume.state);
  const refusal = accessRefusal(state, volume, node) ?? fencingEpochRefusal(state, volume, command.turn);
  return refusal ?? decideInFencingEpoch(state, volume, command, moment.index);
}

function decideDraft(state: ReplicatedState, command: Of<"shared-draft">, { index, dateMs }: Moment): Decision {
  const { uuid, pool, node, diskMib } = command;
  if (!state.cephPools.has(pool)) return refuse("NOT_FOUND", "ceph-pool-missing", pool);
  if (!isConfirmed(state, pool)) return refuse("POOL_UNAVAILABLE", "pool-unconfirmed", pool);
  if (!state.workers.has(node)) return refuse("NOT_FOUND", "worker-missing", node);
  const vm = getVmByUuid(state, uuid);
  if (vm !== undefined && vm.owner !== node)
    return refuse("CONFLICT", "report-owner-differs", vm.spec.name, vm.owner, node);
  // The capacity for an existing VM is reserved already.
  const freeMib = vm === undefined ? Math.max(0, unassignedCephMib(state, pool)) : Infinity;
  if (freeMib < diskMib) return refuse("NO_CAPACITY", "ceph-pool-full", pool, freeMib, diskMib);
  const { clusterId } = present(state.cluster.get(clusterKey), "an initialized cluster has an id");
  // A recovered cluster has the same id, and uses the indexes of lost entries again. The time tells them apart.
  const cluster = clusterId.toLowerCase().replaceAll(/[^0-9a-z]/g, "-");
  const namespace = `blixard-${cluster}-${index}-${Math.floor(dateMs).toString(36)}`;
  const image = `vm-${uuid}-${index}`;
  const record: CephVolumeRecord = {
    image,
    namespace,
    pool,
    uuid,
    state: "draft",
    node,
    diskMib,
    turn: 0,
    writers: [],
  };
  return accept({ image } satisfies DraftCreated, cephWrite(record));
}

/** Returns whether the worker cannot be expected to finish its drafts, or to delete its dropped images. */
export function isGone(state: ReplicatedState, node: NodeId): boolean {
  return !state.workers.has(node) || state.former.has(node) || state.leases.get(node)?.held === false;
}

function decideDrop(state: ReplicatedState, volume: CephVolumeRecord, node: NodeId): Decision {
  if (volume.state === "dropped") return written();
  if (volume.state === "used") return refuse("WRONG_STATE", "image-in-other-state", volume.image, volume.state);
  if (node !== volume.node && !isGone(state, volume.node))
    return refuse("CONFLICT", "image-of-other", volume.image, workerName(state, node));
  return written(dropWrite(volume, volume.node));
}

/** `node` is the worker that deletes the image if it can. */
export function dropWrite(volume: CephVolumeRecord, node: NodeId): Write {
  return cephWrite({ ...volume, state: "dropped", node });
}

function decideDeleted(state: ReplicatedState, volume: CephVolumeRecord): Decision {
  const { image, pool } = volume;
  if (volume.state !== "dropped") return refuse("WRONG_STATE", "image-in-other-state", image, volume.state);
  if (!isConfirmed(state, pool)) return refuse("POOL_UNAVAILABLE", "pool-unconfirmed", pool);
  if (volume.isInDoubt === true) return refuse("WRONG_STATE", "image-in-doubt", image);
  const [writer] = unfencedWriters(volume);
  if (writer !== undefined) return refuse("CONFLICT", "image-has-writer", image, writer.address);
  return written({ table: "shared-volume", key: image, record: null });
}

function decideInFencingEpoch(
  state: ReplicatedState,
  volume: CephVolumeRecord,
  command: FencedCommand,
  index: number,
): Decision {
  const vm = getVmByUuid(state, volume.uuid);
  if (vm?.owner !== command.node || vm.desired === "deleted") return outdated(volume);
  const other = unfencedWriters(volume).find(({ node }) => node !== command.node);
  if (other !== undefined) return refuse("CONFLICT", "image-has-writer", volume.image, other.address);
  switch (command.kind) {
    case "shared-use":
      return decideUse(state, vm, volume, command, index);
    case "shared-leave":
      return decideLeave(state, vm, volume, command.pool, index);
    case "shared-replace":
      if (vm.migration !== undefined) return refuse("CONFLICT", "disk-not-replaced", vm.spec.name);
      return mixtureRefusal(volume) ?? written(cephWrite({ ...volume, replacing: command.snapshot }));
    case "shared-replaced": {
      const { replacing, ...closed } = volume;
      return replacing === undefined ? written() : written(cephWrite(closed));
    }
    default:
      return unreachable(command);
  }
}

function outdated({ image }: CephVolumeRecord): Refused {
  return refuse("CONFLICT", "image-outdated", image);
}

function mixtureRefusal({ image, replacing }: CephVolumeRecord): Refused | null {
  return replacing === undefined ? null : refuse("WRONG_STATE", "image-half-replaced", image, replacing);
}

/** Makes the draft the VM's volume. If the draft is a copy of an existing volume, that volume may be deleted. */
function decideUse(
  state: ReplicatedState,
  vm: VmRecord,
  draft: CephVolumeRecord,
  { formerTurn = -1 }: Of<"shared-use">,
  index: number,
): Decision {
  const { storedIn: _, ...kept } = vm;
  const record: VmRecord = { ...kept, disk: "shared", sharedImage: draft.image, changedIndex: index };
  const used = [cephWrite({ ...draft, state: "used" }), { table: "vm", key: vm.spec.name, record } as const];
  if (storageOf(vm.spec) !== draft.pool) return outdated(draft);
  if (vm.disk === "absent") return written(...used);
  if (vm.migration !== undefined || vm.storedIn === undefined) return outdated(draft);
  const event = recordVmEvent(state, vm, "changed", phrase("disks-in-pool", draft.pool, presentPoolOf(vm)));
  const former = cephVolumeOf(state, vm);
  if (former === undefined)
    return vm.disk === "made" ? written(...used, formerFile(vm, index), event) : outdated(draft);
  const refusal = fencingEpochRefusal(state, former, formerTurn) ?? mixtureRefusal(former);
  return refusal ?? written(...used, dropWrite(former, vm.owner), event);
}

function formerFile({ spec, uuid, owner: node }: VmRecord, sinceIndex: number): Write {
  const record: CopyRecord = { vm: spec.name, uuid, node, diskMib: usedMib(spec), sinceIndex, isForgotten: true };
  return { table: "copy", key: copyKey(uuid, node), record };
}

/** Returns why the owner must not write the volume of a VM into its own files, or null. */
export function ownCopyRefusal(state: ReplicatedState, { spec, uuid, owner }: VmRecord): Refused | null {
  if (!state.copies.has(copyKey(uuid, owner))) return null;
  return refuse("WRONG_STATE", "copy-in-the-way", spec.name, workerName(state, owner));
}

function decideLeave(
  state: ReplicatedState,
  vm: VmRecord,
  volume: CephVolumeRecord,
  pool: Name,
  index: number,
): Decision {
  if (vm.migration !== undefined || storageOf(vm.spec) !== pool || state.cephPools.has(pool)) return outdated(volume);
  const refusal = mixtureRefusal(volume) ?? ownCopyRefusal(state, vm);
  if (refusal !== null) return refusal;
  const { storedIn: _, sharedImage: __, ...kept } = vm;
  const record: VmRecord = { ...kept, disk: "made", changedIndex: index };
  const event = recordVmEvent(state, vm, "changed", phrase("disks-in-pool", pool, volume.pool));
  return written(dropWrite(volume, vm.owner), { table: "vm", key: vm.spec.name, record }, event);
}
