/** Rules for volumes in Ceph that apply to every command about a VM. `volume-rules.ts` has those for local volumes. */

import type { Command } from "../../model/commands.ts";
import { refuse, type Refused, type Write } from "../../model/decision.ts";
import { droppedNameLevel, levelOf } from "../../model/level.ts";
import { presentPoolOf, storageOf } from "../../model/disks/pool-record.ts";
import type { VmRecord } from "../../model/records.ts";
import { unfencedWriters } from "../../model/disks/ceph-volume-record.ts";
import { withNextSettings } from "../../model/vms/vm-size.ts";
import { usedMib } from "../../model/disks/volume-layout.ts";
import { copyKey, hasVolume, wantsReplica } from "../../model/disks/volume-record.ts";
import { workerName } from "../../state/query.ts";
import { draftsOf, cephVolumeOf, wantsCephPool } from "../../state/ceph-volumes.ts";
import type { ReplicatedState } from "../../state/state.ts";
import { dropWrite, ownCopyRefusal } from "./ceph-volume.ts";
import { cephWrite } from "./writers.ts";

/** Returns why a VM cannot have these settings together with a pool in Ceph, or null. */
export function cephSettingsRefusal(
  state: ReplicatedState,
  before: VmRecord | undefined,
  vm: VmRecord,
): Refused | null {
  const isWanted = wantsCephPool(state, vm.spec);
  if (!isWanted && vm.disk !== "shared") return null;
  const { name, driver } = vm.spec;
  const pool = isWanted ? storageOf(vm.spec) : presentPoolOf(before ?? vm);
  if (wantsReplica(vm.spec) || wantsReplica(withNextSettings(vm).spec))
    return refuse("INVALID_ARGUMENT", "copies-in-ceph", name, pool);
  if (hasVolume(vm.spec) && driver !== "qemu") return refuse("INVALID_ARGUMENT", "ceph-of-driver", name, pool, driver);
  const asksToLeave = !isWanted && storageOf(vm.spec) !== storageOf((before ?? vm).spec);
  const isDeleting = state.copies.get(copyKey(vm.uuid, vm.owner))?.isForgotten === true;
  return asksToLeave && !isDeleting ? ownCopyRefusal(state, vm) : null;
}

/** Returns the writes for a new VM whose volume a restore, a clone or an import has filled. */
export function restoredWrites(state: ReplicatedState, vm: VmRecord): readonly Write[] | Refused {
  const pool = storageOf(vm.spec);
  const draft = draftsOf(state, vm.uuid).findLast((one) => one.node === vm.owner && one.pool === pool);
  if (draft === undefined) return refuse("WRONG_STATE", "draft-missing", vm.spec.name, pool);
  const record: VmRecord = { ...vm, disk: "shared", sharedImage: draft.image };
  return [{ table: "vm", key: vm.spec.name, record }, cephWrite({ ...draft, state: "used" })];
}

/** Returns the writes for a VM's Ceph images when the VM is deleted (`after` is null) or changes its owner. */
export function cephWritesFor(
  state: ReplicatedState,
  command: Command,
  before: VmRecord,
  after: VmRecord | null,
): readonly Write[] | Refused {
  if (state.cephVolumes.size === 0 || after?.owner === before.owner) return [];
  const drafts = dropDrafts(state, before);
  const volume = cephVolumeOf(state, before);
  if (volume === undefined) return drafts;
  if (after === null) {
    const named = { ...volume, deletedVm: before.spec.name, diskMib: usedMib(before.spec) };
    return [...drafts, dropWrite(levelOf(state) < droppedNameLevel ? volume : named, before.owner)];
  }
  if (command.kind !== "vm-hand-over") return drafts;
  const isAdmitted =
    volume.turn > (before.migration?.sinceIndex ?? Infinity) &&
    unfencedWriters(volume).some(({ node }) => node === after.owner);
  return isAdmitted
    ? drafts
    : refuse("WRONG_STATE", "image-without-writer", volume.image, workerName(state, after.owner));
}

/** A draft must not become the volume after the VM has had other content or another owner. */
export function dropDrafts(state: ReplicatedState, { uuid }: VmRecord): readonly Write[] {
  return draftsOf(state, uuid).map((draft) => dropWrite(draft, draft.node));
}
