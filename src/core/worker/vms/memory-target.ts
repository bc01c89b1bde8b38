/**
 * The target side of a live migration (`spec/MCMove.tla`). `memory-source.ts` is the other side.
 *
 * 1. The target fetches the image, and starts a process that waits for incoming state.
 * 2. If the VM keeps its replica in sync, the process connects to the file that is the replica after the migration.
 * 3. It receives the volume, unless that is here already or in Ceph, and then the memory.
 * 4. The target submits `volume-copied` if the VM has a volume file, and then `vm-hand-over`.
 *
 * Until that entry is committed, the source owns the VM and may resume it, so the guest must stay paused here.
 * `vm-start.ts` resumes it when this worker is the owner. If a step fails, the target submits `vm-keep`, and the VM
 * stays on the source.
 *
 * After a crash, the next daemon replaces a process that still waits for memory. It keeps one that has all of it,
 * because the hand-over may have been submitted. If it was not, the source aborts the migration at its deadline.
 */

import { isExpired } from "../../state-machine/decisions/failover/lease.ts";
import {
  arrivingSpec,
  type LiveMigratingVm,
  movesToCopy,
  nextCopyNode,
} from "../../state-machine/decisions/migrations/live-migration.ts";
import type { ResultOf } from "./event.ts";
import { giveUpMigration, isOpen, submitStep } from "./live-migration.ts";
import { discard } from "./vm-end.ts";
import { awaitMemory } from "./vm-launch.ts";
import { log, request, RequestFailed, trace } from "./work.ts";
import type { Process, Steps, Worker } from "./worker.ts";
import { traceDisk } from "./volume.ts";

/** Receives the memory of the VM, and submits a command to become its owner. */
export function* receiveMemory(worker: Worker, vm: LiveMigratingVm): Steps {
  const {
    uuid,
    migration: { sinceIndex: move },
  } = vm;
  const isKnown = worker.arriving.has(uuid);
  worker.arriving.set(uuid, move);
  const there = worker.processes.get(uuid);
  // Keep a process that has its memory, because an earlier daemon may have submitted the command for the hand-over.
  // Replace a process that still waits for memory, because its connection to the source is lost.
  if (there !== undefined) {
    if (!isKnown && !(yield* request(worker, { kind: "ask-guest", uuid, whether: "memory-awaited" }))) return;
    yield* discard(worker, there);
  }
  try {
    yield* fetchMemory(worker, vm);
  } catch (error) {
    if (!(error instanceof RequestFailed)) throw error;
    if (!isOpen(worker, vm)) return;
    const reason = isExpired(worker.state, vm.owner) ? "its worker does not answer" : error.message;
    log(worker, "warn", "the memory of a VM could not be received", { vm: vm.spec.name, error: reason });
    yield* giveUpMigration(worker, vm, `the target could not take its memory: ${reason}`);
  }
}

function* fetchMemory(worker: Worker, vm: LiveMigratingVm): Steps {
  const {
    uuid,
    generation,
    migration: { sinceIndex: move, disk },
    spec: { name },
  } = vm;
  const isOver = (): boolean => !isOpen(worker, vm);
  yield* request(worker, { kind: "bring-image", vm }, isOver);
  if (isOver()) return;
  const running = yield* awaitMemory(worker, vm);
  const beganMs = worker.nowMs;
  const { pausedMs, bytes } = yield* fill(worker, vm, running);
  running.pausedSinceMs = worker.nowMs - pausedMs;
  const tookMs = Math.round(worker.nowMs - beganMs);
  log(worker, "info", "the memory of a VM was received", { vm: name, bytes, tookMs });
  if (isOver()) return;
  trace(worker, { event: "ReceiveVm", vm: name, uuid, generation, move });
  const { self: node } = worker.options;
  if (disk !== undefined) {
    traceDisk(worker, running, { event: "ReceiveDisk", since: move });
    yield* submitStep(worker, vm, { kind: "volume-copied", name, uuid, node, move, failure: null });
  }
  if (isOver()) return;
  // The process may have ended while the volume was reported. The source still has the guest.
  if (worker.processes.get(uuid) !== running) throw new RequestFailed("the process that has received it has ended");
  trace(worker, { event: "AskHandOver", vm: name, uuid, generation, move });
  yield* submitStep(worker, vm, { kind: "vm-hand-over", name, uuid, node, generation, move });
}

/**
 * Transfers the volume and the memory into the process. If the process exits meanwhile, the error has the reason for
 * its exit, such as a port that is in use.
 */
function* fill(worker: Worker, vm: LiveMigratingVm, running: Process): Steps<ResultOf<"fetch-memory">> {
  const { uuid, owner: from, spec, migration } = vm;
  const question = { name: spec.name, uuid, move: migration.sinceIndex };
  const to = nextCopyNode(vm);
  const diskMib = migration.disk === undefined || movesToCopy(vm) ? 0 : arrivingSpec(vm).diskMib;
  const hasEnded = (): boolean => worker.processes.get(uuid) !== running;
  // A source whose lease has expired has ended the guest.
  const isOver = (): boolean => !isOpen(worker, vm) || hasEnded() || isExpired(worker.state, from);
  try {
    // Connect to the replica before the memory transfer, because that takes longer than the guest's whole pause.
    if (to !== undefined) yield* request(worker, { kind: "join-copy", uuid, to, since: question.move }, isOver);
    return yield* request(worker, { kind: "fetch-memory", from, question, diskMib }, isOver);
  } catch (error) {
    const end = hasEnded() ? worker.ended.get(uuid) : undefined;
    if (!(error instanceof RequestFailed) || end === undefined) throw error;
    const why = end.interruption ?? (yield* request(worker, { kind: "read-end-reason", uuid, exit: end.exit }));
    throw new RequestFailed(`its process there has ended: ${why ?? end.exit.how}`);
  }
}
