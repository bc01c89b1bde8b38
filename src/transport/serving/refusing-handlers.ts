/** Handlers for a daemon that serves only a few requests. */

import type { UserError } from "../../base/errors.ts";
import { methodsByService } from "../methods-by-service.ts";
import type { ServiceHandlers } from "../service.ts";

/** Returns handlers that answer every request with `error`, except for those in `served`. */
export function refusingHandlers(error: UserError, served: Partial<ServiceHandlers["cluster"]>): ServiceHandlers {
  const refuse = (): never => {
    throw error;
  };
  const refusing = (methods: object) => Object.fromEntries(Object.keys(methods).map((name) => [name, refuse]));
  const services = Object.entries(methodsByService).map(([name, methods]) => [name, refusing(methods)]);
  const handlers = Object.fromEntries(services) as ServiceHandlers;
  return { ...handlers, cluster: { ...handlers.cluster, ...served } };
}
