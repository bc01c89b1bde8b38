/** Queries about the run of `cluster validate` (`validation-record.ts`). */

import type { Problem } from "../model/cluster/incident-record.ts";
import type { NodeId, VmRecord } from "../model/records.ts";
import { isTestGuest, type ValidationRecord } from "../model/cluster/validation-record.ts";
import { getVmByUuid, listVms } from "./query.ts";
import { clusterKey, type ReplicatedState } from "./state.ts";

/** Returns the run in progress, or the last one until its test guests are gone. */
export function validationOf(state: ReplicatedState): ValidationRecord | undefined {
  return state.cluster.get(clusterKey)?.validation;
}

export function runningValidation(state: ReplicatedState): ValidationRecord | undefined {
  const validation = validationOf(state);
  return validation?.isOver === true ? undefined : validation;
}

export function awaitsPowerCut(state: ReplicatedState, node: NodeId): boolean {
  const validation = runningValidation(state);
  return validation?.cutsPower === true && validation.worker === node;
}

/** Returns the test guests of runs that are over. It reads all VMs. */
export function leftTestGuests(state: ReplicatedState): readonly VmRecord[] {
  const run = runningValidation(state)?.run;
  return listVms(state).filter((vm) => isTestGuest(vm) && vm.spec.validation?.run !== run);
}

/** Returns whether a validation causes this problem on purpose, or reports it itself. Nobody is notified of it. */
export function belongsToValidation(state: ReplicatedState, { kind, about }: Problem): boolean {
  if (kind === "worker-failed") return awaitsPowerCut(state, about);
  const vm = getVmByUuid(state, about);
  return vm !== undefined && isTestGuest(vm);
}
