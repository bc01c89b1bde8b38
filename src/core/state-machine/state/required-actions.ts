/**
 * The actions that a node must still take for VMs (row P4). They are derived from the applied state and not stored, so
 * the result is the same after a crash, and replaying the log causes no action (row P5). An action is complete when a
 * report of its result has been committed.
 */

import { present, unreachable } from "../../../base/assert.ts";
import type { WorkerAction, NodeId, VmRecord } from "../model/records.ts";
import type { ReplicatedState } from "./state.ts";

/** Returns the actions that `node` must take, ordered by the names of the VMs. Returns quickly if there are none. */
export function requiredActions(state: ReplicatedState, node: NodeId): readonly WorkerAction[] {
  const names = state.needingAction.get(node);
  if (names === undefined) return [];
  return [...names].sort().map((name) => {
    const vm = present(state.vms.get(name), "a VM that needs an action has a record");
    return { kind: present(requiredAction(vm), "the view lists only VMs that need an action"), vm };
  });
}

/**
 * Returns the action that the owner of `vm` must take, or null. A VM that ended by itself while it should run needs
 * none: the restart policy (`restart-policy.ts`) or `vm start` requests a new start with a new generation. A VM that is
 * `starting` still needs the start, because the daemon may have died between its report and the response of the driver.
 * A VM that waits for capacity is not started.
 */
export function requiredAction(vm: VmRecord): WorkerAction["kind"] | null {
  const answered = vm.observedGeneration === vm.generation;
  switch (vm.desired) {
    case "deleted":
      return "delete";
    case "running":
      return vm.waiting !== undefined || (answered && vm.observed !== "starting") ? null : "start";
    case "paused":
      return answered ? null : "pause";
    case "stopped":
      return answered ? null : "stop";
    default:
      return unreachable(vm.desired);
  }
}
