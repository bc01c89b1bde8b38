/** Creates a VM with a disk that was adopted from a former member, or that another node has left in a pool's path. */

import { randomUUID } from "node:crypto";

import { atNode, UserError } from "../../../base/errors.ts";
import { flag, withFlags } from "../../../base/flagged-text.ts";
import { SerialQueue } from "../../../base/serial-queue.ts";
import { validateCommand } from "../../../core/state-machine/apply.ts";
import { importedSpec } from "../../../core/state-machine/decisions/disks/left-disks.ts";
import { parseWorkload } from "../../../core/state-machine/model/names.ts";
import type { Name, NodeId } from "../../../core/state-machine/model/records.ts";
import { workerName } from "../../../core/state-machine/state/query.ts";
import type { VmResponse, VolumeImportRequest } from "../../../transport/messages.generated.ts";
import type { CallContext } from "../../../transport/service.ts";
import type { Init } from "../../../transport/wire.ts";
import type { MachinePool } from "../../../drivers/disks/pools/machine-pools.ts";
import type { BroughtVm } from "../../host/brought-file.ts";
import { wallClock } from "../../host/clocks.ts";
import type { LeftDisk } from "../../worker/disks/left-disks.ts";
import type { PoolDuty } from "../../worker/disks/pool-duty.ts";
import { readAs, timeoutOf } from "../service-parts.ts";
import type { VmServiceParts } from "../vms/vm-service-parts.ts";
import { changeVm } from "../vms/vm-service.ts";
import { foundDiskView, leftDiskNotes } from "./left-disk-view.ts";
import { membersOf } from "./pool-addition.ts";

interface Parts extends VmServiceParts {
  readonly poolDuty: Pick<PoolDuty, "left" | "formerPools" | "noteFiles">;
}

type PoolDisk = LeftDisk & { readonly pool: MachinePool };

/** Two imports must not choose the same disk. */
const imports = new SerialQueue();

/** Only the worker has the settings of the VM, so it gets the request. */
export async function importVolume(
  parts: Parts,
  request: VolumeImportRequest,
  context: CallContext,
): Promise<Init<VmResponse>> {
  await readAs(parts, { consistent: true }, context);
  const node = parts.resolveNode(request.node);
  if (node !== parts.self) return importAt(parts, node, request, context);
  const [disk, other] = parts.brought.unknown.filter(({ uuid, spec }) => [uuid, spec.name].includes(request.vm));
  if (disk === undefined) return imports.run(() => importFromPool(parts, request, context));
  if (other !== undefined) throw ambiguity(request, `uuid in place of the name: ${disk.uuid} or ${other.uuid}`);
  return importBrought(parts, disk, request, context);
}

async function importBrought(parts: Parts, disk: BroughtVm, request: VolumeImportRequest, context: CallContext) {
  const { uuid } = disk;
  const spec = { ...disk.spec, name: freeName(parts, request, disk.spec.name) };
  const command = { kind: "vm-create", spec, uuid, start: false, node: parts.self, hasDisk: true } as const;
  const answer = await changeVm(parts, request, command, context);
  await parts.brought.noteImported(uuid);
  return answer;
}

async function importFromPool(parts: Parts, request: VolumeImportRequest, context: CallContext) {
  const { groupMember, poolDuty, self: node } = parts;
  const disk = await chooseInPools(parts, request);
  const name = freeName(parts, request, disk.description.spec.name);
  const uuid = (await poolDuty.left.keepsUuid(disk)) ? disk.uuid : randomUUID();
  const spec = importedSpec(groupMember.state, disk, { name, uuid, pool: disk.pool.name as Name });
  const command = { kind: "vm-create", spec, uuid, start: false, node, hasDisk: true } as const;
  const refusal = validateCommand(groupMember.state, command, wallClock());
  if (refusal !== undefined)
    throw new UserError(refusal.code, `VM ${name} cannot have its former settings: ${refusal.message}`, {
      next: "Give the cluster what the VM had, such as its image, its network, its project or capacity in its pool. Then repeat the command.",
    });
  await poolDuty.left.take(disk, disk.pool, uuid).catch((error: unknown) => Promise.reject(atNode(node, error)));
  const answer = await changeVm(parts, request, command, context);
  await Promise.all([poolDuty.noteFiles(uuid), poolDuty.formerPools.noteImported(disk)]);
  return answer;
}

async function chooseInPools(parts: Parts, request: VolumeImportRequest) {
  const { state } = parts.groupMember;
  const isAsked = (disk: PoolDisk): boolean => {
    const { vm, uuid, path } = foundDiskView(state, disk);
    return [vm, uuid, path].includes(request.vm);
  };
  const asked = (await parts.poolDuty.left.findAll(membersOf(parts))).filter(isAsked);
  const [disk, other] = asked.filter(({ state }) => state === "importable");
  if (disk !== undefined && other !== undefined) {
    const paths = [disk, other].map((one) => foundDiskView(state, one).path);
    throw ambiguity(request, `path in place of the name: ${paths.join(" or ")}`);
  }
  if (disk?.description != null) return { ...disk, description: disk.description };
  const [unfit] = asked;
  if (unfit === undefined)
    throw new UserError("NOT_FOUND", `worker ${request.node} has no disk of an unknown VM ${request.vm}`, {
      next: "See `blixard volume list --filter state=unknown`. For a pool, `blixard pool add` names the disks in it.",
    });
  const pool = { name: unfit.pool.name, path: unfit.pool.path, worker: workerName(state, parts.self) };
  throw new UserError("WRONG_STATE", `the disk of ${request.vm} on worker ${pool.worker} cannot be imported`, {
    next: `${leftDiskNotes(state, [unfit], pool).join()}.`,
  });
}

function ambiguity({ node, vm }: VolumeImportRequest, choice: string): UserError {
  return new UserError("CONFLICT", `worker ${node} has several disks of VMs that were named ${vm}`, {
    next: `Give the ${choice}.`,
  });
}

function freeName({ groupMember }: Parts, { newName }: VolumeImportRequest, former: Name): Name {
  const name = parseWorkload("vm", newName === "" ? former : newName);
  if (!groupMember.state.vms.has(name)) return name;
  throw new UserError("ALREADY_EXISTS", `there is a VM ${name} already`, {
    next: withFlags`Give another name with ${flag("as")}.`,
  });
}

async function importAt(parts: VmServiceParts, node: NodeId, request: VolumeImportRequest, context: CallContext) {
  const worker = parts.dialNode(node, timeoutOf(context), context.caller);
  if (worker === null) throw new UserError("UNREACHABLE", `the address of node ${request.node} is not known`);
  return worker.vm.importVolume({ ...request, node }).finally(() => worker.close());
}
