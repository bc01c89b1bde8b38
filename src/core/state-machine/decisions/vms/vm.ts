/**
 * Decisions about requests of users: create, start, stop, pause, resume, restart and delete VMs. A repeated start,
 * stop, pause, resume or delete returns `changed: false` (row P6). No request makes a VM `running`; only a report does
 * (row S5, `vm-report.ts`).
 *
 * The entry that requests a start reserves capacity for the VM, and the capacity is released when the VM has ended
 * (`reservation.ts`). A stopped VM keeps its worker and its volume, and can start there if there is capacity.
 */

import { present } from "../../../../base/assert.ts";
import type { VmCommand, VmCreated } from "../../model/commands.ts";
import { accept, isRefusal, refuse, type Decision, type Refused } from "../../model/decision.ts";
import { keepingCdBoot, withCdBoot } from "./cd-boot.ts";
import { pinImage } from "./image.ts";
import { withNewDisks } from "../disks/disk-addition.ts";
import { answerFor, noSuchVm } from "./vm-answer.ts";
import { placeByPreemption } from "../placement/preemption.ts";
import type { NodeId, VmRecord, VmSpec } from "../../model/records.ts";
import { placeNew, startProblem, type Placed } from "../placement/placement.ts";
import { clusterPortTaken, connectionTaken } from "./vm-addresses.ts";
import type { ReplicatedState } from "../../state/state.ts";
import { cancelOf, isForgettable, placeTask } from "./task.ts";
import { isTask } from "../../model/vms/task-state.ts";
import { phrase } from "../../texts/wording.ts";
import { copyOfSpec } from "./vm-spec.ts";
import { addressWrites, withAddresses } from "../networks/network-addresses.ts";
import { withPcSettings } from "./pc.ts";
import { isToRun } from "../cluster/start-order.ts";
import { wantsCephPool } from "../../state/ceph-volumes.ts";

type Command<K extends VmCommand["kind"]> = Extract<VmCommand, { kind: K }>;

/**
 * Decides the creation of a VM. The name of a VM in deletion is not available until the driver has reported the
 * deletion.
 */
export function decideCreate(state: ReplicatedState, command: Command<"vm-create">, index: number): Decision {
  const { uuid, start, node } = command;
  const pinned = pinImage(state, copyOfSpec(command.spec));
  const withDisks = isRefusal(pinned) ? pinned : withNewDisks(pinned, command.volumes ?? []);
  const asked = isRefusal(withDisks) ? withDisks : withPcSettings(state, withDisks);
  if (isRefusal(asked)) return asked;
  const existing = state.vms.get(asked.name);
  if (existing !== undefined) {
    return refuse("ALREADY_EXISTS", existing.desired === "deleted" ? "vm-exists-in-deletion" : "vm-exists", asked.name);
  }
  if (state.vmUuids.has(uuid)) return refuse("ALREADY_EXISTS", "vm-uuid-taken", uuid);
  const spec = withAddresses(state, asked);
  if (isRefusal(spec)) return spec;
  const taken = connectionTaken(state, spec, uuid) ?? clusterPortTaken(state, spec);
  if (taken !== null) return taken;
  // The staging image in Ceph has reserved the disk space already.
  const need = command.hasDisk === true && wantsCephPool(state, spec) ? { ...spec, diskMib: 0 } : spec;
  const placed =
    spec.timeoutMs === undefined ? placeOrPreempt(state, need, start, node, index) : placeTask(state, spec, node);
  if (isRefusal(placed)) return placed;
  const { placement, writes, waiting } = placed;
  const record: VmRecord = {
    spec,
    uuid,
    owner: placement.node,
    placement,
    desired: start ? "running" : "stopped",
    forceStop: false,
    generation: 1,
    observed: "pending",
    // A VM that is not started requires no action: generation 1 counts as reported.
    observedGeneration: start ? 0 : 1,
    exit: null,
    failure: placed.waits ?? null,
    ...(waiting === undefined ? {} : { waiting }),
    createdIndex: index,
    changedIndex: index,
  };
  const value: VmCreated = { uuid, node: placement.node, score: placement.score, generation: 1 };
  return accept(value, { table: "vm", key: spec.name, record }, ...writes, ...addressWrites(state, spec));
}

/** Places the VM on a worker with capacity, or on one where it waits until VMs of lower priority are preempted. */
function placeOrPreempt(
  state: ReplicatedState,
  spec: VmSpec,
  start: boolean,
  node: NodeId | undefined,
  index: number,
): Placed {
  const placed = placeNew(state, spec, node);
  if (!isRefusal(placed) || placed.code !== "NO_CAPACITY" || !start) return placed;
  const placement = placeByPreemption(state, spec, node);
  if (placement === null) return placed;
  const victims = (placement.preempts ?? []).map(({ vm }) => vm);
  return { placement, writes: [], waiting: { sinceIndex: index, reason: phrase("waits-for-preemption", ...victims) } };
}

/** Decides a start. A VM that ended by itself is started again, and a paused VM continues. */
export function decideStart(state: ReplicatedState, command: Command<"vm-start">, index: number): Decision {
  const vm = livingVm(state, command.name, "started");
  if (isRefusal(vm)) return vm;
  const { again } = command;
  if (again !== undefined && (again.uuid !== vm.uuid || again.generation !== vm.generation || !hasEnded(vm))) {
    return refuse("CONFLICT", "vm-changed-since-end", command.name);
  }
  const isOff = hasEnded(vm) || (vm.desired === "stopped" && vm.observedGeneration === vm.generation);
  if (command.boot !== undefined && !isOff) return refuse("WRONG_STATE", "vm-not-off-for-cd", command.name);
  if (vm.desired === "running" && !hasEnded(vm)) return unchanged(vm);
  const resumed = vm.desired === "paused" && !isOff ? keepingCdBoot(vm) : vm;
  const started = startProblem(state, vm) ?? (command.boot === undefined ? resumed : withCdBoot(state, vm));
  if (isRefusal(started)) return started;
  return changeDesired(again === undefined ? started : { ...started, attempts: again.attempt }, "running", index, {
    force: false,
    keepAttempts: again !== undefined,
  });
}

/** Decides a stop. Force or a shorter time can be added to a stop that is in progress, without a new generation. */
export function decideStop(state: ReplicatedState, command: Command<"vm-stop">, index: number): Decision {
  const vm = livingVm(state, command.name, "stopped");
  if (isRefusal(vm)) return vm;
  const cancelled = isTask(vm) ? cancelOf(vm, index) : undefined;
  if (cancelled !== undefined) return cancelled;
  const isMarked = command.shutdown !== undefined && (isToRun(vm) || vm.startsWithCluster === true);
  if (vm.desired !== "stopped") return changeDesired(vm, "stopped", index, { ...command, isMarked });
  const underWay = vm.observedGeneration < vm.generation;
  const { migration, startsWithCluster, ...kept } = vm;
  // If a user speeds up a stop that the cluster shutdown began, the VM still starts with the cluster.
  const mark = isMarked || (underWay && startsWithCluster === true) ? { startsWithCluster: true as const } : null;
  const forceStop = vm.forceStop || (underWay && command.force);
  const grace = underWay && shortens(vm, command) ? { graceMs: command.graceMs } : null;
  // If the VM was being stopped for a move, the move is cancelled and the VM keeps its worker.
  if (
    migration !== undefined ||
    forceStop !== vm.forceStop ||
    grace !== null ||
    mark?.startsWithCluster !== startsWithCluster
  )
    return changed({ ...kept, ...grace, ...mark, forceStop, changedIndex: index });
  return unchanged(vm);
}

/**
 * Returns whether a repeated stop shortens the grace period. This applies only to VMs with a stop timeout, because the
 * frozen levels ignore the grace period of a repeated stop.
 */
function shortens(vm: VmRecord, { graceMs = Infinity }: Command<"vm-stop">): boolean {
  return vm.spec.stopTimeoutMs !== undefined && graceMs < (vm.graceMs ?? vm.spec.stopTimeoutMs);
}

/** Decides a pause: the guest is suspended and keeps its memory. Only a running VM can be paused. */
export function decidePause(state: ReplicatedState, command: Command<"vm-pause">, index: number): Decision {
  const vm = livingVm(state, command.name, "paused");
  if (isRefusal(vm)) return vm;
  if (vm.waiting !== undefined) return waits(vm, "paused");
  if (vm.desired === "stopped" || hasEnded(vm)) return refuse("WRONG_STATE", "vm-not-running", command.name, "paused");
  if (vm.spec.driver === "runner") return refuse("WRONG_STATE", "vm-of-runner", command.name);
  if (vm.migration?.live === true) return refuse("CONFLICT", "vm-moving-live", command.name);
  return vm.desired === "paused" ? unchanged(vm) : changeDesired(keepingCdBoot(vm), "paused", index);
}

/** Decides a resume. A VM that ended while it was paused is not started, because the user does not expect that. */
export function decideResume(state: ReplicatedState, command: Command<"vm-resume">, index: number): Decision {
  const vm = livingVm(state, command.name, "resumed");
  if (isRefusal(vm)) return vm;
  if (vm.waiting !== undefined) return waits(vm, "resumed");
  if (vm.desired === "stopped" || hasEnded(vm)) return refuse("WRONG_STATE", "vm-not-running", command.name, "resumed");
  return vm.desired === "running" ? unchanged(vm) : changeDesired(keepingCdBoot(vm), "running", index);
}

/**
 * Decides a restart: the running process is stopped as by `vm-stop`, then a new one is started. A VM that does not run
 * is started.
 */
export function decideRestart(state: ReplicatedState, command: Command<"vm-restart">, index: number): Decision {
  const vm = livingVm(state, command.name, "restarted");
  if (isRefusal(vm)) return vm;
  const problem = vm.waiting === undefined ? startProblem(state, vm) : waits(vm, "restarted");
  const started = problem ?? (command.boot === undefined ? vm : withCdBoot(state, vm));
  if (isRefusal(started)) return started;
  return changeDesired({ ...started, freshFrom: vm.generation + 1 }, "running", index, command);
}

/** Decides a deletion. The record stays until the driver has reported the deletion (row P7). */
export function decideDelete(state: ReplicatedState, command: Command<"vm-delete">, index: number): Decision {
  const vm = state.vms.get(command.name);
  if (vm === undefined || (command.uuid ?? vm.uuid) !== vm.uuid) return noSuchVm(command.name);
  if (vm.spec.protect === true) return refuse("WRONG_STATE", "vm-protected", command.name);
  if (isForgettable(state, vm)) return accept(answerFor(vm, true), { table: "vm", key: vm.spec.name, record: null });
  if (vm.desired === "deleted") return unchanged(vm);
  const { migration: _, waiting: __, ...kept } = vm;
  return changed({ ...kept, desired: "deleted", generation: vm.generation + 1, changedIndex: index });
}

function waits({ spec, waiting }: VmRecord, participle: string): Refused {
  return refuse(
    "WRONG_STATE",
    "vm-without-room",
    spec.name,
    participle,
    present(waiting, "a VM without room waits for it").reason,
  );
}

function livingVm(state: ReplicatedState, name: string, participle: string): VmRecord | Refused {
  const vm = state.vms.get(name);
  if (vm === undefined) return noSuchVm(name);
  if (vm.desired === "deleted") return refuse("WRONG_STATE", "vm-in-deletion", name, participle);
  return vm;
}

/** Returns whether the executor has reported that the latest generation ended. */
function hasEnded(vm: VmRecord): boolean {
  return vm.observedGeneration === vm.generation && (vm.observed === "stopped" || vm.observed === "failed");
}

interface DesiredOptions {
  readonly force: boolean;
  readonly graceMs?: number;
  /** Set for a restart by the policy: the counter of restarts is not reset. */
  readonly keepAttempts?: boolean;
  /** Set for a VM that the shutdown of the cluster stops, and that its startup starts again. */
  readonly isMarked?: boolean;
}

/** Returns the change to a new requested state, with a new generation. */
function changeDesired(
  vm: VmRecord,
  desired: VmRecord["desired"],
  index: number,
  how: DesiredOptions = { force: false },
): Decision {
  const { graceMs: _, migration: __, waiting: ___, rollbacks: ____, startsWithCluster: _____, attempts, ...kept } = vm;
  const grace = how.graceMs === undefined ? {} : { graceMs: how.graceMs };
  const counted = how.keepAttempts === true && attempts !== undefined ? { attempts } : {};
  return changed({
    ...kept,
    ...grace,
    ...counted,
    ...(how.isMarked === true && { startsWithCluster: true }),
    desired,
    forceStop: how.force,
    generation: vm.generation + 1,
    changedIndex: index,
  });
}

function unchanged(vm: VmRecord): Decision {
  return accept(answerFor(vm, false));
}

function changed(record: VmRecord): Decision {
  return accept(answerFor(record, true), { table: "vm", key: record.spec.name, record });
}
