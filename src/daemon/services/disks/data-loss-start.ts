/** `vm start --accept-data-loss`: lets a VM start without its volume, which is on a worker that does not answer. */

import { UserError } from "../../../base/errors.ts";
import { chooseSource } from "../../../core/state-machine/decisions/disks/data-loss.ts";
import { isExpired } from "../../../core/state-machine/decisions/failover/lease.ts";
import { isRefusal } from "../../../core/state-machine/model/decision.ts";
import { parseWorkload } from "../../../core/state-machine/model/names.ts";
import { presentPoolOf } from "../../../core/state-machine/model/disks/pool-record.ts";
import type { NodeId, VmRecord } from "../../../core/state-machine/model/records.ts";
import { isStartBlocked } from "../../../core/state-machine/state/former-disks.ts";
import { copyInSync, getVm, isAlive, workerName } from "../../../core/state-machine/state/query.ts";
import type { ReplicatedState } from "../../../core/state-machine/state/state.ts";
import { phrasedError } from "../../../core/state-machine/texts/wording.ts";
import type { VmNameRequest } from "../../../transport/messages.generated.ts";
import type { CallContext } from "../../../transport/service.ts";
import { callRoll } from "../../membership/roll-call.ts";
import { salvageAtOwner } from "./damage-service.ts";
import { executeStep, memberTimeOf, readAs, requireCluster, requireUuid } from "../service-parts.ts";
import type { VmServiceParts } from "../vms/vm-service-parts.ts";

/** Returns a sentence about the data with which the VM starts; "" if it keeps its volume. */
export async function giveUpVolume(
  parts: VmServiceParts,
  request: VmNameRequest,
  context: CallContext,
): Promise<string> {
  await readAs(parts, { consistent: true }, context);
  requireCluster(parts);
  const { state } = parts.groupMember;
  const vm = getVm(state, parseWorkload("vm", request.name));
  requireUuid(parts, request.name, request.expected?.uuid);
  if (vm?.disk === "shared")
    return `VM ${vm.spec.name} loses nothing: its disks are in the pool ${presentPoolOf(vm)}, and on no worker`;
  if (vm?.disk !== "made" && vm?.disk !== "given-up") return "";
  const { name } = vm.spec;
  const inSync = copyInSync(state, vm)?.node;
  const isLost = isExpired(state, vm.owner);
  if (!isLost && isStartBlocked(state, vm)) return chooseAfterRecovery(parts, vm, request, context);
  const salvaged = isLost || request.from !== "" ? "" : await salvageAtOwner(parts, vm, context);
  if (salvaged !== "") return salvaged;
  if (inSync !== undefined && (!isLost || isAlive(state, inSync)))
    return isLost ? `VM ${name} loses nothing: its copy on ${workerName(state, inSync)} is in sync` : "";
  // The state machine refuses a VM whose worker has a lease.
  const from = isLost ? sourceOf(state, vm, request.from === "" ? undefined : parts.resolveNode(request.from)) : null;
  if (from !== null) await requireAnswer(parts, vm, from, context);
  const named = from === null ? {} : { from };
  await executeStep(parts, request, { kind: "volume-give-up", name, ...named }, context);
  const source = from === null ? "with an empty disk" : `from the copy on ${workerName(state, from)}`;
  return `VM ${name} starts ${source}; its disk on ${workerName(state, vm.owner)} is kept`;
}

/** Ends the wait of a VM on the recovered node: with the disk there, or with the one on the worker `named`. */
async function chooseAfterRecovery(
  parts: VmServiceParts,
  vm: VmRecord,
  request: VmNameRequest,
  context: CallContext,
): Promise<string> {
  const named = request.from;
  const { state } = parts.groupMember;
  const { name } = vm.spec;
  const worker = workerName(state, vm.owner);
  const from = named === "" ? (vm.source ?? vm.owner) : parts.resolveNode(named);
  if (from === vm.owner && vm.disk === "made") {
    await executeStep(parts, request, { kind: "former-settle", name, uuid: vm.uuid, isAccepted: true }, context);
    return `VM ${name} starts with its disk on ${worker}, although a former worker may have a newer one`;
  }
  await executeStep(parts, request, { kind: "volume-give-up", name, from }, context);
  return `VM ${name} starts from the copy on ${workerName(state, from)}; its disk on ${worker} is kept`;
}

/** Returns the worker of the copy from which the VM starts, or null for an empty disk. Throws if it cannot start. */
function sourceOf(state: ReplicatedState, vm: VmRecord, from: NodeId | undefined): NodeId | null {
  const source = chooseSource(state, vm, from);
  if (isRefusal(source)) throw phrasedError(source.code, source.message);
  return source.copy?.node ?? null;
}

/** Throws unless the worker answers now. Its lease proves nothing, because it may have just died. */
async function requireAnswer(parts: VmServiceParts, vm: VmRecord, node: NodeId, context: CallContext): Promise<void> {
  const silent = await callRoll(parts, memberTimeOf(context), (hasAnswered) => (hasAnswered(node) ? null : node));
  if (silent === null) return;
  const worker = workerName(parts.groupMember.state, node);
  throw new UserError(
    "WRONG_STATE",
    `VM ${vm.spec.name} would start from its copy on ${worker}, which does not answer`,
    {
      node,
      next: `Start ${worker}, or wait until \`blixard worker list\` shows that it has failed.`,
    },
  );
}
