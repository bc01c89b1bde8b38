/**
 * Leases of workers (`spec/MCLease.tla`; row W6 of `test/conformance.md`). The VMs of a silent worker must restart
 * elsewhere, and none may run twice. So a worker may run VMs only while it holds a lease, except for pinned VMs
 * (`pinning.ts`). Three entries decide a failover:
 *
 * 1. `lease-acquire` grants a lease. Its epoch is the index of this entry, so it is never used again.
 * 2. `lease-expire` ends it. This file reads no clock: renewals are not entries, and the leader proposes the expiry
 *    when it has acknowledged none for long enough (`core/worker/duties/lease-book.ts`).
 * 3. `vm-reassign` gives one VM another owner and its next generation. It is refused unless the owner's lease has
 *    expired.
 *
 * Each command names the epoch or the generation that it replaces, so it cannot affect a later one. If the leader
 * crashes during a failover, the state still shows the expired lease and the remaining VMs, and the next leader
 * continues.
 */

import type { LeaseCommand, LeaseGranted, VmCommand } from "../../model/commands.ts";
import { accept, isRefusal, refuse, type Decision } from "../../model/decision.ts";
import { recordEvent } from "../../state/events.ts";
import type { LeaseRecord, NodeId, VmExit, VmRecord } from "../../model/records.ts";
import { isPinned } from "../../model/vms/pinning.ts";
import { pinningProblem, pinnedTo, returnEvents } from "./pinning.ts";
import { placeWithoutVolume } from "../disks/data-loss.ts";
import { placeBeside } from "../placement/placement.ts";
import type { ReplicatedState } from "../../state/state.ts";
import { reassignTask } from "../vms/task.ts";
import { isTask } from "../../model/vms/task-state.ts";
import { withNextSettings } from "../../model/vms/vm-size.ts";
import { answerFor, noSuchVm } from "../vms/vm-answer.ts";
import { phrase } from "../../texts/wording.ts";
import { copyInSync } from "../../state/query.ts";

type Command<K extends LeaseCommand["kind"]> = Extract<LeaseCommand, { kind: K }>;

/** Returns whether an entry has declared the lease of `node` expired, and no new lease was granted. */
export function isExpired(state: ReplicatedState, node: NodeId): boolean {
  return state.leases.get(node)?.held === false;
}

/**
 * Returns whether the owner got a new lease after it reported the VM as running. Then the VM has ended, because a
 * worker requests a lease only when nothing runs on it, except for pinned VMs.
 */
export function ranUnderFormerLease(state: ReplicatedState, vm: VmRecord): boolean {
  return vm.observed === "running" && !isPinned(vm) && (state.leases.get(vm.owner)?.epoch ?? 0) > vm.changedIndex;
}

/**
 * Returns what a VM waits for because its worker has lost its lease, or null. The text follows "waits for". Such a VM
 * does not run, whatever its worker has reported, until the leader assigns it to another worker.
 */
export function workerWait(state: ReplicatedState, vm: VmRecord): string | null {
  const { owner, observed, desired } = vm;
  const hasEnded = vm.observedGeneration === vm.generation && (observed === "stopped" || observed === "failed");
  const isToRun = desired === "running" || desired === "paused";
  if (!isToRun || hasEnded || vm.waiting !== undefined || !isExpired(state, owner)) return null;
  return `another worker, because ${state.workers.get(owner)?.name ?? owner} does not answer`;
}

const byItself: ReadonlySet<VmExit["how"]> = new Set<VmExit["how"]>([
  "exited",
  "guest-shutdown",
  "guest-reset",
  "crash",
]);

/** Returns whether this is the end of a guest or a program that nothing from outside has stopped. */
export function endedByItself(exit: VmExit | null | undefined): boolean {
  return exit != null && byItself.has(exit.how);
}

/**
 * Returns whether a VM that should run ended with the lease or the machine of its worker, and not by itself. Such a VM
 * is started again, whatever its restart policy. `exit` describes the end, as far as the worker knows it. `wasSeen` is
 * true if the present daemon saw the VM running, so that it ended later.
 */
export function endedWithWorker(
  state: ReplicatedState,
  vm: VmRecord,
  exit: VmExit | null | undefined,
  wasSeen: boolean,
): boolean {
  if (exit?.how === "lease-expired") return true;
  return !wasSeen && ranUnderFormerLease(state, vm) && !endedByItself(exit);
}

/**
 * Decides a new lease, which replaces the one with `epoch` (0: none). The worker guarantees that it runs nothing
 * (`AskLease`).
 */
export function decideAcquire(state: ReplicatedState, command: Command<"lease-acquire">, index: number): Decision {
  const { node, epoch, leaseMs, killBudgetMs } = command;
  const now = state.leases.get(node)?.epoch ?? 0;
  if (now !== epoch) return refuse("CONFLICT", "lease-epoch-differs", node, now, epoch);
  const record: LeaseRecord = { node, epoch: index, held: true, leaseMs, killBudgetMs };
  const events = isExpired(state, node) ? returnEvents(state, node) : [];
  return accept({ epoch: index } satisfies LeaseGranted, { table: "lease", key: node, record }, ...events);
}

/**
 * Decides that a lease has expired. Only the leader proposes this, after it has acknowledged no renewal for long
 * enough.
 */
export function decideExpire(state: ReplicatedState, command: Command<"lease-expire">): Decision {
  const { node, epoch, asserted = "" } = command;
  const lease = state.leases.get(node);
  if (lease?.epoch !== epoch) return refuse("CONFLICT", "lease-epoch-differs", node, lease?.epoch ?? 0, epoch);
  const value: LeaseGranted = { epoch };
  if (!lease.held) return accept(value);
  const subject = state.workers.get(node)?.name ?? node;
  const why = asserted === "" ? phrase("lease-not-renewed") : phrase("machine-off", asserted);
  const pinned = pinnedTo(state, node);
  const text = pinned.length === 0 ? why : phrase("bound-vms-stay", why, pinned.join(", "), pinned.length, subject);
  const event = recordEvent({ kind: "worker", what: "failed", subject, node, text });
  return accept(value, { table: "lease", key: node, record: { ...lease, held: false } }, event);
}

/**
 * Decides that a VM leaves a worker that has lost its lease (row W5). The command contains uuid, owner and generation,
 * so only one of several attempts succeeds. A worker without a lease is never chosen. A VM that was to be deleted loses
 * its record at once, because its worker does not run it any more. Its directory may remain there.
 */
export function decideReassign(
  state: ReplicatedState,
  command: Extract<VmCommand, { kind: "vm-reassign" }>,
  index: number,
): Decision {
  const { name, uuid, from, generation } = command;
  const vm = state.vms.get(name);
  if (vm === undefined) return noSuchVm(name);
  if (vm.uuid !== uuid || vm.owner !== from || vm.generation !== generation) {
    return refuse("CONFLICT", "vm-owner-differs", name, vm.uuid, vm.generation, vm.owner);
  }
  if (!isExpired(state, from)) return refuse("WRONG_STATE", "lease-not-expired", from, name);
  const problem = pinningProblem(state, vm);
  if (problem !== null) return problem;
  if (vm.desired === "deleted") return accept(answerFor(vm, true), { table: "vm", key: name, record: null });
  if (isTask(vm)) return reassignTask(state, vm, index);
  const copy = copyInSync(state, vm);
  const placed = copy === undefined ? placeWithoutVolume(state, vm) : placeBeside(state, vm, copy);
  if (isRefusal(placed)) return placed;
  const { placement } = placed;
  // If the VM was stopped for a move, this completes the move.
  const { migration, waiting: _, ...kept } = withNextSettings(vm);
  const desired = migration?.restart === true ? "running" : vm.desired;
  const runs = desired === "running";
  // A paused VM has lost its memory. It is not started, because the user who paused it does not expect that.
  const paused = vm.desired === "paused";
  const record: VmRecord = {
    ...kept,
    owner: placement.node,
    placement,
    desired,
    forceStop: runs ? false : vm.forceStop,
    generation: vm.generation + 1,
    observed: runs ? "pending" : paused ? "failed" : "stopped",
    // A VM that should not run requires no action from its new owner.
    observedGeneration: runs ? vm.observedGeneration : vm.generation + 1,
    exit: null,
    failure: paused ? phrase("worker-failed-paused", state.workers.get(from)?.name ?? from) : null,
    changedIndex: index,
  };
  return accept(answerFor(record, true), { table: "vm", key: name, record }, ...placed.writes);
}
