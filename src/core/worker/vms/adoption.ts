/**
 * Adopts the VMs that an earlier daemon left running (row P5).
 *
 * Guests outlive their daemon, until the deadline of their watchdog. A restarted daemon must find them before it starts
 * anything, or it would start a VM twice. It must also be quick, and its stored state may be outdated. So it
 *
 * 1. adopts the VMs that its stored state assigns to this worker, which needs no leader, so that the next renewal of
 *    the lease extends their deadlines;
 * 2. waits until it has applied everything that was committed before;
 * 3. adopts the remaining run directories, and kills the guests whose VMs belong to other workers by now;
 * 4. records the end of each VM that should have a process and has none.
 *
 * Only then is the worker ready. A process without a record is an orphan: its deadline is not extended, and its files
 * are kept. The adoption stores nothing of its own, so after another crash it simply begins again.
 */

import { arrivalsAt, isMigratingLive, mustContinue } from "../../state-machine/decisions/migrations/live-migration.ts";
import { getVmByUuid, listVms } from "../../state-machine/state/query.ts";
import type { VmExit, VmRecord } from "../../state-machine/model/records.ts";
import { traceEnd } from "./kill-lines.ts";
import { removeLeftDirectories } from "./left-directory.ts";
import { settleAdopted, traceAdopted, traceOrphan } from "./overdue.ts";
import { endVm } from "./vm-end.ts";
import { addProcess, renewProcess } from "./vm-launch.ts";
import { log, request, RequestFailed, sleep, trace, workBeside } from "./work.ts";
import type { Process, Steps, Worker } from "./worker.ts";
import { adoptedFreezer, isFrozen } from "./freezer-state.ts";

const killAgainMs = 500;
/** The name in trace lines for a VM whose name is not recorded anywhere. */
const unknownName = "unknown";

/** Adopts the VMs in these run directories, and makes the worker ready. */
export function* adoptAll(worker: Worker, directories: readonly string[]): Steps {
  const unadopted = new Set(directories);
  worker.unadopted = unadopted;
  const { self } = worker.options;
  const own = recordsOf(worker, directories).filter(({ owner }) => owner === self);
  yield* adoptEach(worker, own, unadopted);
  noteMissing(worker, directories);
  yield* request(worker, { kind: "catch-up" });
  const others = recordsOf(worker, unadopted);
  yield* adoptEach(worker, others, unadopted);
  settleAdopted(worker);
  for (const uuid of unadopted) {
    yield* reportOrphan(worker, uuid);
    unadopted.delete(uuid);
  }
  for (const read of others) {
    const vm = getVmByUuid(worker.state, read.uuid) ?? read;
    // Keep this worker's VMs and incoming live migrations. Stop the others; `checkPinning` stops the pinned ones.
    const isExpected = vm.owner === self || (isMigratingLive(vm) && vm.migration.to === self);
    if (!isExpected && worker.processes.get(vm.uuid)?.hasNoDeadline !== true) yield* endForeign(worker, vm);
  }
  noteMissing(worker, directories);
  worker.isReady = true;
  worker.isDue = true;
  workBeside(worker, removeLeftDirectories(worker));
}

/** Retries until the process has ended. It may be stuck in the kernel, and the adoption must continue afterwards. */
function* endForeign(worker: Worker, vm: VmRecord): Steps {
  for (;;) {
    try {
      return void (yield* endVm(worker, vm, "not-owner", true));
    } catch (error) {
      if (!(error instanceof RequestFailed)) throw error;
      log(worker, "error", "a VM could not be ended", { vm: vm.spec.name, error: error.message });
      yield* sleep(worker, killAgainMs);
    }
  }
}

/**
 * Records the end of VMs that ran here and have no run directory any more. It was not on disk when the machine lost its
 * power, or somebody has deleted it.
 */
function noteMissing(worker: Worker, directories: readonly string[]): void {
  const { state, options } = worker;
  const hadProcess = listVms(state, options.self).filter(
    (vm) => mustContinue(vm) || vm.observed === "starting" || vm.observed === "running" || vm.observed === "paused",
  );
  // A process may have waited here for the memory of a VM.
  for (const { uuid, spec, observedGeneration: generation } of [...hadProcess, ...arrivalsAt(state, options.self)]) {
    if (directories.includes(uuid) || worker.ended.has(uuid)) continue;
    const exit: VmExit = { how: "unknown", code: null, signal: null };
    worker.ended.set(uuid, { exit, wasUp: false, generation, interruption: "its run directory is gone" });
    traceEnd(worker, { name: spec.name, uuid }, exit);
  }
}

function recordsOf({ state }: Worker, uuids: Iterable<string>): readonly VmRecord[] {
  return [...uuids].flatMap((uuid) => getVmByUuid(state, uuid) ?? []);
}

/**
 * A QEMU whose storage hangs answers late, and the VMs after it would lose their lease if they waited for it.
 * So all guests are asked before any answer is awaited.
 */
function* adoptEach(worker: Worker, vms: readonly VmRecord[], unadopted: Set<string>): Steps {
  const questions = new Map<string, Steps>();
  for (const read of vms) {
    const { uuid } = read;
    const vm = getVmByUuid(worker.state, uuid) ?? read;
    yield* adopt(worker, vm);
    const question = noteSuspension(worker, vm);
    if (question.next().done === true) unadopted.delete(uuid);
    else questions.set(uuid, question);
  }
  for (const [uuid, question] of questions) {
    yield* question;
    unadopted.delete(uuid);
  }
}

function* adopt(worker: Worker, vm: VmRecord): Steps {
  const { uuid, spec } = vm;
  const found = yield* request(worker, { kind: "adopt", uuid });
  switch (found.kind) {
    case "absent":
      return;
    case "foreign":
      return log(worker, "warn", "a process has the pid of a VM, but is another program; it is not changed", {
        uuid,
        reasons: found.reasons,
      });
    case "ended": {
      const { exit, wasUp, generation, endedWithMachine } = found;
      const interruption = endedWithMachine === true ? "its machine restarted" : null;
      worker.ended.set(uuid, { exit, wasUp, generation, interruption });
      traceAdopted(worker, { name: spec.name, uuid }, found.sighting);
      return traceEnd(worker, { name: spec.name, uuid }, exit);
    }
    case "running": {
      const { generation, launchedMs, pid, hasNoDeadline = false } = found;
      traceAdopted(worker, { name: spec.name, uuid }, found.sighting);
      trace(worker, { event: "AdoptVm", vm: spec.name, uuid, generation });
      const freezer = found.freezer && adoptedFreezer(worker, found.freezer);
      const running = addProcess(worker, { uuid, name: spec.name, generation, launchedMs, hasNoDeadline, freezer });
      running.adopted = found.sighting;
      running.mayBeLinked = found.hasLink === true;
      running.pendingAdmission = found.awaitsAdmission === true ? {} : null;
      yield* renewProcess(worker, running);
      log(worker, "info", "VM adopted", { vm: spec.name, uuid, pid });
    }
  }
}

function* noteSuspension(worker: Worker, vm: VmRecord): Steps {
  const running = worker.processes.get(vm.uuid);
  // A frozen QEMU cannot answer. If its guest was suspended, it has no permission, and is killed.
  if (running === undefined || isFrozen(running)) return;
  try {
    running.isSuspended = yield* isPaused(worker, vm, running);
  } catch (error) {
    const hasEnded = error instanceof RequestFailed && error.code === "WRONG_STATE";
    if (!hasEnded) throw error;
  }
}

/**
 * Whether an earlier daemon left the guest suspended for a live migration: its memory was sent, or it arrived here and
 * was not resumed. Further requests may have been committed since the hand-over.
 */
function* isPaused(worker: Worker, vm: VmRecord, { uuid, generation }: Process): Steps<boolean> {
  if (yield* request(worker, { kind: "ask-guest", uuid, whether: "memory-sent" })) return true;
  if (vm.owner !== worker.options.self) return isMigratingLive(vm);
  const hasLaterRequest =
    vm.carriedTo === generation && vm.observedGeneration < generation && generation < vm.generation;
  if (hasLaterRequest) return yield* request(worker, { kind: "ask-guest", uuid, whether: "paused" });
  return mustContinue(vm) && (yield* request(worker, { kind: "ask-guest", uuid, whether: "paused" }));
}

/**
 * Reports a VM without a record, and leaves it to its watchdog. A pinned one has no deadline, and a frozen one has
 * passed it, so these are adopted in order to be stopped.
 */
function* reportOrphan(worker: Worker, uuid: string): Steps {
  const found = yield* request(worker, { kind: "adopt", uuid });
  if (found.kind === "running") {
    const { name, generation, pid, launchedMs, hasNoDeadline } = found;
    if (hasNoDeadline === true) return void addProcess(worker, { uuid, name, generation, launchedMs, hasNoDeadline });
    if (found.freezer?.isFrozen === true) {
      const freezer = adoptedFreezer(worker, found.freezer);
      return void addProcess(worker, {
        uuid,
        name: name || unknownName,
        generation,
        launchedMs,
        hasNoDeadline: false,
        freezer,
      });
    }
    traceOrphan(worker, { name: name || unknownName, uuid }, found.sighting);
    worker.effects.push({ kind: "release", uuid });
    return log(worker, "warn", "orphan: a VM without a record runs here; it is not changed", {
      name,
      uuid,
      pid,
      generation,
    });
  }
  if (found.kind === "ended") {
    traceOrphan(worker, { name: unknownName, uuid }, found.sighting);
    traceEnd(worker, { name: unknownName, uuid }, found.exit);
  }
  log(worker, "warn", "a directory belongs to a VM without a record; it is not changed", { uuid });
}
