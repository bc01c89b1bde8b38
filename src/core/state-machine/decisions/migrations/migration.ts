/**
 * Cold migration: a VM moves between two live workers, with a restart (`spec/Volumes.tla`; row W7 of
 * `test/conformance.md`). The VM must not run on both, and must not leave its volume behind.
 *
 * 1. `vm-migrate` checks that a target can take the VM, records the migration, and asks the owner to stop the guest.
 * 2. The owner reports that the guest has ended.
 * 3. If the VM has a volume file, the target copies it and reports `volume-copied`.
 * 4. The leader proposes `vm-switch`, which changes the owner. The VM starts there if it was to run before.
 *
 * The owner changes only after the end of this generation is in the log (`isFree`). If the copy fails, or no worker can
 * take the VM any more, `vm-switch` ends the migration without a new owner (`withoutPlace`).
 *
 * All progress is in the VM's own row, so a new leader continues from there (`pendingMigrations`), and a crash leaves
 * no other record behind. If the owner fails meanwhile, the VM is treated like any VM of a failed worker.
 */

import type { VmCommand, WorkerCommand } from "../../model/commands.ts";
import { accept, isRefusal, refuse, type Decision, type Refused } from "../../model/decision.ts";
import { drainOf, isDrainedBriefly } from "../../model/placement/drain-record.ts";
import { isExpired } from "../failover/lease.ts";
import { isGivingWay, mayHaveData, staysAtWorker } from "../disks/local-volume.ts";
import { levelOf, volumeLevel } from "../../model/level.ts";
import { copyKey, hasVolume } from "../../model/disks/volume-record.ts";
import { listVms } from "../../state/query.ts";
import type { Migration, NodeId, VmRecord } from "../../model/records.ts";
import { rollbackLimit } from "../vms/rollback.ts";
import { placeElsewhere, startProblem, type Placed } from "../placement/placement.ts";
import type { ReplicatedState } from "../../state/state.ts";
import { pendingTaskSteps } from "../vms/task.ts";
import { isTask } from "../../model/vms/task-state.ts";
import { answerFor, noSuchVm } from "../vms/vm-answer.ts";
import { pendingAdmissions } from "../placement/waiting.ts";
import type { Phrase } from "../../texts/phrase.ts";
import { phrase } from "../../texts/wording.ts";
import type { VolumeTransfer } from "../../model/placement/placement-record.ts";
import { copiesInDrain, strandedCopies } from "./copy-drain.ts";
import { snapshotsInDrain } from "./snapshot-drain.ts";
import { withoutGrace } from "../../model/vms/stop-timeout.ts";
import { isConfirmed, cephVolumeOf } from "../../state/ceph-volumes.ts";

/** A command that the leader proposes to continue moves, drains and other tasks. */
export type MigrationCommand =
  | Of<"vm-migrate" | "vm-switch" | "vm-start" | "vm-retry" | "vm-preempt" | "vm-admit" | "vm-delete">
  | Extract<WorkerCommand, { kind: "worker-admin" }>;

type Of<K extends VmCommand["kind"]> = Extract<VmCommand, { kind: K }>;

/** Decides the beginning of a move. A VM has one move at a time, and it is stopped only if a target can take it. */
export function decideMigrate(state: ReplicatedState, { name, to }: Of<"vm-migrate">, index: number): Decision {
  const vm = state.vms.get(name);
  if (vm === undefined) return noSuchVm(name);
  if (vm.desired === "deleted") return refuse("WRONG_STATE", "vm-in-deletion", name, "moved");
  if (vm.desired === "paused") return refuse("WRONG_STATE", "vm-paused", name);
  if (vm.waiting !== undefined) return refuse("WRONG_STATE", "vm-without-place", name);
  if (vm.migration !== undefined) return refuse("CONFLICT", "vm-moving", name);
  if (to === vm.owner) return accept(answerFor(vm, false));
  const placed = placeElsewhere(state, vm, to);
  if (isRefusal(placed)) return placed;
  const runs = vm.desired === "running";
  const unconfirmed = runs ? unconfirmedRefusal(state, vm) : null;
  if (unconfirmed !== null) return unconfirmed;
  const disk = levelOf(state) < volumeLevel ? null : volumeTransfer(state, vm, placed.placement.node);
  if (disk !== null && isRefusal(disk)) return disk;
  const migration: Migration = {
    to: to ?? null,
    restart: runs,
    sinceIndex: index,
    ...(disk === null ? {} : { disk }),
  };
  const record: VmRecord = runs
    ? {
        ...withoutGrace(vm),
        migration,
        desired: "stopped",
        forceStop: false,
        generation: vm.generation + 1,
        changedIndex: index,
      }
    : { ...vm, migration, changedIndex: index };
  return accept(answerFor(record, true), { table: "vm", key: name, record });
}

/** No other worker could start the VM, so a guest that has survived a recovery is not moved. */
export function unconfirmedRefusal(state: ReplicatedState, vm: VmRecord): Refused | null {
  const pool = cephVolumeOf(state, vm)?.pool;
  return pool === undefined || isConfirmed(state, pool) ? null : refuse("WRONG_STATE", "pool-unconfirmed", pool);
}

/**
 * Returns the copying of the volume that must precede the change of owner, or null if there is no volume. Refuses a
 * target with a copy that must not be overwritten.
 */
export function volumeTransfer(state: ReplicatedState, vm: VmRecord, to: NodeId): VolumeTransfer | Refused | null {
  const { name } = vm.spec;
  if (!hasVolume(vm.spec) || !mayHaveData(vm)) return null;
  if (vm.disk === undefined)
    return refuse("WRONG_STATE", "disk-unknown", name, state.workers.get(vm.owner)?.name ?? vm.owner);
  const copy = state.copies.get(copyKey(vm.uuid, to));
  if (copy?.isForgotten === true) return refuse("WRONG_STATE", "copy-in-deletion", name, to);
  if (copy?.isOnly === true) return refuse("WRONG_STATE", "copy-is-only", name, to);
  return { to, state: "copying" };
}

/**
 * Adds the copying of a volume to a move that began before the volume was created. If no other worker has capacity, the
 * VM stays when it has ended.
 */
export function withVolumeTransfer(state: ReplicatedState, vm: VmRecord): VmRecord {
  if (!lacksCopy(vm)) return vm;
  const { migration } = vm;
  const placed = placeElsewhere(state, vm, migration.to ?? undefined);
  const disk = isRefusal(placed) ? null : volumeTransfer(state, vm, placed.placement.node);
  return disk === null || isRefusal(disk) ? vm : { ...vm, migration: { ...migration, disk } };
}

/** Returns whether the VM will change its owner although its volume is not being copied. */
function lacksCopy(vm: VmRecord): vm is VmRecord & { readonly migration: Migration } {
  const { migration, disk } = vm;
  if (migration === undefined || migration.live === true || migration.disk !== undefined) return false;
  return disk === "made" && !isGivingWay(vm);
}

/** Returns whether a VM that is to move has ended on its owner, so that the owner can change. */
export function isFree(vm: VmRecord): boolean {
  // `pending` means that no start was ever requested.
  const ended = vm.observed === "stopped" || vm.observed === "failed" || vm.observed === "pending";
  return (
    vm.migration !== undefined &&
    vm.migration.live !== true &&
    vm.desired === "stopped" &&
    ended &&
    vm.observedGeneration === vm.generation
  );
}

/** Decides the change of owner. */
export function decideSwitch(
  state: ReplicatedState,
  { name, uuid, generation }: Of<"vm-switch">,
  index: number,
): Decision {
  const vm = state.vms.get(name);
  if (vm === undefined) return noSuchVm(name);
  if (vm.uuid !== uuid || vm.generation !== generation)
    return refuse("CONFLICT", "vm-generation-differs", name, vm.uuid, vm.generation);
  const { migration, ...rest } = vm;
  if (migration === undefined || !isFree(vm))
    return refuse("WRONG_STATE", "vm-keeps-owner", name, vm.observed, vm.desired);
  const placed = placeToSwitch(state, vm, migration);
  if (isRefusal(placed) && placed.message[0] === "disk-copying") return placed;
  const record: VmRecord = {
    ...rest,
    desired: migration.restart ? "running" : "stopped",
    forceStop: false,
    generation: generation + 1,
    observed: migration.restart ? "pending" : "stopped",
    observedGeneration: migration.restart ? vm.observedGeneration : generation + 1,
    failure: null,
    changedIndex: index,
    ...(isRefusal(placed)
      ? withoutPlace(state, vm, migration, placed.message, index)
      : placedBy(vm, migration, placed)),
  };
  return accept(
    answerFor(record, true),
    { table: "vm", key: name, record },
    ...(isRefusal(placed) ? [] : placed.writes),
  );
}

/**
 * Places the VM on the requested worker, or on another one if that is impossible. A VM with a volume can only go to the
 * worker with the copy of its volume; otherwise it stays.
 */
function placeToSwitch(state: ReplicatedState, vm: VmRecord, { to, disk }: Migration): Placed {
  if (disk !== undefined) return placeAtVolume(state, vm, disk);
  if (lacksCopy(vm)) return refuse("WRONG_STATE", "disk-elsewhere", vm.spec.name, vm.owner);
  const wanted = placeElsewhere(state, vm, to ?? undefined);
  return isRefusal(wanted) && to !== null ? placeElsewhere(state, vm) : wanted;
}

function placeAtVolume(state: ReplicatedState, vm: VmRecord, disk: VolumeTransfer): Placed {
  const worker = state.workers.get(disk.to)?.name ?? disk.to;
  if (disk.state === "failed") return refuse("WRONG_STATE", "disk-not-moved", worker, disk.failure ?? "");
  // The disk space for the volume is reserved already.
  if (disk.state === "complete") return placeElsewhere(state, { ...vm, spec: { ...vm.spec, diskMib: 0 } }, disk.to);
  return isLost(state, disk.to)
    ? refuse("WRONG_STATE", "disk-not-moved", worker, phrase("worker-lost", worker))
    : refuse("WRONG_STATE", "disk-copying", vm.spec.name, worker);
}

function isLost(state: ReplicatedState, node: NodeId): boolean {
  // A worker that was removed before it had a lease has none that could expire.
  return isExpired(state, node) || !state.workers.has(node) || state.former.has(node);
}

/**
 * Returns the changes for a VM that has a new worker. After `rollbackLimit` consecutive starts that were not confirmed,
 * the VM has failed instead.
 */
function placedBy(
  vm: VmRecord,
  { unconfirmed }: Migration,
  { placement }: Exclude<Placed, Refused>,
): Partial<VmRecord> {
  if (unconfirmed === undefined) return { owner: placement.node, placement };
  if ((vm.rollbacks ?? 0) >= rollbackLimit)
    return failed(vm, phrase("start-unconfirmed-last", unconfirmed, rollbackLimit));
  return { owner: placement.node, placement, failure: unconfirmed };
}

/**
 * Returns the changes for a VM that no other worker can take. It fails if its start was not confirmed, and waits for
 * capacity if it was preempted. Otherwise it stays on its worker, or fails if its capacity there is taken.
 */
function withoutPlace(
  state: ReplicatedState,
  vm: VmRecord,
  { preemptedBy, unconfirmed }: Migration,
  message: Phrase,
  index: number,
): Partial<VmRecord> {
  if (unconfirmed !== undefined) return failed(vm, phrase("start-unconfirmed-without-place", unconfirmed, message));
  // A VM that had ended before the move had no reservation that it could keep.
  const gone = vm.migration?.restart === true ? startProblem(state, vm) : null;
  if (preemptedBy === undefined) {
    return gone === null
      ? { failure: message[0] === "disk-not-moved" ? message : phrase("moved-without-place", message) }
      : failed(vm, phrase("moved-without-return", message, gone.message));
  }
  const reason = phrase("preempted-without-place", preemptedBy, message);
  return { waiting: { sinceIndex: index, reason }, failure: phrase("predicate", reason) };
}

function failed(vm: VmRecord, failure: Phrase): Partial<VmRecord> {
  return { observed: "failed", observedGeneration: vm.generation + 1, failure };
}

/**
 * Returns the commands that the leader must propose for VMs that are to move, for tasks and waiting VMs, and for
 * workers that are being drained. Each command may be repeated. `pass` counts the calls: a large drain is examined in
 * parts, one in each.
 */
export function pendingMigrations(state: ReplicatedState, pass = 0): readonly MigrationCommand[] {
  const draining = state.workers.keys().filter((node) => state.workers.get(node)?.admin === "draining");
  const moves: MigrationCommand[] = [...pendingTaskSteps(state), ...pendingAdmissions(state)];
  if (draining.length === 0 && state.migrating.size === 0) return moves;
  for (const name of [...state.migrating].sort()) {
    const vm = state.vms.get(name);
    if (vm !== undefined && isFree(vm)) moves.push(...pendingSwitch(state, vm));
  }
  for (const node of draining) moves.push(...pendingDrainMigrations(state, node, pass));
  return moves;
}

/**
 * Returns the command that continues a move after the VM has ended. A preempted VM with a volume starts again on its
 * own worker as soon as there is capacity. Other VMs change their owner.
 */
function pendingSwitch(state: ReplicatedState, vm: VmRecord): readonly MigrationCommand[] {
  const {
    spec: { name },
    uuid,
    generation,
  } = vm;
  const disk = vm.migration?.disk;
  if (disk?.state === "copying" && !isLost(state, disk.to)) return [];
  if (!isGivingWay(vm) || !staysAtWorker(vm)) return [{ kind: "vm-switch", name, uuid, generation }];
  return startProblem(state, vm) === null ? [{ kind: "vm-start", name }] : [];
}

/** Placing or moving thousands of VMs at once would keep the leader from sending heartbeats (row U4). */
export const drainPartLength = 100;
export const drainMigrationsAtOnce = 16;

function pendingDrainMigrations(state: ReplicatedState, node: NodeId, pass: number): readonly MigrationCommand[] {
  if ((state.usage.get(node)?.vms ?? 0) === 0) {
    const hasCopies = copiesInDrain(state, node).next().done !== true || strandedCopies(state, node).length > 0;
    const isEmpty = !hasCopies && snapshotsInDrain(state, node).length === 0;
    return isEmpty ? [{ kind: "worker-admin", node, admin: "drained" }] : [];
  }
  const worker = state.workers.get(node);
  if (isDrainedBriefly(worker)) return [];
  // In a live drain, the worker moves the VMs that should run, because only it knows their guests (`planned-move.ts`).
  const movesRunning = drainOf(worker)?.fallback === undefined;
  // A drain does not move tasks: they end, and their next attempt goes to another worker. Before level 4, a VM with a
  // volume cannot move. Neither can one on a former member, which never sends the volume.
  const movable = (vm: VmRecord): boolean =>
    vm.migration === undefined &&
    vm.waiting === undefined &&
    !isTask(vm) &&
    (!mayHaveData(vm) || (vm.disk === "made" && !state.former.has(node))) &&
    ((vm.desired === "running" && movesRunning) || vm.desired === "stopped");
  const vms = listVms(state, node);
  const first = (pass % Math.max(1, Math.ceil(vms.length / drainPartLength))) * drainPartLength;
  return vms
    .slice(first, first + drainPartLength)
    .filter((vm) => movable(vm) && !isRefusal(placeElsewhere(state, vm)))
    .slice(0, drainMigrationsAtOnce)
    .map((vm) => ({ kind: "vm-migrate", name: vm.spec.name }));
}
