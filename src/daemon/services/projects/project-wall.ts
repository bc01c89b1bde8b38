/**
 * Limits the calls of users of projects, as the proto declares for each (row Y8). The transport has refused the closed
 * ones. A daemon that passes a call on names its user, so the next daemon applies the same rules to its own state.
 *
 *     transport: closed?  →  is the named VM the user's?  →  rule  →  handler  →  log: checks the change again
 *                                                  answer  ←  foreign names are removed  ←
 */

import { UserError } from "../../../base/errors.ts";
import type { Name } from "../../../core/state-machine/model/records.ts";
import { findReply } from "../../../core/state-machine/state/session.ts";
import { ignore } from "../../../base/os/expected-errors.ts";
import type { RequestId } from "../../../transport/messages.generated.ts";
import { methodsByService } from "../../../transport/methods-by-service.ts";
import type { CallContext, ServiceHandlers } from "../../../transport/service.ts";
import type { AnyMethod } from "../../../transport/wire.ts";
import { envelopeOf, memberTimeOf, type ServiceParts, timeoutOf } from "../service-parts.ts";
import { clusterRules, imageRules, workerRules } from "./cluster-rules.ts";
import { ForeignNames } from "./foreign-names.ts";
import { leftProjects, ProjectScope } from "./project-scope.ts";
import type { RuleParts, Rules } from "./rule.ts";
import { programRules, vmRules } from "./vm-rules.ts";

type Request = Readonly<Record<string, unknown>>;
type Answer = Promise<unknown> | AsyncIterable<unknown>;
type Handler = (request: Request, context: CallContext) => Answer;
type AnyRule = (request: Request, call: RuleParts<Request, Answer>) => Answer;

const rules: { readonly [Service in keyof ServiceHandlers]: Rules<Service> } = {
  cluster: clusterRules,
  kv: {},
  vm: vmRules,
  service: programRules,
  task: programRules,
  worker: workerRules,
  image: imageRules,
};

/** Calls that free a VM's name. A retry finds no such VM, but must get the reply that the log has stored. */
const freesName = /\.Vm\/(?:Delete|Rename)$/;

interface Call {
  readonly method: AnyMethod;
  readonly scope: ProjectScope;
  readonly context: CallContext;
  /** The name of the VM that the call is about. */
  readonly vm: string | undefined;
  readonly requestId: RequestId | null;
  readonly names: ForeignNames;
  readonly run: (context: CallContext) => Answer;
}

export function limitToProjects(parts: ServiceParts, handlers: ServiceHandlers): ServiceHandlers {
  const wall = new ProjectWall(parts);
  const services = (Object.keys(rules) as (keyof ServiceHandlers)[]).map((service) => {
    const limited = Object.entries(handlers[service] as unknown as Record<string, Handler>).map(([name, handle]) => {
      const method = methodsByService[service][name];
      const { project = "closed" } = method ?? {};
      if (method === undefined || project === "closed" || project === "open") return [name, handle];
      return [name, wall.around(method, handle, (rules[service] as Record<string, AnyRule | undefined>)[name])];
    });
    return [service, Object.fromEntries(limited)];
  });
  return Object.fromEntries(services) as ServiceHandlers;
}

class ProjectWall {
  readonly #parts: ServiceParts;
  /** One callback for each open stream, which ends the stream if its VM has left the user's projects. */
  readonly #checks = new Set<() => void>();

  constructor(parts: ServiceParts) {
    this.#parts = parts;
    parts.requests.onWake(() => {
      for (const check of this.#checks) check();
    });
  }

  around(method: AnyMethod, handle: Handler, rule: AnyRule = (request, { pass }) => pass(request)): Handler {
    const parts = this.#parts;
    const field = /^vm (.*)/.exec(method.project ?? "")?.[1];
    return (request, context) => {
      const scope = ProjectScope.of(parts.groupMember, context.caller);
      if (scope === null) return handle(request, context);
      const call: Call = {
        method,
        scope,
        context,
        vm: field === undefined ? undefined : String(request[field]),
        requestId: (request["request"] ?? null) as RequestId | null,
        names: new ForeignNames(scope, namesIn(request)),
        run: (own) => rule(request, { parts, scope, context: own, pass: (checked) => handle(checked, own) }),
      };
      return method.responseStream ? this.#stream(call) : this.#unary(call);
    };
  }

  #unary(call: Call): Answer {
    const { vm, context, names } = call;
    const answer = vm === undefined ? call.run(context) : this.#aboutVm(call, vm);
    if (Symbol.asyncIterator in answer) return withoutNames(names, answer);
    return answer.then(
      (message) => names.fromMessage(message),
      (error: unknown) => Promise.reject(names.fromError(error)),
    );
  }

  async #aboutVm(call: Call, vm: string): Promise<unknown> {
    const { method, scope, context } = call;
    if (freesName.test(method.path) && !scope.hasName(vm)) return this.#aboutFreedName(call, vm);
    await this.#requireVm(call, vm);
    const answer = await call.run(context);
    // The VM may have left the user's projects during the call. Then hide the result of a read, but not of a change.
    if (method.may.includes("viewer") && scope.isForeign(vm)) throw scope.missingVm(vm);
    return answer;
  }

  /** Passes on only retries, because the log's own refusal would reveal whether the VM exists in another project. */
  async #aboutFreedName({ scope, context, requestId, run }: Call, vm: string): Promise<unknown> {
    await this.#parts.requests.linearize(timeoutOf(context));
    if (scope.hasName(vm)) return run(context);
    const envelope = requestId && envelopeOf(requestId, { kind: "vm-delete", name: vm as Name }, context.caller);
    if (envelope === null || findReply(scope.state, envelope, 0) === undefined) throw scope.missingVm(vm);
    return (run(context) as Promise<unknown>).catch((error: unknown) => {
      const isAboutName = error instanceof UserError && (error.code === "NOT_FOUND" || error.code === "FORBIDDEN");
      throw isAboutName ? scope.missingVm(vm) : error;
    });
  }

  async #requireVm({ scope, context }: Call, vm: string): Promise<void> {
    if (scope.hasName(vm)) return;
    // This node may not have applied the entry that has created the VM, or brought it into the project.
    await this.#parts.requests.linearize(memberTimeOf(context)).catch(ignore("no-quorum"));
    scope.requireName(vm);
  }

  #stream(call: Call): AsyncIterable<unknown> {
    const { vm, context, names } = call;
    return withoutNames(names, vm === undefined ? openedBy(call, context) : this.#whileOwn(call, vm));
  }

  /** A handler may wait for its guest for hours, so the stream does not wait for the handler to end. */
  async *#whileOwn(call: Call, vm: string): AsyncGenerator<unknown> {
    const { scope, context } = call;
    await this.#requireVm(call, vm);
    const uuid = scope.state.vms.get(vm)?.uuid ?? "";
    const left = new AbortController();
    let interrupt = (): void => {};
    const check = (): void => {
      const hasLeft = scope.isForeign(vm) || (scope.state.vmUuids.has(uuid) && !scope.hasUuid(uuid));
      if (!hasLeft) return;
      left.abort(leftProjects(vm));
      interrupt();
    };
    const signal = AbortSignal.any([context.signal, left.signal]);
    const messages = openedBy(call, { caller: context.caller, deadlineMs: context.deadlineMs, signal });
    this.#checks.add(check);
    try {
      for (;;) {
        left.signal.throwIfAborted();
        const next = await new Promise<IteratorResult<unknown>>((resolve, reject) => {
          interrupt = () => reject(left.signal.reason);
          messages.next().then(resolve, reject);
        });
        check();
        left.signal.throwIfAborted();
        if (next.done === true) return;
        yield next.value;
      }
    } finally {
      this.#checks.delete(check);
      messages.return(undefined).catch(ignore("UserError", "AbortError"));
    }
  }
}

async function* openedBy({ run }: Call, context: CallContext): AsyncGenerator<unknown> {
  yield* run(context) as AsyncIterable<unknown>;
}

async function* withoutNames(names: ForeignNames, messages: AsyncIterable<unknown>): AsyncGenerator<unknown> {
  try {
    for await (const message of messages) yield names.fromMessage(message);
  } catch (error) {
    throw names.fromError(error);
  }
}

/** Returns the names of VMs that the user has sent. */
function namesIn({ name, newName, vm, spec }: Request): readonly unknown[] {
  const inSpec = typeof spec === "string" ? [...spec.matchAll(/"name":"([^"]*)"/g)].map(([, found]) => found) : [];
  return [name, newName, vm, ...inSpec];
}
