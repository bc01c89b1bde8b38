/**
 * Decides what a worker may do with the disks that another node has left in the path of a pool. The log of that node is
 * lost with its data directory, so only the files are known (`Logless` in `spec/Recovery.tla`).
 */

import type { DiskReport } from "../../model/disks/former-record.ts";
import { originFor, needsSeed, withOrigin } from "../../model/vms/guest-identity.ts";
import { builtInImage, type ImageManifest } from "../../model/vms/image-record.ts";
import { presentPoolOf, storageOf } from "../../model/disks/pool-record.ts";
import type { Name, NodeId, VmSpec } from "../../model/records.ts";
import { patched } from "../../model/vms/vm-settings.ts";
import { copyKey, hasVolume } from "../../model/disks/volume-record.ts";
import { formerDiskOf, ofOtherEpoch } from "../../state/former-disks.ts";
import { getVmByUuid, listImages } from "../../state/query.ts";
import type { ReplicatedState } from "../../state/state.ts";
import { pinnedTo } from "../failover/pinning.ts";

const mebibyte = 2 ** 20;

/** A file in a pool, and what its description says. */
export interface LeftFile {
  readonly uuid: string;
  readonly bytes: number;
  readonly description: { readonly node: NodeId; readonly spec: VmSpec; readonly manifest?: ImageManifest } | null;
}

/** Returns the node that has used a directory of `node` last. A successor goes on using the directory. */
export function lastUserOf(state: ReplicatedState, node: NodeId, self: NodeId): NodeId {
  const successor = state.formerWorkers.get(node)?.successor;
  return successor === undefined || successor === self ? node : lastUserOf(state, successor, self);
}

/**
 * Returns whether `self` can adopt the file as a copy of its VM. An existing copy is never replaced. A file that is too
 * large is refused, because it has disks that the VM's record lacks after a recovery.
 */
export function fitsVm(state: ReplicatedState, { uuid, bytes }: LeftFile, self: NodeId): boolean {
  const vm = getVmByUuid(state, uuid);
  if (vm === undefined || !hasVolume(vm.spec) || vm.desired === "deleted" || vm.disk === "shared") return false;
  const isHere = vm.owner === self || vm.migration?.disk?.to === self || state.copies.has(copyKey(uuid, self));
  return !isHere && bytes <= vm.spec.diskMib * mebibyte;
}

/** Returns whether this is the whole file that the cluster knows on `former`, and not the draft of a move to `pool`. */
export function isKnownFile(state: ReplicatedState, file: LeftFile, former: NodeId, pool: string): boolean {
  const { uuid, bytes, description } = file;
  const vm = getVmByUuid(state, uuid);
  if (vm === undefined || (description?.node ?? former) !== former) return false;
  const knownPool =
    vm.owner === former ? presentPoolOf(vm) : storageOf(state.copies.get(copyKey(uuid, former)) ?? vm.spec);
  return knownPool === pool && bytes >= Math.min(vm.spec.diskMib, description?.spec.diskMib ?? Infinity) * mebibyte;
}

/** After a recovery, `former` may have become the owner of these VMs in lost entries. No log can disprove that. */
export function viewsWithoutLog(
  state: ReplicatedState,
  uuids: readonly string[],
  former: NodeId,
): readonly DiskReport[] {
  const view = ofOtherEpoch({ owner: former, lastIndex: 0, sureIndex: 0 });
  return uuids.flatMap((uuid) => {
    const vm = getVmByUuid(state, uuid);
    return vm !== undefined && formerDiskOf(state, vm)?.isRecovered === true ? [{ uuid, view }] : [];
  });
}

/**
 * Returns whether an operator must still declare the former worker dead. Unlike a rejoin, finding its pool proves
 * neither that the worker's pinned VMs have ended, nor that it has no other pool with newer disks.
 */
export function awaitsDeath(state: ReplicatedState, former: NodeId): boolean {
  const record = state.formerWorkers.get(former);
  if (record?.isLost === true && record.successor === undefined && record.dead !== "confirmed") return true;
  return state.leases.get(former)?.off === undefined && pinnedTo(state, former).length > 0;
}

/** Returns whether the description has all disks of the file. With an older layout, a VM could overwrite some. */
export function isDescribed({ bytes, description }: LeftFile): boolean {
  return description !== null && bytes <= description.spec.diskMib * mebibyte;
}

/** Returns the settings of a new VM with a described file. `uuid` is that of the new VM. */
export function importedSpec(
  state: ReplicatedState,
  { uuid: formerUuid, description }: LeftFile & { readonly description: object },
  { name, uuid, pool }: { readonly name: Name; readonly uuid: string; readonly pool: Name },
): VmSpec {
  const { spec, manifest } = description;
  const image = listImages(state).find(({ digest }) => digest === spec.imageDigest);
  // A disk with a boot loader needs no file of its image.
  const boot = image === undefined && manifest?.kernel === undefined ? manifest?.boot : undefined;
  // Otherwise cloud-init would take the guest for a new machine.
  const needsOrigin = needsSeed(spec, manifest) && (boot !== undefined || uuid !== formerUuid || name !== spec.name);
  const cloudInit = withOrigin({ hostname: spec.name, ...spec.cloudInit }, originFor(spec, formerUuid));
  return patched(spec, {
    name,
    storage: pool,
    ...(image !== undefined && image.name !== spec.image && { image: image.name }),
    ...(boot !== undefined && { image: builtInImage as Name, imageDigest: null, boot }),
    ...(needsOrigin && { cloudInit }),
    ...(spec.cdrom !== undefined && !state.images.has(spec.cdrom) && { cdrom: null }),
  });
}
