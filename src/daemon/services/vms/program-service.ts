/**
 * Handlers of the gRPC services `Service` and `Task`. Both are records in the table of VMs, with a prefix in their
 * names (`workload-name.ts`).
 */

import { UserError } from "../../../base/errors.ts";
import type { VmCommand } from "../../../core/state-machine/model/commands.ts";
import { parseWorkload } from "../../../core/state-machine/model/names.ts";
import { programCopy } from "../../../core/state-machine/model/vms/program.ts";
import { getVm } from "../../../core/state-machine/state/query.ts";
import type { Name, Program } from "../../../core/state-machine/model/records.ts";
import type { VmCreateRequest } from "../../../transport/messages.generated.ts";
import type { ServiceHandlers } from "../../../transport/service.ts";
import { titleOf, type WorkloadKind } from "../../../base/workload-name.ts";
import { changeVm, getNamed, listKind, placeAskedFor, stopOf, uuidOf } from "./vm-service.ts";
import type { VmServiceParts } from "./vm-service-parts.ts";
import { readAs } from "../service-parts.ts";
import { consoleOf } from "../consoles/console-stream.ts";
import { withNextSettings } from "../../../core/state-machine/model/vms/vm-size.ts";
import { programOf, programSpecOf, requireLevelOfSettings } from "./requested-spec.ts";
import { planOf } from "./vm-plan.ts";

export function serviceService(parts: VmServiceParts): ServiceHandlers["service"] {
  const nameOf = (name: string): Name => parseWorkload("service", name);
  return {
    start: (request, context) => changeVm(parts, request, startCommand(parts, request), context),
    stop: (request, context) => changeVm(parts, request, { kind: "vm-stop", ...stopOf("service", request) }, context),
    restart: (request, context) =>
      changeVm(parts, request, { kind: "vm-restart", ...stopOf("service", request) }, context),
    remove: (request, context) => changeVm(parts, request, { kind: "vm-delete", name: nameOf(request.name) }, context),
    migrate: (request, context) => {
      const { name, to, live } = request;
      return changeVm(
        parts,
        request,
        { kind: live ? "vm-carry" : "vm-migrate", name: nameOf(name), ...placeAskedFor(parts, "to", to) },
        context,
      );
    },
    async plan(request, context) {
      const fresh = await readAs(parts, { consistent: true }, context);
      if (request.run === null) throw new UserError("INVALID_ARGUMENT", "a service needs a program");
      const command = createProgram(parts, "service", request, programOf(request.run));
      return { freshness: fresh, plan: JSON.stringify(await planOf(parts, command, context)) };
    },
    list: (request, context) => listKind(parts, "service", request, context),
    get: ({ name, read }, context) => getNamed(parts, nameOf(name), read, context),
    logs: (request, context) => consoleOf(parts, { ...request, name: nameOf(request.name) }, context),
  };
}

const defaultTimeoutMs = 3_600_000;

export function taskService(parts: VmServiceParts): ServiceHandlers["task"] {
  const nameOf = (name: string): Name => parseWorkload("task", name);
  return {
    submit: (request, context) => changeVm(parts, request, submitCommand(parts, request), context),
    cancel: (request, context) => changeVm(parts, request, { kind: "vm-stop", ...stopOf("task", request) }, context),
    remove: (request, context) => changeVm(parts, request, { kind: "vm-delete", name: nameOf(request.name) }, context),
    list: (request, context) => listKind(parts, "task", request, context),
    get: ({ name, read }, context) => getNamed(parts, nameOf(name), read, context),
    logs: (request, context) => consoleOf(parts, { ...request, name: nameOf(request.name) }, context),
  };
}

/**
 * Creates the command for a task. The uuid comes from the request id, so a repeated request does not create a second
 * task.
 */
function submitCommand(parts: VmServiceParts, request: VmCreateRequest): VmCommand {
  if (request.run === null)
    throw new UserError("INVALID_ARGUMENT", "a task needs a program", {
      next: "For example: blixard task submit -- make all",
    });
  const command = createProgram(parts, "task", request, programOf(request.run));
  return { ...command, spec: { ...command.spec, timeoutMs: request.taskTimeoutMs || defaultTimeoutMs } };
}

/**
 * Creates or starts a service. If it exists with the same program it is only started, so the request can be repeated.
 */
function startCommand(parts: VmServiceParts, request: VmCreateRequest): VmCommand {
  const name = parseWorkload("service", request.name);
  const known = getVm(parts.groupMember.state, name);
  if (request.run === null) {
    if (known !== undefined) return { kind: "vm-start", name };
    throw new UserError("NOT_FOUND", `there is no ${titleOf(name)}`, {
      next: `Name its program: \`blixard service start ${request.name} -- PROGRAM\`.`,
    });
  }
  const run = programOf(request.run);
  if (known === undefined || known.desired === "deleted") return createProgram(parts, "service", request, run);
  if (JSON.stringify(withNextSettings(known).spec.run) === JSON.stringify(programCopy(run)))
    return { kind: "vm-start", name };
  throw new UserError("CONFLICT", `${titleOf(name)} exists with another program`, {
    next: `See it with \`blixard service status ${request.name}\`; to change it, use \`blixard export\` and \`blixard apply\`.`,
  });
}

/** Returns the command that creates a service or a task. With `cpus` 0 it reserves no processor. */
function createProgram(
  parts: VmServiceParts,
  kind: WorkloadKind,
  request: VmCreateRequest,
  run: Program,
): Extract<VmCommand, { kind: "vm-create" }> {
  const { node } = request;
  const spec = programSpecOf(kind, request, run);
  requireLevelOfSettings(parts, spec);
  return { kind: "vm-create", spec, uuid: uuidOf(request.request), start: true, ...placeAskedFor(parts, "node", node) };
}
