/** No call that comes through the web process can name a program for a worker, whatever the role of its user. */

import { UserError } from "../../../base/errors.ts";
import { userOfApiToken } from "../../../core/state-machine/model/access/api-token.ts";
import { holderOfApiToken } from "../../../core/state-machine/state/api-tokens.ts";
import { holderOf } from "../../../core/state-machine/state/logins.ts";
import type { ReplicatedState } from "../../../core/state-machine/state/state.ts";
import { credentialId } from "../../../transport/access/caller.ts";
import type { VmCreateRequest } from "../../../transport/messages.generated.ts";
import type { CallContext, ServiceHandlers } from "../../../transport/service.ts";
import { hashOfSecret } from "../../../transport/tls/login-token.ts";
import type { IdentifySecret } from "../../../transport/access/web-secrets.ts";
import { wallClock } from "../../host/clocks.ts";

export function webCallerOf(state: ReplicatedState, secret: string): ReturnType<IdentifySecret> {
  const sha256 = hashOfSecret(secret);
  const nowMs = wallClock();
  const owner = userOfApiToken(secret);
  const holder = owner === undefined ? holderOf(state, sha256, nowMs) : holderOfApiToken(state, owner, sha256, nowMs);
  if (holder === undefined) return undefined;
  const credential = credentialId(owner === undefined ? "login" : "token", sha256);
  return { kind: "user", ...holder, credential, byWeb: true, ...(owner !== undefined && { byToken: true }) };
}

export function limitWeb(handlers: ServiceHandlers): ServiceHandlers {
  const { cluster, vm, service, task, worker } = handlers;
  const isForAdmin = ({ role }: { readonly role: string }): boolean => role === "admin";
  const hasProgram = ({ run }: VmCreateRequest): boolean => run !== null;
  return {
    ...handlers,
    cluster: {
      ...cluster,
      // These credentials would outlive the token, and those of admins and nodes can start programs.
      addUser: refusingTokens(cluster.addUser, "add an admin", isForAdmin),
      setUserRole: refusingTokens(cluster.setUserRole, "make a user an admin", isForAdmin),
      createUserToken: refusingTokens(cluster.createUserToken, "create a token"),
      createApiToken: refusingTokens(cluster.createApiToken, "create a token"),
      createToken: refusingTokens(cluster.createToken, "create a token"),
      startMaintenance: refusing(cluster.startMaintenance, "run a command on the workers", ({ run }) => run !== ""),
      // Otherwise the web process could obtain any private key, by naming its file as the console's key.
      setWeb: refusingTokens(
        refusing(cluster.setWeb, "choose the files of its certificate", ({ files }) => files !== null),
        "change the console",
      ),
    },
    vm: {
      ...vm,
      exec: refusing(vm.exec, "run a command"),
      ssh: refusing(vm.ssh, "connect by SSH"),
      create: refusing(vm.create, "name a program", hasProgram),
      set: refusing(vm.set, "change a service", ({ isService }) => isService),
    },
    worker: {
      ...worker,
      addPool: refusing(worker.addPool, "add a pool"),
      confirmPool: refusing(worker.confirmPool, "confirm a pool"),
      removePool: refusing(worker.removePool, "remove a pool"),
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

function refusingTokens<Request, Answer>(
  handle: (request: Request, context: CallContext) => Answer,
  what: string,
  applies: (request: Request) => boolean = () => true,
): (request: Request, context: CallContext) => Answer {
  return (request, context) => {
    const { caller } = context;
    if (caller.kind !== "user" || caller.byToken !== true || !applies(request)) return handle(request, context);
    throw new UserError("FORBIDDEN", `an API token cannot ${what}`, { next: "Use the command line." });
  };
}
