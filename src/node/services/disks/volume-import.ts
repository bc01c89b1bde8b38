/** Creates a VM with a disk that a former member has brought. */

import { UserError } from "../../../base/errors.ts";
import { parseWorkload } from "../../../machine/model/names.ts";
import type { NodeId } from "../../../machine/model/records.ts";
import type { VmResponse, VolumeImportRequest } from "../../../transport/messages.generated.ts";
import type { CallContext } from "../../../transport/service.ts";
import type { Init } from "../../../transport/wire.ts";
import { readAs, timeoutOf } from "../service-parts.ts";
import type { VmServiceParts } from "../vms/vm-service-parts.ts";
import { changeVm } from "../vms/vm-service.ts";

/** Only the worker has the settings of the VM, so it gets the request. */
export async function importVolume(
  parts: VmServiceParts,
  request: VolumeImportRequest,
  context: CallContext,
): Promise<Init<VmResponse>> {
  await readAs(parts, { consistent: true }, context);
  const node = parts.resolveNode(request.node);
  if (node !== parts.self) return importAt(parts, node, request, context);
  const [disk, other] = parts.brought.unknown.filter(({ uuid, spec }) => [uuid, spec.name].includes(request.vm));
  if (disk === undefined)
    throw new UserError("NOT_FOUND", `worker ${request.node} has no disk of an unknown VM ${request.vm}`, {
      next: "See `blixard volume list --filter state=unknown`.",
    });
  if (other !== undefined)
    throw new UserError("CONFLICT", `worker ${request.node} has several disks of VMs that were named ${request.vm}`, {
      next: `Give the uuid in place of the name: ${disk.uuid} or ${other.uuid}.`,
    });
  const name = request.newName === "" ? disk.spec.name : parseWorkload("vm", request.newName);
  if (parts.replica.machine.vms.has(name))
    throw new UserError("ALREADY_EXISTS", `there is a VM ${name} already`, { next: "Give another name with --as." });
  const { uuid } = disk;
  const command = { kind: "vm-create", spec: { ...disk.spec, name }, uuid, start: false, node, hasDisk: true } as const;
  const answer = await changeVm(parts, request, command, context);
  await parts.brought.noteImported(uuid);
  return answer;
}

async function importAt(parts: VmServiceParts, node: NodeId, request: VolumeImportRequest, context: CallContext) {
  const worker = parts.dialNode(node, timeoutOf(context), context.caller);
  if (worker === null) throw new UserError("UNREACHABLE", `the address of node ${request.node} is not known`);
  return worker.vm.importVolume({ ...request, node }).finally(() => worker.close());
}
