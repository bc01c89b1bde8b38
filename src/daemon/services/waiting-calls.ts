/** Lets calls wait until their node works (`membership/level-wait.ts`). */

import { methodsByService } from "../../transport/methods-by-service.ts";
import type { CallContext, ServiceHandlers } from "../../transport/service.ts";
import type { LevelWait } from "../membership/level-wait.ts";
import { timeoutOf } from "./service-parts.ts";

type Handler = (request: never, context: CallContext) => unknown;
type Wait = Pick<LevelWait, "holdsCalls" | "end">;

/** An operator needs these to end the wait, or to go back. They propose nothing that depends on the level. */
const servedWhileWaiting: ReadonlySet<string> = new Set<keyof ServiceHandlers["cluster"]>([
  "identify",
  "nodeStatus",
  "clusterStatus",
  "nodeSettings",
  "reloadNode",
  "announceStop",
  "transferLeadership",
  "stopNode",
  "initialize",
  "joinCluster",
  "raiseLevel",
  "backup",
  "trace",
]);

export function afterLevelWait(wait: Wait, handlers: ServiceHandlers): ServiceHandlers {
  const services = (Object.keys(methodsByService) as (keyof ServiceHandlers)[]).map((service) => {
    const waiting = Object.entries(handlers[service] as unknown as Record<string, Handler>).map(([name, handle]) => {
      if (service === "cluster" && servedWhileWaiting.has(name)) return [name, handle];
      const later = methodsByService[service][name]?.responseStream === true ? streamLater : answerLater;
      const handler: Handler = (request, context) =>
        wait.holdsCalls ? later(wait, context, () => handle(request, context)) : handle(request, context);
      return [name, handler];
    });
    return [service, Object.fromEntries(waiting)];
  });
  return Object.fromEntries(services) as ServiceHandlers;
}

function answerLater(wait: Wait, context: CallContext, handle: () => unknown): Promise<unknown> {
  return wait.end(timeoutOf(context)).then(handle);
}

async function* streamLater(wait: Wait, context: CallContext, handle: () => unknown): AsyncGenerator<unknown> {
  await wait.end(timeoutOf(context));
  yield* handle() as AsyncIterable<unknown>;
}
