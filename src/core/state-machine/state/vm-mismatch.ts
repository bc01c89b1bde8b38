/**
 * Differences between the record of a VM and the processes of its owner, which the executor must correct without a new
 * request.
 */

import { getVm } from "./query.ts";
import type { VmRecord } from "../model/records.ts";
import type { ReplicatedState } from "./state.ts";

/** Returns whether the record says running or paused although there is no process. */
export function hasUnreportedEnd(vm: VmRecord, runs: boolean): boolean {
  if (vm.observedGeneration !== vm.generation || runs) return false;
  return vm.observed === vm.desired && (vm.desired === "running" || vm.desired === "paused");
}

/**
 * Returns whether the record says that the VM ended although its process runs. This happens when a late report of an
 * earlier daemon was committed.
 */
export function isStray(vm: VmRecord, runs: boolean): boolean {
  const ended = vm.observed === "stopped" || vm.observed === "failed";
  return ended && vm.observedGeneration === vm.generation && runs;
}

/** Returns whether there has been a new request for the VM since the record was read. */
export function isSuperseded(state: ReplicatedState, { spec, uuid, generation }: VmRecord): boolean {
  const now = getVm(state, spec.name);
  return now?.uuid !== uuid || now.generation !== generation;
}

/**
 * Returns the present record, or `read` if there has been a new request since it was read. A live migration, for
 * example, may have begun; it does not count as a new request.
 */
export function latestOf(state: ReplicatedState, read: VmRecord): VmRecord {
  return isSuperseded(state, read) ? read : (getVm(state, read.spec.name) ?? read);
}
