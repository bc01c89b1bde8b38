/** Shows the volumes of VMs and their copies, and allows the deletion of copies. */

import { UserError } from "../../../base/errors.ts";
import type { VmAnswered, VolumeCommand } from "../../../core/state-machine/model/commands.ts";
import { parseWorkload } from "../../../core/state-machine/model/names.ts";
import type { NodeId } from "../../../core/state-machine/model/records.ts";
import { presentPoolOf, storageOf } from "../../../core/state-machine/model/disks/pool-record.ts";
import { isOnCephPool, unsettledVolumes } from "../../../core/state-machine/state/ceph-volumes.ts";
import { hasVolume, type CopyRecord } from "../../../core/state-machine/model/disks/volume-record.ts";
import { getVmByUuid, listCopies, listVms } from "../../../core/state-machine/state/query.ts";
import type { ReplicatedState } from "../../../core/state-machine/state/state.ts";
import type {
  VolumeChangeRequest,
  VolumeChangeResponse,
  VolumeCreateRequest,
  VolumeCreateResponse,
  VolumeForgetRequest,
  VolumeForgetResponse,
  VolumeListRequest,
  VolumeListResponse,
  VolumeView,
} from "../../../transport/messages.generated.ts";
import type { CallContext, ServiceHandlers } from "../../../transport/service.ts";
import type { Init } from "../../../transport/wire.ts";
import { disksOf, usedMib } from "../../../core/state-machine/model/disks/volume-layout.ts";
import { decideVolume } from "../../../core/state-machine/decisions/disks/volume.ts";
import { refuseLostSnapshots } from "../snapshots/snapshot-move.ts";
import { unknownDisks } from "./brought-view.ts";
import { fitDisks } from "./guest-disks.ts";
import { refuseLastCopy } from "./volume-refusals.ts";
import { type Asked, executeAsked, memberTimeOf, readAs, requireCluster } from "../service-parts.ts";
import { copySizeMib } from "./replica-view.ts";
import { slicesOf } from "../slices.ts";
import { workerNames } from "../views.ts";
import { vmNamed, type VmServiceParts } from "../vms/vm-service-parts.ts";

type VolumeCalls =
  | "listVolumes"
  | "createVolume"
  | "attachVolume"
  | "detachVolume"
  | "deleteVolume"
  | "forgetVolume"
  | "linkCopy";

export function volumeHandlers(parts: VmServiceParts): Pick<ServiceHandlers["vm"], VolumeCalls> {
  return {
    listVolumes: (request, context) => listVolumes(parts, request, context),
    createVolume: (request, context) => createVolume(parts, request, context),
    attachVolume: (request, context) => attachVolume(parts, request, true, context),
    detachVolume: (request, context) => attachVolume(parts, request, false, context),
    deleteVolume: (request, context) => deleteVolume(parts, request, context),
    forgetVolume: (request, context) => forgetVolume(parts, request, context),
    // With TLS, the connection says which node asks.
    linkCopy: (request, { caller, signal }) =>
      parts.copyKeeper.serve(caller.kind === "node" ? { ...request, owner: caller.id } : request, signal),
  };
}

async function listVolumes(
  parts: VmServiceParts,
  { read, after }: VolumeListRequest,
  context: CallContext,
): Promise<Init<VolumeListResponse>> {
  const freshness = await readAs(parts, read, context);
  const { state } = parts.groupMember;
  const names = workerNames(state);
  const view = (vm: string, uuid: string, node: NodeId, diskMib: number, state: string): Init<VolumeView> => {
    return { vm, uuid, nodeId: node, nodeName: names.get(node) ?? node, diskMib, state };
  };
  const copies = listCopies(state).map((copy) => ({
    ...view(copy.vm, copy.uuid, copy.node, copySizeMib(state, copy), stateOf(copy)),
    pool: storageOf(copy),
  }));
  const volumes: Init<VolumeView>[] = [];
  for await (const vms of slicesOf(listVms(state), 1_000)) {
    for (const vm of vms.filter(({ spec }) => hasVolume(spec))) {
      const { spec, uuid, owner, disk, migration } = vm;
      const name = spec.name;
      const diskMib = usedMib(spec);
      const own = view(name, uuid, owner, diskMib, disk === "absent" ? "not created" : "disk");
      const pool = presentPoolOf(vm);
      const isInCeph = isOnCephPool(state, vm);
      volumes.push(isInCeph ? { ...own, nodeId: "", nodeName: "", sharedPool: pool } : { ...own, pool });
      if (migration?.disk !== undefined)
        volumes.push({ ...view(name, uuid, migration.disk.to, diskMib, "copying"), pool: storageOf(spec) });
    }
  }
  const unknown = unknownDisks(state).map(({ name, uuid, node, diskMib }) =>
    view(name, uuid, node, diskMib, "unknown"),
  );
  const all = [...volumes, ...copies, ...unknown, ...droppedImages(state)];
  const sorted = all.sort((one, other) => compare(one.vm, other.vm));
  return { freshness, ...volumePage(sorted, after) };
}

/** Returns the Ceph images whose deletion is pending. If the VM is unknown, the image name is shown instead. */
function droppedImages(state: ReplicatedState): readonly Init<VolumeView>[] {
  const dropped = unsettledVolumes(state).filter(({ state }) => state === "dropped");
  return dropped.map(({ image, uuid, deletedVm, diskMib, pool }) => {
    const vm = getVmByUuid(state, uuid)?.spec.name ?? deletedVm ?? image;
    return { vm, uuid, nodeId: "", nodeName: "", diskMib, state: "deleting", sharedPool: pool };
  });
}

/** With the longest names, so many copies take little more than half of a message. */
const pageLength = 10_000;

/** Returns the page that follows a name. The next request names a VM, so a page ends with the last copy of a VM. */
export function volumePage(sorted: readonly Init<VolumeView>[], after: string | null): Init<VolumeListResponse> {
  if (after === null) return { volumes: sorted };
  const rest = sorted.filter(({ vm = "" }) => vm > after);
  const end = rest.findIndex(({ vm }, at) => at >= pageLength && vm !== rest[at - 1]?.vm);
  return end < 0 ? { volumes: rest } : { volumes: rest.slice(0, end), truncated: true };
}

function stateOf({ isForgotten, isOnly, isSuccessor, state }: CopyRecord): string {
  if (isSuccessor === true) return "copying";
  return isForgotten === true ? "deleting" : isOnly === true ? "only" : (state ?? "kept");
}

function compare(one = "", other = ""): number {
  return one < other ? -1 : one > other ? 1 : 0;
}

/** Allows a worker to delete a copy that it keeps. */
async function forgetVolume(
  parts: VmServiceParts,
  request: VolumeForgetRequest,
  context: CallContext,
): Promise<Init<VolumeForgetResponse>> {
  await readAs(parts, { consistent: true }, context);
  requireCluster(parts);
  const vm = parseWorkload("vm", request.vm);
  const node = parts.resolveNode(request.node);
  const copies = listCopies(parts.groupMember.state).filter((copy) => copy.vm === vm && copy.node === node);
  const copy = copies.find(({ isForgotten }) => isForgotten !== true) ?? copies[0];
  if (copy === undefined)
    throw new UserError("NOT_FOUND", `worker ${request.node} keeps no copy of the disk of VM ${request.vm}`, {
      next: "See `blixard volume list`.",
    });
  await refuseLastCopy(parts, copy, memberTimeOf(context));
  const command = { kind: "volume-forget", uuid: copy.uuid, node } as const;
  // A client moves the snapshots after this refusal, so it comes after those of the state machine.
  if (decideVolume(parts.groupMember.state, command, 0).accepted) await refuseLostSnapshots(parts, copy, context);
  const { index } = await execute(parts, request, command, context);
  return { index };
}

/** Creates another disk for a VM. */
async function createVolume(
  parts: VmServiceParts,
  request: VolumeCreateRequest,
  context: CallContext,
): Promise<Init<VolumeCreateResponse>> {
  requireCluster(parts);
  const name = parseWorkload("vm", request.vm);
  const { name: disk = "", diskMib = 0 } = request.disk ?? {};
  const { index } = await execute(parts, request, { kind: "volume-add", name, disk: { name: disk, diskMib } }, context);
  const waitsFor = await fitDisks(parts, vmNamed(parts, name), context, disk);
  return { index, runs: waitsFor !== "", waitsFor };
}

/** Gives the guest a disk, or takes it away. */
async function attachVolume(
  parts: VmServiceParts,
  request: VolumeChangeRequest,
  isAttached: boolean,
  context: CallContext,
): Promise<Init<VolumeChangeResponse>> {
  requireCluster(parts);
  const name = parseWorkload("vm", request.vm);
  const command = { kind: "volume-attach", name, disk: request.disk, isAttached } as const;
  const { index, value } = await execute(parts, request, command, context);
  return {
    index,
    changed: value.changed,
    waitsFor: await fitDisks(parts, vmNamed(parts, name), context, request.disk),
  };
}

/** Deletes a disk, after the guest has released it. */
async function deleteVolume(
  parts: VmServiceParts,
  request: VolumeChangeRequest,
  context: CallContext,
): Promise<Init<VolumeChangeResponse>> {
  await readAs(parts, { consistent: true }, context);
  requireCluster(parts);
  const name = parseWorkload("vm", request.vm);
  const { disk } = request;
  const vm = vmNamed(parts, name);
  const isDetached = disksOf(vm.spec).some((one) => one.name === disk && one.isDetached === true);
  const waitsFor = isDetached ? await fitDisks(parts, vm, context, disk) : "";
  if (waitsFor !== "")
    throw new UserError("WRONG_STATE", `VM ${request.vm} may still use its disk ${disk}: ${waitsFor}`, {
      next: "Stop or restart the VM, then give the command again.",
    });
  const { index, value } = await execute(parts, request, { kind: "volume-delete", name, disk }, context);
  // Free the space at once. Otherwise the next start does it.
  await fitDisks(parts, vmNamed(parts, name), context);
  return { index, changed: value.changed };
}

async function execute(
  parts: VmServiceParts,
  asked: Asked,
  command: VolumeCommand,
  context: CallContext,
): Promise<{ readonly index: number; readonly value: Pick<VmAnswered, "changed"> }> {
  return executeAsked<VmAnswered>(parts, asked, command, context);
}
