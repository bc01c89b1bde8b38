/** Damaged disks: what users see of them, their acknowledgement, and starts with what is left. */

import { UserError } from "../../../base/errors.ts";
import { hasNoProcess } from "../../../core/state-machine/decisions/vms/vm-patch.ts";
import type { VmAnswered } from "../../../core/state-machine/model/commands.ts";
import { parseWorkload } from "../../../core/state-machine/model/names.ts";
import type { VmRecord } from "../../../core/state-machine/model/records.ts";
import type { VmNameRequest } from "../../../transport/messages.generated.ts";
import type { CallContext, ServiceHandlers } from "../../../transport/service.ts";
import { damageViews } from "./damage-view.ts";
import { executeAsked, readAs } from "../service-parts.ts";
import { vmNamed, type VmServiceParts } from "../vms/vm-service-parts.ts";
import { callOwner } from "../consoles/vm-streams.ts";

export function damageHandlers(
  parts: VmServiceParts,
): Pick<ServiceHandlers["vm"], "acknowledgeDamage" | "salvageDisk"> {
  return {
    acknowledgeDamage: (request, context) => acknowledge(parts, request, context),
    async salvageDisk({ name }, context) {
      await readAs(parts, { consistent: true }, context);
      const vm = vmNamed(parts, parseWorkload("vm", name));
      return { dataNote: vm.owner === parts.self && mayBeSalvaged(vm) ? await parts.salvage(vm) : "" };
    },
  };
}

async function acknowledge(parts: VmServiceParts, request: VmNameRequest, context: CallContext) {
  await readAs(parts, { consistent: true }, context);
  const name = parseWorkload("vm", request.name);
  const damages = damageViews(parts.groupMember.state, vmNamed(parts, name));
  const { index } = await executeAsked<VmAnswered>(parts, request, { kind: "volume-acknowledge", name }, context);
  return { index, damages };
}

function mayBeSalvaged(vm: VmRecord): boolean {
  return vm.disk === "made" && vm.migration === undefined && hasNoProcess(vm);
}

/** Asks the VM's worker to accept a damaged file. Returns a note on the VM's data for the user, or "". */
export async function salvageAtOwner(parts: VmServiceParts, vm: VmRecord, context: CallContext): Promise<string> {
  if (!mayBeSalvaged(vm)) return "";
  if (vm.owner === parts.self) return parts.salvage(vm);
  try {
    return (await callOwner(parts, vm, context, (owner) => owner.vm.salvageDisk({ name: vm.spec.name }))).dataNote;
  } catch (error) {
    // Treat the file as intact. The caller then refuses the data loss while the worker has its lease.
    if (error instanceof UserError && error.code === "UNREACHABLE") return "";
    throw error;
  }
}
