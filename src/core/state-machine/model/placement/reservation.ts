/**
 * Reservations (row W4) record the capacity that a VM takes on a worker. The entry that places a VM or requests its
 * start creates the reservation, the committed report that the VM runs confirms it, and the report that the VM has
 * ended deletes it. A reservation is derived only from the record of its VM, so no command can omit it, and no capacity
 * is reserved twice.
 *
 * A start that is not confirmed in time is rolled back (`ReservationBook`). The worker may or may not have started the
 * VM, so the VM is first stopped there and then placed again. The leader measures the time with its own clock; the
 * deadline in the row is for people.
 */

import type { Name, NodeId, VmRecord, VmSpec } from "../records.ts";
import { isTask } from "../vms/task-state.ts";
import { neededSize } from "../vms/vm-size.ts";
import { restartDelayMs } from "../vms/restart-policy.ts";
import type { Moment } from "../moment.ts";

/**
 * `held`: the VM should run, and its worker has not confirmed it. `confirmed`: the VM runs or is paused. `releasing`:
 * the VM should end, and its worker has not confirmed it. `kept`: the VM does not run, but will start again soon, by
 * its restart policy or after a move.
 */
export type ReservationState = "held" | "confirmed" | "releasing" | "kept";

export interface ReservationRecord {
  readonly vm: Name;
  readonly uuid: string;
  readonly node: NodeId;
  /** Target of a live migration, on which the same capacity is reserved as well; otherwise null. */
  readonly to: NodeId | null;
  /** Generation of the VM. A report about another generation does not confirm the reservation. */
  readonly generation: number;
  readonly state: ReservationState;
  readonly cpus: number;
  readonly memoryMib: number;
  /** Index of the entry that reserved this capacity for the VM. */
  readonly sinceIndex: number;
  /**
   * Only for a start that is not confirmed: when it is rolled back (milliseconds since the epoch), and after how long.
   */
  readonly deadlineMs: number | null;
  readonly ttlMs: number | null;
}

/** Longer than any boot for which no deadline was set. */
const defaultStartWithinMs = 300_000;

/** Returns the time after which an unconfirmed start of the VM is rolled back. */
export function startWithinMs({ startWithinMs: asked, bootDeadlineMs = 0 }: VmSpec): number {
  return asked ?? Math.max(defaultStartWithinMs, bootDeadlineMs * 2);
}

/** Returns the state of the VM's reservation, or null if it needs none. A stopped VM uses only disk space. */
function reservationState(vm: VmRecord): ReservationState | null {
  if (vm.waiting !== undefined || vm.owner === "") return null;
  const answered = vm.observedGeneration === vm.generation;
  const over = answered && vm.observed !== "starting" && vm.observed !== "running" && vm.observed !== "paused";
  if (vm.desired === "stopped" || vm.desired === "deleted") {
    if (!over) return "releasing";
    return vm.migration?.restart === true && vm.migration.preemptedBy === undefined ? "kept" : null;
  }
  if (over) return restartDelayMs(vm) === null ? null : "kept";
  return answered && vm.observed === vm.desired ? "confirmed" : "held";
}

/**
 * Returns the reservation that belongs to `vm`; `before` is the present one. Without a present reservation there is
 * nothing to release or keep.
 */
export function reservationOf(
  before: ReservationRecord | undefined,
  vm: VmRecord | null,
  { index, dateMs }: Moment,
): ReservationRecord | null {
  const state = vm === null ? null : reservationState(vm);
  if (vm === null || state === null) return null;
  if (before === undefined && (state === "releasing" || state === "kept")) return null;
  const { uuid, owner: node, generation, spec } = vm;
  const { name } = spec;
  const { cpus, memoryMib } = neededSize(vm);
  const to = vm.migration?.live === true ? vm.migration.to : null;
  const sameReservation = before?.uuid === uuid && before.node === node;
  const sameSize = before?.cpus === cpus && before.memoryMib === memoryMib;
  if (sameReservation && sameSize && before.to === to && before.generation === generation && before.state === state)
    return before;
  // An attempt of a task has its own time limit, which the worker enforces.
  const ttlMs = state === "held" && vm.desired === "running" && !isTask(vm) ? startWithinMs(spec) : null;
  const sinceIndex = sameReservation ? before.sinceIndex : index;
  return {
    vm: name,
    uuid,
    node,
    to,
    generation,
    state,
    cpus,
    memoryMib,
    sinceIndex,
    deadlineMs: ttlMs === null ? null : dateMs + ttlMs,
    ttlMs,
  };
}
