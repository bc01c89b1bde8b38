/**
 * Keeps secrets from viewers. It wraps every method that viewers may call, so no handler or view needs to know who
 * asks.
 */

import { UserError } from "../../base/errors.ts";
import { hidden, secretsIn, withoutSecrets } from "../../core/state-machine/model/access/hidden-secret.ts";
import type { Caller } from "./caller.ts";
import type { VmCreateRequest, VmPlanResponse } from "../messages.generated.ts";
import { methodsByService } from "../methods-by-service.ts";
import { type CallContext, type ServiceHandlers, isInParts } from "../service.ts";
import type { AnyMethod, Init } from "../wire.ts";

export function filterSecrets({ cluster, kv, vm, service, task, worker, image }: ServiceHandlers): ServiceHandlers {
  return {
    cluster: forViewers(methodsByService.cluster, cluster),
    kv: forViewers(methodsByService.kv, kv),
    vm: forViewers(methodsByService.vm, {
      ...vm,
      create: refusingHidden(vm.create),
      set: refusingHidden(vm.set),
      plan: guardedPlan(vm.plan),
    }),
    service: forViewers(methodsByService.service, {
      ...service,
      start: refusingHidden(service.start),
      plan: guardedPlan(service.plan),
    }),
    task: forViewers(methodsByService.task, { ...task, submit: refusingHidden(task.submit) }),
    worker: forViewers(methodsByService.worker, worker),
    image: forViewers(methodsByService.image, image),
  };
}

function isViewer(caller: Caller): caller is Extract<Caller, { kind: "user" }> {
  return caller.kind === "user" && caller.role === "viewer";
}

type Answer = Promise<unknown> | AsyncIterable<unknown>;
type Handler = (request: unknown, context: CallContext) => Answer;

function forViewers<Handlers extends object>(methods: Readonly<Record<string, AnyMethod>>, all: Handlers): Handlers {
  const filtered = Object.entries(all as Record<string, Handler>).map(([name, handle]): [string, Handler] => {
    const method = methods[name];
    if (method?.may.includes("viewer") !== true) return [name, handle];
    const filter = (answer: Answer): Answer =>
      isInParts(answer) ? eachWithoutSecrets(answer) : answer.then(withoutSecrets);
    return [
      name,
      (request, context) => (isViewer(context.caller) ? filter(handle(request, context)) : handle(request, context)),
    ];
  });
  return Object.fromEntries(filtered) as Handlers;
}

async function* eachWithoutSecrets(messages: AsyncIterable<unknown>): AsyncIterable<unknown> {
  for await (const message of messages) yield withoutSecrets(message);
}

type Unary<Request, Response> = (request: Request, context: CallContext) => Promise<Response>;
type Plan = Unary<VmCreateRequest, Init<VmPlanResponse>>;

/** Refuses a request that contains the placeholder which viewers read or export in place of a secret. */
function refusingHidden<Request extends { readonly name: string }, Response>(
  handle: Unary<Request, Response>,
): Unary<Request, Response> {
  return async (request, context) => {
    if (!secretsIn(request).includes(hidden)) return handle(request, context);
    throw new UserError("INVALID_ARGUMENT", `a value of ${request.name} is "${hidden}", as viewers read secrets`, {
      next: "Give the real value, or let an operator run `blixard export`.",
    });
  };
}

/** A plan says whether the settings differ from those of the request. So a viewer could test guesses of a secret. */
function guardedPlan(plan: Plan): Plan {
  return refusingHidden(async (request, context) => {
    const { caller } = context;
    const response = await plan(request, context);
    if (!isViewer(caller) || secretsIn(request).length === 0) return response;
    const { differences } = JSON.parse(response.plan ?? "{}") as { readonly differences?: unknown };
    if (differences === null) return response;
    throw new UserError(
      "FORBIDDEN",
      `${caller.name} is viewer; comparing the secrets of ${request.name} needs operator`,
      {
        next: "Leave out environment variables and settings for cloud-init, or ask an operator.",
      },
    );
  });
}
