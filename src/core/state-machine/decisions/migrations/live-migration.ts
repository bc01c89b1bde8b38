/**
 * The entries of a live migration (`spec/MCMove.tla`; row V5 of `test/conformance.md`). At the end of the memory
 * transfer, two workers have the same paused guest, and at most one may resume it. The log decides which:
 *
 * 1. `vm-carry` records the migration, and reserves capacity at the target. The VM keeps running on its owner.
 * 2. The workers transfer the volume and the memory (`core/worker/vms/memory-source.ts`, `memory-target.ts`).
 * 3. `vm-hand-over` makes the target the owner, with the next generation. Or `vm-keep` aborts the migration.
 *
 * Both final entries name the index of `vm-carry`, so the first one wins and the other is refused. Until the hand-over,
 * the VM belongs to the source, whatever happens to the target. After it, the source never resumes the guest. If the
 * target then loses its process, the memory is lost (`mustContinue`).
 *
 * A replica that is in sync stays so (`spec/ReplicaMoves.tla`). If the target has it, only the memory is sent, and the
 * two files change roles.
 */

import { unreachable } from "../../../../base/assert.ts";
import type { VmCommand } from "../../model/commands.ts";
import { accept, isRefusal, refuse, type Decision, type Refused } from "../../model/decision.ts";
import { recordVmEvent } from "../../state/events.ts";
import { firstBootLevel, levelOf, liveCopyLevel, networkLevel, pendingMoveLevel } from "../../model/level.ts";
import { withFirstBootSettings } from "../../model/vms/vm-size.ts";
import { isExpired } from "../failover/lease.ts";
import type { Migration, NodeId, VmRecord, VmSpec, WorkerRecord } from "../../model/records.ts";
import { keepingCdBoot } from "../vms/cd-boot.ts";
import { continuationProblem } from "../vms/processor.ts";
import {
  placeElsewhere,
  placeUnopposed,
  unfitForSettings,
  type Objection,
  type Placed,
} from "../placement/placement.ts";
import { usesWorker } from "../../model/vms/worker-resources.ts";
import { copyInSync } from "../../state/query.ts";
import type { ReplicatedState } from "../../state/state.ts";
import { unconfirmedRefusal, volumeTransfer } from "./migration.ts";
import { answerFor, noSuchVm } from "../vms/vm-answer.ts";
import type { Phrase } from "../../texts/phrase.ts";
import { phrase } from "../../texts/wording.ts";
import { copyOfLayout } from "../../model/disks/guest-layout.ts";
import { withDisksOf } from "../../model/disks/layout-note.ts";
import { wantsReplica } from "../../model/disks/volume-record.ts";

type Command<K extends VmCommand["kind"]> = Extract<VmCommand, { kind: K }>;

/** A VM with a live migration in progress. */
export interface LiveMigratingVm extends VmRecord {
  readonly migration: Migration & { readonly to: NodeId; readonly live: true };
}

/** Returns whether a live migration of the VM is in progress. */
export function isMigratingLive(vm: VmRecord | undefined): vm is LiveMigratingVm {
  return vm?.migration?.live === true;
}

/** Returns whether the target has the replica, so that the volume need not be sent. */
export function movesToCopy({ migration }: LiveMigratingVm): boolean {
  return migration.copy?.node === migration.to;
}

/** Returns the specification of the process that receives the guest. */
export function arrivingSpec({ spec, migration }: LiveMigratingVm): VmSpec {
  return migration.layout === undefined ? spec : withDisksOf(spec, migration.layout);
}

/** Returns the worker that has the replica after the move, if the move keeps it in sync. */
export function nextCopyNode(vm: LiveMigratingVm): NodeId | undefined {
  return movesToCopy(vm) ? vm.owner : vm.migration.copy?.node;
}

/** Returns whether the copy was excluded or removed since the move began. The guest may have written without it. */
export function hasLostCopy(state: ReplicatedState, vm: LiveMigratingVm): boolean {
  const { copy } = vm.migration;
  return copy !== undefined && copyInSync(state, vm)?.sinceIndex !== copy.since;
}

/** Returns the VMs whose live migration has `node` as target, by name. Returns quickly if no VM moves. */
export function arrivalsAt(state: ReplicatedState, node: NodeId): readonly LiveMigratingVm[] {
  if (state.migrating.size === 0) return [];
  return [...state.migrating]
    .sort()
    .map((name) => state.vms.get(name))
    .filter((vm) => isMigratingLive(vm))
    .filter(({ migration }) => migration.to === node);
}

/** Decides a step of a live migration. */
export function decideLiveMigration(
  state: ReplicatedState,
  command: Command<"vm-carry" | "vm-hand-over" | "vm-keep">,
  index: number,
): Decision {
  switch (command.kind) {
    case "vm-carry":
      return decideBegin(state, command, index);
    case "vm-hand-over":
      return decideHandOver(state, command, index);
    case "vm-keep":
      return decideKeep(state, command, index);
    default:
      return unreachable(command);
  }
}

/** Decides the beginning of a live migration. From this entry on, capacity is reserved at the target as well. */
function decideBegin(state: ReplicatedState, command: Command<"vm-carry">, index: number): Decision {
  const { name, to, guest, layout } = command;
  const vm = state.vms.get(name);
  if (vm === undefined) return noSuchVm(name);
  if (vm.migration !== undefined) return refuse("CONFLICT", "vm-moving", name);
  const obstacle = obstacleOf(vm, command, levelOf(state));
  if (obstacle !== null) return refuse("WRONG_STATE", "vm-not-live-movable", name, obstacle);
  if (vm.desired !== "running" || vm.observed !== "running" || vm.observedGeneration !== vm.generation) {
    return refuse("WRONG_STATE", "vm-without-memory", name, vm.observed, vm.desired);
  }
  if (to === vm.owner) return accept(answerFor(vm, false));
  const placed = unconfirmedRefusal(state, vm) ?? placeGuest(state, vm, command);
  if (isRefusal(placed)) return placed;
  const { placement, writes } = placed;
  const disk = command.disk === true ? volumeTransfer(state, vm, placement.node) : null;
  if (disk !== null && isRefusal(disk)) return disk;
  const copy = disk === null ? undefined : copyInSync(state, vm);
  const migration: Migration = {
    to: placement.node,
    restart: true,
    sinceIndex: index,
    live: true,
    placement,
    ...(disk === null ? {} : { disk }),
    ...(copy === undefined ? {} : { copy: { node: copy.node, since: copy.sinceIndex } }),
    ...(guest == null ? {} : { model: guest.model }),
    ...(guest?.extras === undefined ? {} : { extras: [...guest.extras] }),
    ...(layout === undefined ? {} : { layout: copyOfLayout(layout) }),
  };
  const record: VmRecord = { ...vm, migration, changedIndex: index };
  return accept(answerFor(record, true), { table: "vm", key: name, record }, ...writes);
}

/**
 * Places a running guest on a worker whose QEMU and processor can continue it. The placement checks the settings of its
 * next start, so the worker must also be fit for those that the guest has.
 */
function placeGuest(state: ReplicatedState, vm: VmRecord, { name, to, guest }: Command<"vm-carry">): Placed {
  const placed = placeElsewhere(state, vm, to);
  if (isRefusal(placed)) return placed;
  const source = state.workers.get(vm.owner);
  if (guest !== undefined && guest?.generation !== vm.generation)
    return refuse("WRONG_STATE", "guest-unknown", name, source?.name ?? vm.owner);
  const hasOtherSettings = vm.next?.settings !== undefined && levelOf(state) >= pendingMoveLevel;
  const objection: Objection = (worker) =>
    (hasOtherSettings ? unfitForSettings(state, worker, vm.spec) : null) ??
    (guest === undefined ? null : continuationProblem(levelOf(state), guest, source?.qemu, worker.qemu));
  const target = state.workers.get(placed.placement.node) as WorkerRecord;
  const problem = objection(target);
  if (problem === null) return placed;
  const other = to === undefined ? placeUnopposed(state, vm, objection) : null;
  if (other !== null && !isRefusal(other)) return other;
  return refuse("WRONG_STATE", "guest-not-continued", name, target.name, problem);
}

/** Returns why the VM cannot be migrated live, or null. The text follows the name of the VM. */
function obstacleOf(vm: VmRecord, { disk }: Command<"vm-carry">, level: number): Phrase | null {
  const { spec, next } = level < firstBootLevel ? vm : withFirstBootSettings(vm);
  if (spec.driver !== "qemu") return phrase("driver-without-live-move", spec.driver);
  if (spec.diskMib > 0 && disk !== true && vm.disk !== "shared") return phrase("disk-without-live-move");
  if (spec.network !== undefined && level < networkLevel)
    return phrase("bridge-without-live-move", spec.network.bridge);
  if (wantsReplica(spec) && level < liveCopyLevel) return phrase("copies-without-live-move");
  if (usesWorker(spec)) return phrase("resources-without-live-move");
  if (level >= pendingMoveLevel) return null;
  if (next?.settings !== undefined) return phrase("settings-without-live-move");
  if (next !== undefined) return phrase("size-without-live-move");
  return null;
}

/** Returns the VM whose live migration `command` refers to, or a refusal if that migration is not in progress. */
function migratingVmOf(
  state: ReplicatedState,
  command: Command<"vm-hand-over" | "vm-keep">,
): LiveMigratingVm | Refused {
  const vm = state.vms.get(command.name);
  if (vm === undefined) return noSuchVm(command.name);
  if (vm.uuid === command.uuid && isMigratingLive(vm) && vm.migration.sinceIndex === command.move) return vm;
  return refuse("CONFLICT", "move-ended", command.name, command.move);
}

/**
 * Decides that the target, which has received all of the memory, becomes the owner. If the VM has a volume, the target
 * must have reported that its copy is complete (`volume-rules.ts`).
 */
function decideHandOver(state: ReplicatedState, command: Command<"vm-hand-over">, index: number): Decision {
  const vm = migratingVmOf(state, command);
  if (isRefusal(vm)) return vm;
  const { migration, ...rest } = keepingCdBoot(vm);
  if (vm.generation !== command.generation || migration.to !== command.node) {
    return refuse("CONFLICT", "move-differs", command.name, vm.generation, migration.to);
  }
  if (isExpired(state, command.node)) return refuse("WRONG_STATE", "lease-expired", command.node);
  if (hasLostCopy(state, vm)) return refuse("CONFLICT", "copy-changed", command.name, migration.sinceIndex);
  const generation = vm.generation + 1;
  const { addresses, next } = vm;
  const record: VmRecord = {
    ...rest,
    ...(addresses === undefined ? {} : { addresses: { ...addresses, generation } }),
    // The process of the new generation still has the present settings.
    ...(next !== undefined && levelOf(state) >= pendingMoveLevel && { next: { ...next, generation } }),
    owner: migration.to,
    placement: migration.placement ?? vm.placement,
    generation,
    carriedTo: generation,
    observed: "pending",
    exit: null,
    failure: null,
    changedIndex: index,
  };
  return accept(answerFor(record, true), { table: "vm", key: command.name, record });
}

/** Decides that the VM stays on its worker, because the live migration has failed or was cancelled. */
function decideKeep(state: ReplicatedState, command: Command<"vm-keep">, index: number): Decision {
  const vm = migratingVmOf(state, command);
  if (isRefusal(vm)) return vm;
  const { migration, ...rest } = vm;
  const target = state.workers.get(migration.to)?.name ?? migration.to;
  const failure = phrase("live-move-failed", target, command.reason);
  const record: VmRecord = { ...rest, failure, changedIndex: index };
  const event = recordVmEvent(state, vm, "stays", failure);
  return accept(answerFor(record, true), { table: "vm", key: command.name, record }, event);
}

/**
 * Returns whether the latest request is the only one since the VM was reported as running. If so, a guest that is still
 * stopped on its owner after an ended migration has the latest memory of the VM.
 */
export function ranLast(vm: VmRecord): boolean {
  return vm.observed === "running" && vm.observedGeneration === vm.generation - 1;
}

/**
 * Returns whether this generation must continue a process that arrived by live migration and was not reported as
 * running yet. If there is no such process, the memory is lost.
 */
export function mustContinue(vm: VmRecord): boolean {
  return vm.carriedTo === vm.generation && vm.observedGeneration !== vm.generation;
}
