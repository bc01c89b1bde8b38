/** No call that comes through the web process can name a program for a worker, whatever the role of its user. */

import { UserError } from "../../base/errors.ts";
import { holderOf } from "../../machine/state/logins.ts";
import type { MachineState } from "../../machine/state/state.ts";
import type { VmCreateRequest } from "../../transport/messages.generated.ts";
import type { CallContext, ServiceHandlers } from "../../transport/service.ts";
import type { IdentifySecret } from "../../transport/web-secrets.ts";
import { hashOfSecret, wallClock } from "../host/concrete.ts";

export function webCallerOf(state: MachineState, secret: string): ReturnType<IdentifySecret> {
  const holder = holderOf(state, hashOfSecret(secret), wallClock());
  return holder && { kind: "user", name: holder.name, role: holder.role, number: holder.number, byWeb: true };
}

export function limitWeb(handlers: ServiceHandlers): ServiceHandlers {
  const { cluster, vm, service, task } = handlers;
  const hasProgram = ({ run }: VmCreateRequest): boolean => run !== null;
  return {
    ...handlers,
    cluster: {
      ...cluster,
      startMaintenance: refusing(cluster.startMaintenance, "run a command on the workers", ({ run }) => run !== ""),
      // The process would get the key in any file that it names.
      setWeb: refusing(cluster.setWeb, "choose the files of its certificate", ({ files }) => files !== null),
    },
    vm: {
      ...vm,
      exec: refusing(vm.exec, "run a command"),
      ssh: refusing(vm.ssh, "connect by SSH"),
      create: refusing(vm.create, "name a program", hasProgram),
      set: refusing(vm.set, "change a service", ({ isService }) => isService),
    },
    service: { ...service, start: refusing(service.start, "name the program of a service", hasProgram) },
    task: { ...task, submit: refusing(task.submit, "submit a task") },
  };
}

function refusing<Request, Answer>(
  handle: (request: Request, context: CallContext) => Answer,
  what: string,
  applies: (request: Request) => boolean = () => true,
): (request: Request, context: CallContext) => Answer {
  return (request, context) => {
    const { caller } = context;
    if (caller.kind !== "user" || caller.byWeb !== true || !applies(request)) return handle(request, context);
    throw new UserError("FORBIDDEN", `the web console and its API cannot ${what}`, { next: "Use the command line." });
  };
}
