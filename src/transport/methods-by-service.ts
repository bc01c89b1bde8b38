/** The methods of the services for clients, by the names that their handlers have. */

import {
  clusterMethods,
  imageMethods,
  kvMethods,
  serviceMethods,
  taskMethods,
  vmMethods,
  workerMethods,
} from "./messages.generated.ts";
import type { ServiceHandlers } from "./service.ts";
import type { AnyMethod } from "./wire.ts";

export const methodsByService: Readonly<Record<keyof ServiceHandlers, Readonly<Record<string, AnyMethod>>>> = {
  cluster: clusterMethods,
  kv: kvMethods,
  vm: vmMethods,
  service: serviceMethods,
  task: taskMethods,
  worker: workerMethods,
  image: imageMethods,
};
