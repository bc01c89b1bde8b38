/**
 * Tasks (row W10): programs that run to completion. A task has an owner like a VM, or none (`""`) while no worker has
 * capacity. The next attempt may begin when the worker has reported the end of the previous one, or has certainly lost
 * it. It runs on another worker if possible. A task without retries runs at most once.
 */

import type { VmCommand } from "../../model/commands.ts";
import { accept, isRefusal, refuse, type Decision, type Refused } from "../../model/decision.ts";
import type { NodeId, Placement, VmRecord, VmSpec } from "../../model/records.ts";
import { attemptsLeft, restartDelayMs } from "../../model/vms/restart-policy.ts";
import { type Placed, placeAgain, placeElsewhere, placeNew } from "../placement/placement.ts";
import { clusterKey, type ReplicatedState } from "../../state/state.ts";
import { isOver, isTask } from "../../model/vms/task-state.ts";
import { answerFor, noSuchVm } from "./vm-answer.ts";
import { phrase } from "../../texts/wording.ts";

type Of<K extends VmCommand["kind"]> = Extract<VmCommand, { kind: K }>;

/** Number of finished tasks that are kept with their results. The oldest are deleted first. */
export const finishedLimit = 1_000;
/** Number of tasks that are examined at a time, the oldest first, so that a check takes a limited time. */
const lookedAt = 16;

/**
 * Places a new task on the named worker, or on the best one. If no worker has capacity, returns a placement without a
 * worker, and the reason.
 */
export function placeTask(state: ReplicatedState, spec: VmSpec, node?: NodeId): Placed {
  const placed = placeNew(state, spec, node);
  if (!isRefusal(placed) || node !== undefined || placed.code !== "NO_CAPACITY") return placed;
  return { placement: noPlacement(spec), writes: [], waits: placed.message };
}

function noPlacement({ place }: VmSpec): Placement {
  return { strategy: place?.strategy ?? "most-available", node: "", score: 0, rejected: [] };
}

/**
 * Decides the next attempt of a task, or the first one after the task waited for a worker. The previous attempt has
 * ended.
 */
export function decideRetry(
  state: ReplicatedState,
  { name, uuid, generation }: Of<"vm-retry">,
  index: number,
): Decision {
  const task = state.vms.get(name);
  if (task === undefined) return noSuchVm(name);
  if (task.uuid !== uuid || task.generation !== generation)
    return refuse("CONFLICT", "vm-generation-differs", name, task.uuid, task.generation);
  const waits = task.owner === "" && task.desired === "running" && task.observed === "pending";
  if (!waits && restartDelayMs(task) === null)
    return refuse("WRONG_STATE", "task-without-attempt", name, task.observed, task.desired);
  const placed = waits ? placeNew(state, task.spec) : placeNext(state, task);
  if (isRefusal(placed)) return placed;
  const attempts = waits ? task.attempts : (task.attempts ?? 0) + 1;
  return begin(task, placed, attempts, index);
}

/**
 * Places the next attempt on another worker if possible, otherwise on the same one if it accepts work. Otherwise the
 * task waits.
 */
function placeNext(state: ReplicatedState, task: VmRecord): Placed {
  const elsewhere = placeElsewhere(state, task);
  if (!isRefusal(elsewhere)) return elsewhere;
  const worker = state.workers.get(task.owner);
  const stays = worker?.admin === "active" && state.leases.get(task.owner)?.held !== false;
  return { placement: stays ? task.placement : noPlacement(task.spec), writes: [] };
}

function begin(
  task: VmRecord,
  { placement, writes }: Exclude<Placed, Refused>,
  attempts: number | undefined,
  index: number,
): Decision {
  const { attempts: _, ...kept } = task;
  const record: VmRecord = {
    ...kept,
    ...(attempts === undefined ? {} : { attempts }),
    owner: placement.node,
    placement,
    generation: task.generation + 1,
    observed: "pending",
    failure: null,
    changedIndex: index,
  };
  return accept(answerFor(record, true), { table: "vm", key: task.spec.name, record }, ...writes);
}

/**
 * Decides what happens to a task whose worker has lost its lease. The attempt there has ended, whatever its progress.
 */
export function reassignTask(state: ReplicatedState, task: VmRecord, index: number): Decision {
  const { name } = task.spec;
  if (isOver(task)) return refuse("WRONG_STATE", "task-keeps-owner", name);
  const next = task.generation + 1;
  if (task.desired === "running" && attemptsLeft(task)) {
    const placed = placeAgain(state, task);
    return begin(
      task,
      isRefusal(placed) ? { placement: noPlacement(task.spec), writes: [] } : placed,
      (task.attempts ?? 0) + 1,
      index,
    );
  }
  const cancelled = task.desired === "stopped";
  const record: VmRecord = {
    ...task,
    owner: "",
    generation: next,
    observed: cancelled ? "stopped" : "failed",
    observedGeneration: next,
    exit: { how: "lease-expired", code: null, signal: null },
    failure: cancelled ? null : phrase("worker-failed-last-attempt", state.workers.get(task.owner)?.name ?? task.owner),
    changedIndex: index,
  };
  return accept(answerFor(record, true), { table: "vm", key: name, record });
}

/**
 * Returns the commands that the leader must propose for tasks: placements for the oldest tasks that wait, and the
 * deletion of the oldest results.
 */
export function pendingTaskSteps(state: ReplicatedState): readonly Of<"vm-retry" | "vm-delete">[] {
  if ((state.waiting.size === 0 && state.finished.size <= finishedLimit) || !state.cluster.has(clusterKey)) return [];
  const oldest = byAge(state, state.waiting).slice(0, lookedAt);
  const placeable = oldest.filter((task) => !isRefusal(placeNew(state, task.spec)));
  const spent = byAge(state, state.finished).slice(0, Math.max(0, state.finished.size - finishedLimit));
  return [
    ...placeable.map(
      ({ spec, uuid, generation }) => ({ kind: "vm-retry", name: spec.name, uuid, generation }) as const,
    ),
    ...spent.slice(0, lookedAt).map(({ spec }) => ({ kind: "vm-delete", name: spec.name }) as const),
  ];
}

function byAge(state: ReplicatedState, names: ReadonlySet<string>): readonly VmRecord[] {
  const tasks = [...names].map((name) => state.vms.get(name)).filter((task) => task !== undefined);
  return tasks.sort((one, other) => one.createdIndex - other.createdIndex);
}

/**
 * Decides the cancellation of a task if no worker needs to act. Returns undefined if the task must be stopped like a
 * VM.
 */
export function cancelOf(task: VmRecord, index: number): Decision | undefined {
  const { name } = task.spec;
  if (task.desired === "running" && isOver(task))
    return refuse("WRONG_STATE", "task-over", name, task.observed === "stopped" ? "completed" : "failed");
  if (task.owner !== "" || task.desired === "stopped") return undefined;
  const generation = task.generation + 1;
  const record: VmRecord = {
    ...task,
    desired: "stopped",
    generation,
    observed: "stopped",
    observedGeneration: generation,
    failure: null,
    changedIndex: index,
  };
  return accept(answerFor(record, true), { table: "vm", key: name, record });
}

/**
 * Returns whether a task can be deleted at once: it has no worker, or it has ended on a node that is not a worker any
 * more.
 */
export function isForgettable(state: ReplicatedState, task: VmRecord): boolean {
  return isTask(task) && (task.owner === "" || (isOver(task) && !state.workers.has(task.owner)));
}
