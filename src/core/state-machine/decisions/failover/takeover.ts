/**
 * What the worker of a replica needs besides the data to take over the VM (row D5). A copy protects its VM only if it
 * is in sync and its worker lacks nothing. Free processors and memory do not count, because they are not reserved.
 */

import type { ImageRecord } from "../../model/vms/image-record.ts";
import type { NodeId, VmRecord, WorkerRecord } from "../../model/records.ts";
import { withNextSettings } from "../../model/vms/vm-size.ts";
import { copyInSync } from "../../state/query.ts";
import type { ReplicatedState } from "../../state/state.ts";
import type { Phrase } from "../../texts/phrase.ts";
import { phrase } from "../../texts/wording.ts";
import { findImage } from "../vms/image.ts";
import { equipmentMissing, tooSmall } from "../placement/placement.ts";
import { firmwareMissing } from "../vms/processor.ts";
import { storageOf } from "../../model/disks/pool-record.ts";
import { copyKey } from "../../model/disks/volume-record.ts";
import { poolUnavailable } from "../placement/pool-capacity.ts";

/** Returns the image that `node` must fetch before the VM can boot there. A VM that has its disk may need none. */
export function missingImage(state: ReplicatedState, vm: VmRecord, node: NodeId): ImageRecord | undefined {
  const { image: name, imageDigest } = withNextSettings(vm).spec;
  const image = imageDigest === undefined ? undefined : findImage(state, name, imageDigest);
  return image !== undefined && lacksBootFiles(image, node) ? image : undefined;
}

/** Returns whether each start from this image needs a kernel or an ISO file that `node` does not have. */
export function lacksBootFiles({ manifest, holders }: ImageRecord, node: NodeId): boolean {
  return (manifest.kernel ?? manifest.iso) !== undefined && !holders.includes(node);
}

/** Returns what the worker lacks for the VM and cannot get by itself, or null. The text follows its name. */
export function lastingLack(state: ReplicatedState, vm: VmRecord, node: NodeId): Phrase | null {
  const worker = state.workers.get(node);
  return worker === undefined ? null : lackOn(state, vm, worker);
}

function lackOn(state: ReplicatedState, vm: VmRecord, worker: WorkerRecord): Phrase | null {
  const { spec } = withNextSettings(vm);
  if (spec.imageDigest !== undefined && findImage(state, spec.image, spec.imageDigest) === undefined)
    return phrase("without-removed-image", spec.image);
  return equipmentMissing(state, worker, spec) ?? firmwareMissing(state, worker, spec) ?? tooSmall(worker, spec);
}

/** Returns why the worker of the replica could not start the VM, or null. The text follows its name. */
export function takeoverProblem(state: ReplicatedState, vm: VmRecord): Phrase | null {
  const node = state.replicaHolders.get(vm.uuid);
  if (node === undefined) return null;
  const image = missingImage(state, vm, node);
  const pool = storageOf(state.copies.get(copyKey(vm.uuid, node)) ?? vm.spec);
  return (
    lastingLack(state, vm, node) ??
    poolUnavailable(state.workers.get(node), pool) ??
    (image === undefined ? null : phrase("without-image", image.name))
  );
}

/** Returns whether the VM would start from its replica if its machine were lost. */
export function isProtected(state: ReplicatedState, vm: VmRecord): boolean {
  return copyInSync(state, vm) !== undefined && takeoverProblem(state, vm) === null;
}
