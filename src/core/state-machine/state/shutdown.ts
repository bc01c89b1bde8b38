/** Queries about the shutdown of the whole cluster (`shutdown-record.ts`). */

import type { ShutdownRecord } from "../model/cluster/shutdown-record.ts";
import { clusterKey, type ReplicatedState } from "./state.ts";

export function shutdownOf(state: ReplicatedState): ShutdownRecord | undefined {
  return state.cluster.get(clusterKey)?.shutdown;
}

/** Returns whether the guests of the cluster are shutting down or have done so. Then none starts or moves. */
export function isShutDown(state: ReplicatedState): boolean {
  return (shutdownOf(state)?.phase ?? "starting") !== "starting";
}

/** Returns the machines without whose next boot the cluster does not start by itself. */
export function awaitedMachines(state: ReplicatedState): ShutdownRecord["awaited"] {
  return shutdownOf(state)?.awaited.filter(({ node }) => !state.former.has(node)) ?? [];
}
