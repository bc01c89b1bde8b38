/** Details of a VM: its record, its events, and the state of its process on the worker. */

import { UserError } from "../../../base/errors.ts";
import { eventsAfter, withPhrase } from "../../../core/state-machine/state/events.ts";
import { levelOf } from "../../../core/state-machine/model/level.ts";
import type { VmRecord } from "../../../core/state-machine/model/records.ts";
import { pastIn } from "../../../core/state-machine/model/vms/life-index.ts";
import { vmInWords } from "../../../core/state-machine/model/vms/vm-text.ts";
import type { VmInspectResponse, VmNameRequest } from "../../../transport/messages.generated.ts";
import type { CallContext } from "../../../transport/service.ts";
import type { Init } from "../../../transport/wire.ts";
import { inspectRun } from "../../../drivers/inspect-run.ts";
import { callAndClose } from "../../host/member-call.ts";
import { visibleTo } from "../monitoring/event-message.ts";
import { timeoutOf } from "../service-parts.ts";
import { vmView, workerNames } from "../views.ts";
import { knownProcesses, vmNamed, type VmServiceParts } from "./vm-service-parts.ts";
import { freshness } from "../../requests/freshness.ts";

/** Maximum number of events; the latest are returned. */
const eventLimit = 100;

/** Collects the details of a VM. If the worker does not answer, `missing` says why its part is absent. */
export async function inspectVm(
  parts: VmServiceParts,
  { name }: VmNameRequest,
  context: CallContext,
): Promise<Init<VmInspectResponse>> {
  const processOf = await knownProcesses(parts, timeoutOf(context));
  const vm = vmNamed(parts, name);
  const { state } = parts.groupMember;
  const { events } = pastIn(eventsAfter(state, 0, Infinity).events, vm.spec.name, vm.uuid);
  const answer = {
    freshness: freshness(parts.groupMember, false),
    vm: vmView(state, vm, workerNames(state).get(vm.owner) ?? "", processOf(vm)),
    record: JSON.stringify(vmInWords(vm, levelOf(state))),
    history: JSON.stringify(
      events.slice(-eventLimit).map((event) => visibleTo(context.caller, withPhrase(state, event))),
    ),
  };
  try {
    return { ...answer, ...(await runOf(parts, vm, context)) };
  } catch (error) {
    if (!(error instanceof UserError)) throw error;
    return { ...answer, missing: error.message };
  }
}

async function runOf(
  parts: VmServiceParts,
  { spec, uuid, owner }: VmRecord,
  context: CallContext,
): Promise<Pick<VmInspectResponse, "run" | "missing">> {
  if (owner === parts.self) return { run: JSON.stringify(await inspectRun(parts.runDirectory(uuid))), missing: "" };
  const client = parts.dialNode(owner, timeoutOf(context) / 2, context.caller);
  if (client === null) throw new UserError("UNREACHABLE", `the address of its owner ${owner} is not known`);
  const { run, missing } = await callAndClose(client, ({ vm }) => vm.inspect({ name: spec.name }));
  return { run, missing };
}
