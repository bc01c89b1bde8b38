/** Handlers for a daemon that serves only a few requests. */

import type { UserError } from "../../base/errors.ts";
import {
  clusterMethods,
  imageMethods,
  kvMethods,
  serviceMethods,
  taskMethods,
  vmMethods,
  workerMethods,
} from "../messages.generated.ts";
import type { ServiceHandlers } from "../service.ts";

/** Returns handlers that answer every request with `error`, except for those in `served`. */
export function refusingHandlers(error: UserError, served: Partial<ServiceHandlers["cluster"]>): ServiceHandlers {
  const refuse = (): never => {
    throw error;
  };
  const refusing = <Methods extends object>(methods: Methods) =>
    Object.fromEntries(Object.keys(methods).map((name) => [name, refuse])) as Record<keyof Methods, typeof refuse>;
  return {
    cluster: { ...refusing(clusterMethods), ...served },
    kv: refusing(kvMethods),
    vm: refusing(vmMethods),
    service: refusing(serviceMethods),
    task: refusing(taskMethods),
    worker: refusing(workerMethods),
    image: refusing(imageMethods),
  };
}
