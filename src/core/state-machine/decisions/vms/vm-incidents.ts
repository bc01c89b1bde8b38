/** The rules for incidents about single VMs and services. A task is left out, because its failure is its result. */

import { kindOf, shortName } from "../../../../base/workload-name.ts";
import { healthOf } from "../../model/vms/health.ts";
import { type Problem, shortDetail } from "../../model/cluster/incident-record.ts";
import { levelOf } from "../../model/level.ts";
import type { NodeId, VmRecord } from "../../model/records.ts";
import { steadyAfterMs } from "../../model/vms/restart-policy.ts";
import type { ReplicatedState } from "../../state/state.ts";
import { textOf } from "../../texts/wording.ts";
import { isTestGuest } from "../../model/cluster/validation-record.ts";

export function shouldBeUp({ spec, desired }: VmRecord): boolean {
  return (desired === "running" || desired === "paused") && kindOf(spec.name) !== "task";
}

/** Returns the problem of a VM that has crashed, could not start, or was stopped for its health; otherwise null. */
export function failureOf(state: ReplicatedState, vm: VmRecord): Problem | null {
  if (!shouldBeUp(vm) || vm.observed !== "failed" || vm.observedGeneration !== vm.generation) return null;
  const detail = shortDetail(textOf(vm.failure ?? "", levelOf(state)));
  return { kind: "vm-failed", about: vm.uuid, subject: shortName(vm.spec.name), detail };
}

/** A VM that its policy restarts has recovered only when it runs steadily, so a crash loop is one incident. */
export function hasRecovered(vm: VmRecord): boolean {
  if (!shouldBeUp(vm)) return true;
  const isSettled = vm.observedGeneration === vm.generation && [vm.desired, "stopped"].includes(vm.observed);
  return isSettled && steadyAfterMs(vm) === null;
}

/** A restarted VM counts as unhealthy until its health check succeeds. */
export function mayBeUnhealthy(vm: VmRecord): boolean {
  const hasEnded = vm.observed === "stopped" && vm.observedGeneration === vm.generation;
  return vm.desired === "running" && !hasEnded && (healthOf(vm) ?? "healthy") !== "healthy";
}

/** Returns whether a VM of a user has a process on this worker. Only that worker knows whether its disk pauses it. */
export function mayBePausedOn(vm: VmRecord, node: NodeId): boolean {
  return vm.owner === node && !isTestGuest(vm) && ["starting", "running", "paused"].includes(vm.observed);
}
