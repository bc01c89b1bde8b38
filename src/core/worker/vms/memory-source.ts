/**
 * The source side of a live migration. `memory-target.ts` is the other side, and begins the transfer.
 *
 * When the target asks for the memory, the source
 *
 * 1. waits until it has applied the entry of the migration, which the target may have applied earlier;
 * 2. waits until the guest may no longer be frozen, because a thaw here could run it beside the target;
 * 3. takes the job `move`, and mirrors the volume file unless the target has it already;
 * 4. sends the memory. At its end, QEMU suspends the guest, and the source confirms the transfer.
 *
 * From then on, only the log decides which side continues: `vm-hand-over` chooses the target, and `vm-keep` the source.
 * The source never resumes the guest because of a timeout alone, since the hand-over may have been committed. If a step
 * fails, it proposes `vm-keep`.
 *
 * The driver records that the memory was sent, so a restarted daemon finds the guest suspended (`adoption.ts`), and
 * waits for the same decision.
 */

import {
  isMigratingLive,
  movesToCopy,
  type LiveMigratingVm,
} from "../../state-machine/decisions/migrations/live-migration.ts";
import type { MoveFacts, MoveObstacle } from "../../state-machine/decisions/migrations/planned-move.ts";
import { isSameGuestLayout } from "../../state-machine/model/disks/guest-layout.ts";
import { levelOf, pendingMoveLevel } from "../../state-machine/model/level.ts";
import type { VmRecord } from "../../state-machine/model/records.ts";
import { getVm } from "../../state-machine/state/query.ts";
import { titleOf } from "../../../base/workload-name.ts";
import type { MemoryQuestion } from "./event.ts";
import { jobText } from "./job-table.ts";
import { asJob, jobInTheWay } from "./jobs.ts";
import { checkDeadline, giveUpMigration, isOpen } from "./live-migration.ts";
import { request, RequestFailed, sleep, trace, wakeAt } from "./work.ts";
import type { LeavingVm, Process, Steps, Worker } from "./worker.ts";

/** The target may learn of the move earlier than this node, by up to this time. */
const knownWithinMs = 5_000;
/** Time in which the target may abort a failed move first. The source sees only that the target has hung up. */
const targetGraceMs = 2_000;

/** Sends the memory of a VM to the target that has asked for it. */
export function* sendMemory(worker: Worker, question: MemoryQuestion): Steps {
  const refuse = (reason: string): void => void worker.effects.push({ kind: "refuse-memory", question, reason });
  const vm = yield* migratingVmOf(worker, question);
  if (vm === undefined) return refuse(`this worker knows of no such move of ${titleOf(question.name)}`);
  const running = worker.processes.get(vm.uuid);
  const leaving = checkDeadline(worker, vm);
  if (running === undefined || leaving.isAsked || leaving.suspendedMs !== null || !worker.mayRun)
    return refuse(`the memory of ${titleOf(question.name)} cannot be sent now`);
  leaving.isAsked = true;
  const isOver = (): boolean => worker.processes.get(vm.uuid) !== running || !isOpen(worker, vm);
  // A link that is not needed for the move ends first, because QEMU must be stopped for that.
  if (vm.migration.copy === undefined) while (running.mayBeLinked && !isOver()) yield;
  // The guest may continue on the target, so it must never be frozen and thawed here.
  while (running.freezer?.mayHavePermit === true && !isOver()) yield;
  if (isOver()) return refuse(`the move of ${titleOf(question.name)} is over`);
  // Give up if an earlier migration leaves the guest suspended: it can resume only after this one has ended.
  const job = { uuid: vm.uuid, kind: "move", isOver: () => isOver() || running.isSuspended } as const;
  let failure: Failure | null;
  try {
    failure = yield* asJob(worker, job, transfer(worker, { vm, running, leaving, question, isOver }));
  } catch (error) {
    if (!(error instanceof RequestFailed)) throw error;
    failure = { reason: error.message, waitMs: 0 };
    refuse(isOver() ? `the move of ${titleOf(question.name)} is over` : error.message);
  }
  if (failure === null) return;
  if (!running.isSuspended) yield* sleep(worker, failure.waitMs, () => !isOpen(worker, vm));
  if (isOpen(worker, vm)) yield* giveUpMigration(worker, vm, `its memory could not be sent: ${failure.reason}`);
}

interface Transfer {
  readonly vm: LiveMigratingVm;
  readonly running: Process;
  readonly leaving: LeavingVm;
  readonly question: MemoryQuestion;
  readonly isOver: () => boolean;
}

interface Failure {
  readonly reason: string;
  /** How long the target may take to abort the move with a better reason. */
  readonly waitMs: number;
}

/** Sends the volume and the memory. Afterwards the job `move` goes on for as long as the guest is suspended. */
function* transfer(worker: Worker, { vm, running, leaving, question, isOver }: Transfer): Steps<Failure | null> {
  const { uuid, generation, spec, migration } = vm;
  const { disk, copy } = migration;
  const overText = `the move of ${titleOf(question.name)} is over`;
  let involvesTarget = disk === undefined;
  try {
    if (spec.diskMib > 0) {
      // The target has started a machine with the disks of the migration's entry, or else with those of the VM.
      const waits = yield* request(worker, { kind: "fit-disks", uuid, spec });
      if (waits !== null && migration.layout === undefined)
        throw new RequestFailed(`the VM ${pendingDisksText(waits.reason)}`);
      if (!isSameGuestLayout(waits?.layout, migration.layout))
        throw new RequestFailed("the disks of the guest have changed since the migration began");
    }
    if (disk !== undefined) {
      involvesTarget = true;
      if (!movesToCopy(vm)) yield* mirrorDisk(worker, question, leaving, isOver);
    }
    const linked = copy === undefined ? {} : { linkedSince: copy.since };
    if (isOver()) throw new RequestFailed(overText);
    yield* request(worker, { kind: "send-memory", question, ...linked }, isOver);
    if (isOver()) throw new RequestFailed(overText);
  } catch (error) {
    if (!(error instanceof RequestFailed)) throw error;
    worker.effects.push({ kind: "refuse-memory", question, reason: isOpen(worker, vm) ? error.message : overText });
    yield* noteSuspension(worker, running);
    return { reason: error.message, waitMs: involvesTarget ? targetGraceMs : 0 };
  }
  running.isSuspended = true;
  trace(worker, { event: "SuspendVm", vm: spec.name, uuid, generation, move: migration.sinceIndex });
  leaving.suspendedMs = worker.nowMs;
  wakeAt(worker, worker.nowMs + worker.options.moves.handOverWithinMs);
  worker.effects.push({ kind: "confirm-memory", question });
  return null;
}

function pendingDisksText(reason: string): string {
  return `gets its present disks only at its next start: ${reason}`;
}

/** Returns what only this worker knows about a live migration of its VM. */
export function moveFacts(worker: Worker, { uuid, spec }: VmRecord): MoveFacts {
  const pending = spec.diskMib === 0 ? undefined : worker.diskWatches.get(uuid)?.pending;
  if (pending === undefined) return { obstacle: moveObstacle(worker, uuid) };
  if (pending.layout === undefined || levelOf(worker.state) < pendingMoveLevel)
    return { obstacle: { passes: false, text: pendingDisksText(pending.reason) } };
  return { obstacle: moveObstacle(worker, uuid), layout: pending.layout };
}

/** Returns why `sendMemory` would fail now, apart from the disks. */
function moveObstacle(worker: Worker, uuid: string): MoveObstacle | undefined {
  if (worker.processes.get(uuid)?.isLate === true) return { passes: false, text: "has shown no sign that it is up" };
  const job = jobInTheWay(worker, uuid, "move");
  return job && { passes: true, text: `waits for the end of its ${jobText(job)}`, job: jobText(job) };
}

/** Renews the time limit, so that a large guest or a slow network gets the time that it needs. */
export function noteAdvance(worker: Worker, uuid: string): void {
  const leaving = worker.leaving.get(uuid);
  if (leaving !== undefined) leaving.sinceMs = worker.nowMs;
}

/** Sends the volume, which may take hours. The time limit for the memory begins after it. */
function* mirrorDisk(worker: Worker, question: MemoryQuestion, leaving: LeavingVm, isOver: () => boolean): Steps {
  leaving.isMirroring = true;
  try {
    yield* request(worker, { kind: "mirror-volume", question }, isOver);
  } finally {
    leaving.isMirroring = false;
    leaving.sinceMs = worker.nowMs;
  }
  worker.isDue = true; // checks the time limit
}

/** Waits until the applied state contains the move, and returns the VM; undefined if that takes too long. */
function* migratingVmOf(worker: Worker, { name, uuid, move }: MemoryQuestion): Steps<LiveMigratingVm | undefined> {
  const endMs = worker.nowMs + knownWithinMs;
  while (worker.nowMs < endMs) {
    const vm = getVm(worker.state, name);
    const isOwn = vm?.uuid === uuid && vm.owner === worker.options.self;
    if (isOwn && isMigratingLive(vm) && vm.migration.sinceIndex === move) return vm;
    wakeAt(worker, endMs);
    yield;
  }
  return undefined;
}

/** After a failure, the guest may be suspended although the target has not received everything. */
function* noteSuspension(worker: Worker, running: Process): Steps {
  const { uuid } = running;
  try {
    if (worker.processes.get(uuid) === running)
      running.isSuspended ||= yield* request(worker, { kind: "ask-guest", uuid, whether: "memory-sent" });
  } finally {
    worker.isDue ||= running.isSuspended;
    // Request another event: a work that has already run in this step may be waiting for the job to end.
    if (running.mayBeLinked) wakeAt(worker, worker.nowMs);
  }
}
