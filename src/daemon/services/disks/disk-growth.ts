/** `vm resize`: the cluster decides the new size of a disk, then the guest gets it. */

import type { VmAnswered } from "../../../core/state-machine/model/commands.ts";
import { parseWorkload } from "../../../core/state-machine/model/names.ts";
import type { GrowDiskRequest, GrowDiskResponse } from "../../../transport/messages.generated.ts";
import type { CallContext, ServiceHandlers } from "../../../transport/service.ts";
import type { Init } from "../../../transport/wire.ts";
import { disksOf } from "../../../core/state-machine/model/disks/volume-layout.ts";
import { executeAsked, readAs, requireCluster } from "../service-parts.ts";
import { vmNamed, type VmServiceParts } from "../vms/vm-service-parts.ts";
import { fitDisks, fitHere } from "./guest-disks.ts";

export function growthHandlers(parts: VmServiceParts): Pick<ServiceHandlers["vm"], "growDisk" | "extendDisk"> {
  return {
    growDisk: (request, context) => growDisk(parts, request, context),
    async extendDisk({ name, uuid }, context) {
      await readAs(parts, { consistent: true }, context);
      const vm = vmNamed(parts, name);
      return vm.uuid === uuid ? fitHere(parts, vm, context) : {};
    },
  };
}

async function growDisk(
  parts: VmServiceParts,
  request: GrowDiskRequest,
  context: CallContext,
): Promise<Init<GrowDiskResponse>> {
  requireCluster(parts);
  const name = parseWorkload("vm", request.name);
  const disk = request.disk === "" ? {} : { disk: request.disk };
  const command = { kind: "volume-grow", name, diskMib: request.diskMib, ...disk } as const;
  const { index, value } = await executeAsked<VmAnswered>(parts, request, command, context);
  const vm = vmNamed(parts, name);
  const waitsFor = await fitDisks(parts, vm, context, request.disk || undefined);
  const resized = disksOf(vm.spec).find((one) => one.name === request.disk);
  return { index, changed: value.changed, diskMib: resized?.diskMib ?? vm.spec.diskMib, waitsFor };
}
