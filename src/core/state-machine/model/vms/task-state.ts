/**
 * The states of a task (row W10), which are derived from its record. Each attempt has its own generation, so reports
 * about earlier attempts are refused like all late reports. The rules of ownership ensure that at most one attempt
 * runs.
 */

import { kindOf } from "../../../../base/workload-name.ts";
import type { VmRecord } from "../records.ts";
import { restartDelayMs } from "./restart-policy.ts";

/**
 * `pending`: the task waits for a worker or for its next attempt. `assigned`: a worker has the task but has not
 * reported it as running.
 */
export type TaskState =
  | "pending"
  | "assigned"
  | "running"
  | "completed"
  | "failed"
  | "timed-out"
  | "cancelling"
  | "cancelled"
  | "removing";

export function isTask({ spec }: Pick<VmRecord, "spec">): boolean {
  return kindOf(spec.name) === "task";
}

export function taskState(task: VmRecord): TaskState {
  const { desired, observed, owner, exit } = task;
  const answered = task.observedGeneration === task.generation;
  if (desired === "deleted") return "removing";
  if (desired === "stopped") return answered ? "cancelled" : "cancelling";
  if (!answered) return owner === "" ? "pending" : "assigned";
  if (observed === "running") return "running";
  if (observed === "stopped") return "completed";
  if (observed !== "failed") return "assigned";
  if (restartDelayMs(task) !== null) return "pending";
  return exit?.how === "timed-out" ? "timed-out" : "failed";
}

/**
 * Returns whether a task has ended for good. Then it uses no capacity, and its worker has nothing more to do for it.
 */
export function isOver(vm: VmRecord): boolean {
  return isTask(vm) && ["completed", "failed", "timed-out", "cancelled"].includes(taskState(vm));
}

/** Returns whether the workload uses capacity on a worker. */
export function usesCapacity(vm: VmRecord): boolean {
  return vm.owner !== "" && !isOver(vm);
}
