/**
 * Starts the processes of VMs, and extends their deadlines.
 *
 * A launch fetches the image, waits for the pool, and takes the job `start`. Then it checks the volume file and
 * prepares its replica, or starts the process paused until it is admitted as the writer of its image in Ceph. Each step
 * may take long, so the launch checks again just before it starts the process: that the VM has no newer request, that
 * this generation has had no process, and that the worker holds its lease.
 *
 * The trace line is written before the process starts, and the process has a deadline from its first moment, unless the
 * VM is pinned. So a crash can leave a line without a process, but never a process without a line, and no unpinned
 * guest outlives the lease. The next daemon adopts the process (`adoption.ts`).
 */

import { isTask } from "../../state-machine/model/vms/task-state.ts";
import { noDeadlineMs } from "../../../base/time-limits.ts";
import {
  arrivingSpec,
  type LiveMigratingVm,
  movesToCopy,
} from "../../state-machine/decisions/migrations/live-migration.ts";
import { bootsFromCd } from "../../state-machine/decisions/vms/cd-boot.ts";
import { pinningOf } from "../../state-machine/model/vms/pinning.ts";
import { isStartBlocked } from "../../state-machine/state/former-disks.ts";
import { isSuperseded, latestOf } from "../../state-machine/state/vm-mismatch.ts";
import type { Incoming, VmRecord } from "../../state-machine/model/records.ts";
import { withNextSettings } from "../../state-machine/model/vms/vm-size.ts";
import type { TracedClusterStep } from "../../../trace/event.ts";
import { titleOf } from "../../../base/workload-name.ts";
import { deleteFormerFiles, prepareVolume, isOnWorker, traceDisk } from "./volume.ts";
import { isUsedUp } from "./single-start.ts";
import { log, request, RequestFailed, trace, workBeside } from "./work.ts";
import type { LeasedProcess, Process, Steps, Worker } from "./worker.ts";
import { DiskDamaged } from "./damaged-start.ts";
import { asJob } from "./jobs.ts";
import { isOpen } from "./live-migration.ts";
import { noteRenewal } from "./overdue.ts";
import { prepareCopy } from "./replica.ts";
import { defaultPool, storageOf } from "../../state-machine/model/disks/pool-record.ts";
import type { CephVolumeRecord } from "../../state-machine/model/disks/ceph-volume-record.ts";
import type { StampReport } from "../../state-machine/model/disks/stamp-record.ts";
import { admitGuest, startPaused } from "./ceph-start.ts";
import { traceImage } from "./writers.ts";
import { isSameLayout } from "../../state-machine/model/disks/layout-lineage.ts";
import { getsFreezer, isFrozen, newFreezer } from "./freezer-state.ts";

/** This launch is outdated, but the VM has not failed: the next check decides whether it starts. */
export class LaunchOutdated extends RequestFailed {}

/** Starts a new process for the VM, from its image and its volume. */
export function* launch(worker: Worker, present: VmRecord): Steps<Process> {
  const vm = withNextSettings(present);
  const isOver = (): boolean => isSuperseded(worker.state, vm);
  yield* request(worker, { kind: "bring-image", vm }, isOver);
  while (isStartBlocked(worker.state, latestOf(worker.state, vm))) {
    if (isOver()) throw new RequestFailed("the VM has a newer request");
    yield;
  }
  const usesPool = storageOf(vm.spec) !== defaultPool || vm.storedIn !== undefined;
  const poolFailure = usesPool ? yield* request(worker, { kind: "await-pool", vm }, isOver) : undefined;
  if (poolFailure !== undefined) throw new DiskDamaged(poolFailure);
  yield* deleteFormerFiles(worker, vm);
  return yield* asJob(worker, { uuid: vm.uuid, kind: "start", isOver }, boot(worker, vm, isOver));
}

function* boot(worker: Worker, vm: VmRecord, isOver: () => boolean): Steps<Process> {
  const stamps = yield* prepareVolume(worker, vm);
  const { sharedImage, spec } = latestOf(worker.state, vm);
  if (sharedImage === undefined) {
    if (!isSameLayout(vm.spec, spec)) throw new LaunchOutdated(`the disks of ${titleOf(spec.name)} have changed`);
    const linkedSince = yield* prepareCopy(worker, vm);
    return yield* startGuest(worker, vm, isOver, linkedSince === undefined ? {} : { linkedSince }, stamps);
  }
  const running = yield* startPaused(worker, sharedImage, isOver, (volume) =>
    startGuest(worker, vm, isOver, { volume }),
  );
  yield* admitAndResume(worker, vm, running);
  return running;
}

/** Admits a paused process as the writer of its volume, and lets its guest begin. */
export function* admitAndResume(worker: Worker, vm: VmRecord, running: Process): Steps {
  const { uuid } = running;
  const isOver = (): boolean => isSuperseded(worker.state, vm);
  yield* admitGuest(worker, vm, running, isOver);
  if (isOver()) throw new RequestFailed("the VM has a newer request");
  if (worker.processes.get(uuid) === running) yield* request(worker, { kind: "resume", uuid });
}

/** The fields of `launch` that say where a guest writes, if not only to a file here. */
interface Storage {
  readonly linkedSince?: number;
  readonly volume?: CephVolumeRecord;
}

function* startGuest(
  worker: Worker,
  vm: VmRecord,
  isOver: () => boolean,
  storage: Storage,
  stamps?: StampReport,
): Steps<Process> {
  const { uuid, generation, spec } = vm;
  const { linkedSince } = storage;
  // The VM may have been stopped while its image was fetched or its volume was checked.
  if (isOver()) throw new RequestFailed(`${titleOf(spec.name)} was stopped or changed before it could start`);
  // Meanwhile, a report of an earlier daemon may have been committed, or the level was raised.
  if (isUsedUp(worker, vm)) throw new LaunchOutdated(`${titleOf(spec.name)} was started before; it needs a new entry`);
  const at = spec.timeoutMs === undefined ? {} : { atMs: Math.floor(worker.nowMs) };
  const once = !isTask(vm) ? { once: true as const } : {};
  const linked = linkedSince === undefined ? {} : { linkedSince };
  const line = { event: "LaunchVm", vm: spec.name, uuid, generation, ...at, ...once, ...linked } as const;
  const running = yield* startProcess(worker, vm, line, generation, "none", storage, stamps);
  if (linkedSince !== undefined) {
    running.mayBeLinked = true;
    worker.isDue = true;
  }
  return running;
}

/** Starts a process that waits for the memory of the VM. It would continue as the next generation. */
export function* awaitMemory(worker: Worker, moving: LiveMigratingVm): Steps<Process> {
  const vm = { ...moving, spec: arrivingSpec(moving) };
  const { uuid, generation, spec, migration } = vm;
  const line = { event: "AwaitVm", vm: spec.name, uuid, generation, move: migration.sinceIndex } as const;
  const linked = migration.copy === undefined ? {} : { linkedSince: migration.sinceIndex };
  const isOver = (): boolean => !isOpen(worker, vm);
  function* startOn(volume: CephVolumeRecord): Steps<Process> {
    if (isOver()) throw new RequestFailed("the VM has a newer request");
    return yield* startProcess(worker, vm, line, generation + 1, "memory", { volume });
  }
  const steps =
    vm.sharedImage === undefined
      ? startProcess(worker, vm, line, generation + 1, movesToCopy(vm) ? "memory" : "memory-and-disk", linked)
      : startPaused(worker, vm.sharedImage, isOver, startOn);
  const running = yield* asJob(worker, { uuid, kind: "start", isOver }, steps);
  // Admit the writer before the memory transfer, so that the admission does not add to the guest's downtime.
  if (running.pendingAdmission !== null) yield* admitGuest(worker, vm, running, isOver);
  running.mayBeLinked = migration.copy !== undefined;
  return running;
}

function* startProcess(
  worker: Worker,
  vm: VmRecord,
  line: TracedClusterStep,
  generation: number,
  incoming: Incoming,
  storage: Storage,
  stamps?: StampReport,
): Steps<Process> {
  const { volume, ...linked } = storage;
  const { options, mayRun, state } = worker;
  const { uuid, spec } = vm;
  if (!options.drivers.has(spec.driver)) throw new RequestFailed(`this node has no driver ${spec.driver}`);
  if (!mayRun) throw new RequestFailed("this worker does not hold its lease");
  if (incoming === "none") worker.launched.set(uuid, generation);
  const runs = stamps && { runs: { found: stamps.found?.run ?? 0, next: stamps.stamp.run } };
  if (incoming === "none" && isOnWorker(state, vm))
    traceDisk(worker, { uuid, name: spec.name }, { event: "OpenDisk", ...linked, ...runs });
  if (volume !== undefined) traceImage(worker, volume, { event: "OpenImage" });
  trace(worker, line);
  const hasNoDeadline = incoming === "none" && pinningOf(latestOf(state, vm)) === "never";
  if (hasNoDeadline) trace(worker, { event: "FreeVm", vm: spec.name, uuid, generation });
  const leaseUntilMs = hasNoDeadline ? noDeadlineMs : worker.leaseUntilMs;
  const launching = { uuid, name: spec.name, hasNoDeadline };
  worker.launching.add(launching);
  try {
    const { launchedMs, hasFreezer } = yield* request(worker, {
      kind: "launch",
      uuid,
      spec,
      generation,
      leaseUntilMs,
      incoming,
      ...storage,
      ...(bootsFromCd(vm) && { bootsCd: true }),
      ...(!hasNoDeadline && getsFreezer(worker, vm) && { withFreezer: true }),
    });
    const freezer = hasFreezer === true ? newFreezer() : undefined;
    const launched = { ...launching, generation, launchedMs, launchedMib: spec.diskMib, freezer };
    return addProcess(worker, launched, incoming !== "none");
  } catch (error) {
    const how = error instanceof RequestFailed && error.code === "LEASE_EXPIRED" ? "lease-expired" : "unknown";
    if (how === "lease-expired")
      worker.ended.set(uuid, { exit: { how, code: null, signal: null }, wasUp: false, generation, interruption: null });
    trace(worker, { event: "VmEnded", vm: spec.name, uuid, how });
    throw error;
  } finally {
    worker.launching.delete(launching);
  }
}

/** Adds a running process to the state of the worker. */
export function addProcess(
  worker: Worker,
  running: Pick<Process, "uuid" | "name" | "generation" | "launchedMs" | "launchedMib" | "hasNoDeadline" | "freezer">,
  isSuspended = false,
): Process {
  const added: Process = {
    ...running,
    isSuspended,
    pausedSinceMs: null,
    diskFault: null,
    killAtMs: null,
    isFenced: false,
    isWatchedOverdue: false,
    isForced: false,
    mayBeLinked: false,
    isBeingRescued: false,
    pendingAdmission: null,
  };
  worker.processes.set(running.uuid, added);
  worker.seen.add(running.uuid);
  worker.ended.delete(running.uuid);
  return added;
}

/**
 * Extends the deadline for all VMs here, including those that start later (row W6). A launch in progress needs it, too,
 * because it may take longer than a lease.
 */
export function renewLease(worker: Worker, untilMs: number): void {
  worker.leaseUntilMs = Math.max(worker.leaseUntilMs ?? 0, untilMs);
  noteRenewal(worker, untilMs);
  for (const leased of [...worker.processes.values(), ...worker.launching])
    workBeside(worker, renewProcess(worker, leased));
  worker.isDue = true;
}

/**
 * Extends the deadline of one process. If this fails, its watchdog ends the VM, because no VM may outlive the lease.
 */
export function* renewProcess(worker: Worker, leased: LeasedProcess): Steps {
  const { uuid, name, hasNoDeadline, keepsDeadline } = leased;
  const untilMs = hasNoDeadline ? noDeadlineMs : worker.leaseUntilMs;
  if (untilMs === undefined || keepsDeadline === true || isFrozen(leased)) return;
  try {
    yield* request(worker, { kind: "renew", uuid, untilMs });
  } catch (error) {
    if (!(error instanceof RequestFailed)) throw error;
    log(worker, "error", "the lease of a VM cannot be renewed; it will end", { vm: name, error: error.message });
  }
}
