/**
 * Volume files on one worker (`spec/Volumes.tla`). A file may be missing, stale or left over from a crash, so its
 * existence decides nothing. The applied state says which copy is primary, and which copies may be deleted.
 *
 * - Creation: the owner creates the file and reports `volume-made` before the guest starts. After that entry, a missing
 *   file is damage, and no reason to create an empty one.
 * - Cold migration: when the guest has ended, the target copies the file, and reports `volume-copied`.
 * - Deletion: a worker deletes a copy that the state marks as forgotten, and reports `volume-dropped`.
 *
 * Each report follows the change on disk. After a crash between the two, the state still asks for the step, and the
 * next daemon repeats it.
 */

import { isExpired } from "../../state-machine/decisions/failover/lease.ts";
import { hasRun } from "../../state-machine/decisions/disks/local-volume.ts";
import { isFree } from "../../state-machine/decisions/migrations/migration.ts";
import type { Migration, VmRecord } from "../../state-machine/model/records.ts";
import type { StampReport } from "../../state-machine/model/disks/stamp-record.ts";
import { copyKey, hasVolume, type CopyRecord } from "../../state-machine/model/disks/volume-record.ts";
import type { ReplicatedState } from "../../state-machine/state/state.ts";
import { getVm, listCopies, copyInSync } from "../../state-machine/state/query.ts";
import { latestOf, isSuperseded } from "../../state-machine/state/vm-mismatch.ts";
import type { VolumeCommand } from "../../state-machine/model/commands.ts";
import type { FormerCommand } from "../../state-machine/model/disks/former-record.ts";
import { isStartBlocked } from "../../state-machine/state/former-disks.ts";
import { DiskDamaged } from "./damaged-start.ts";
import { asJob } from "./jobs.ts";
import { recordStamp } from "./stamps.ts";
import { CommandRefused, log, request, RequestFailed, sleep, workOn, trace } from "./work.ts";
import type { Steps, Worker } from "./worker.ts";
import type { VolumeTransfer } from "../../state-machine/model/placement/placement-record.ts";
import type { TracedDiskStep } from "../../../trace/event.ts";
import { isOnCephPool } from "../../state-machine/state/ceph-volumes.ts";
import { dropOwnDrafts, prepareCephVolume } from "./ceph-start.ts";
import { standingOf } from "../../state-machine/state/disk-standing.ts";

/** If the source has sent nothing for this time although it has a lease, the target cancels the move. */
const sourceSilentMs = 60_000;
const retryPauseMs = 1_000;

interface Moving extends VmRecord {
  readonly migration: Migration & { readonly disk: VolumeTransfer };
}

/** Returns whether the trace follows the volume as a file of a worker. */
export function isOnWorker(state: ReplicatedState, vm: VmRecord): boolean {
  return hasVolume(vm.spec) && latestOf(state, vm).disk !== "shared";
}

type DiskStep<Step = TracedDiskStep> = Step extends unknown ? Omit<Step, "vm" | "uuid"> : never;

/** Writes a line about the volume of a VM. */
export function traceDisk(worker: Worker, { uuid, name }: { uuid: string; name: string }, step: DiskStep): void {
  trace(worker, { ...step, vm: name, uuid });
}

/** Creates the volume of a VM before its first start. Later it must exist. Returns the stamps of the start. */
export function* prepareVolume(worker: Worker, read: VmRecord): Steps<StampReport | undefined> {
  const { uuid, spec } = read;
  if (hasVolume(read.spec) && read.disk === undefined) yield* reportFormerVolume(worker, read);
  if (latestOf(worker.state, read).disk === "made") yield* dropOwnDrafts(worker, read);
  const vm = latestOf(worker.state, read);
  if (isOnCephPool(worker.state, vm))
    return void (yield* prepareCephVolume(worker, read, () => isSuperseded(worker.state, read)));
  const isMade = vm.disk === "made";
  if (!hasVolume(vm.spec) || isMade) {
    const checked = yield* request(worker, { kind: "check-volume", uuid, spec, hasRun: isMade || hasRun(vm) });
    if (checked !== undefined && "kind" in checked) throw new DiskDamaged(checked);
    yield* recordStamp(worker, uuid, checked);
    return checked;
  }
  if (isSuperseded(worker.state, read)) throw new RequestFailed("the VM has a newer request");
  traceDisk(worker, { uuid, name: spec.name }, { event: "MakeDisk", since: vm.createdIndex });
  const stamps = yield* request(worker, { kind: "make-volume", uuid, spec });
  yield* recordStamp(worker, uuid, stamps);
  // Without this report, the cluster would not know of the volume and could leave it behind.
  yield* report(worker, { kind: "volume-made", name: spec.name, uuid, node: worker.options.self, made: true });
  return stamps;
}

/** The volume may have been made before the cluster was raised to level 4. */
function* reportFormerVolume(worker: Worker, { uuid, spec }: VmRecord): Steps {
  const made = yield* request(worker, { kind: "find-volume", uuid });
  yield* report(worker, { kind: "volume-made", name: spec.name, uuid, node: worker.options.self, made });
}

export function* report(worker: Worker, command: VolumeCommand | FormerCommand): Steps {
  const reply = yield* request(worker, { kind: "submit", command });
  if (!reply.ok) throw new CommandRefused(reply.message);
}

/** Starts the work that the state requires: reports about volumes, copies to this worker, and deletions. */
export function checkVolumes(worker: Worker, own: readonly VmRecord[]): void {
  const { state, options, processes } = worker;
  for (const vm of own)
    if (vm.disk === undefined && hasVolume(vm.spec)) workOn(worker, vm.spec.name, () => reportFormerVolume(worker, vm));
  for (const vm of own)
    if (vm.disk === "made" && isStartBlocked(state, vm) && processes.get(vm.uuid)?.isSuspended === false)
      workOn(worker, vm.spec.name, () => reportSurvivor(worker, vm));
  for (const name of [...state.migrating].sort()) {
    const vm = getVm(state, name);
    if (vm !== undefined && mustCopy(worker, vm)) workOn(worker, name, () => receiveVolume(worker, vm));
  }
  for (const copy of listCopies(state))
    if (copy.node === options.self && copy.isForgotten === true && !processes.has(copy.uuid))
      workOn(worker, copy.vm, () => deleteCopy(worker, copy));
}

/** Reports that this worker's disk is the newest one, because the guest has kept running here through a recovery. */
function* reportSurvivor(worker: Worker, { uuid, spec: { name } }: VmRecord): Steps {
  yield* report(worker, { kind: "former-settle", name, uuid, isAccepted: true });
}

function mustCopy({ state, options }: Worker, vm: VmRecord): vm is Moving {
  const disk = vm.migration?.disk;
  // The guest has ended, so the volume does not change.
  return disk?.to === options.self && disk.state === "copying" && isFree(vm) && !isExpired(state, options.self);
}

/** Copies the volume from the owner. Ends when the copy is complete or the move is over. */
function* receiveVolume(worker: Worker, vm: Moving): Steps {
  const {
    uuid,
    owner: from,
    spec: { name },
    migration: { sinceIndex: move },
  } = vm;
  const isOver = (): boolean => {
    const now = getVm(worker.state, name);
    return now?.uuid !== uuid || now.migration?.sinceIndex !== move || !mustCopy(worker, now);
  };
  const reportResult = (failure: string | null): Steps =>
    report(worker, { kind: "volume-copied", name, uuid, node: worker.options.self, move, failure });
  let silentSinceMs = worker.nowMs;
  while (!isOver()) {
    const isInSync = copyInSync(worker.state, vm)?.node === worker.options.self;
    const received = yield* request(worker, { kind: "copy-volume", from, name, uuid, move, isInSync }, isOver);
    if (received.kind === "complete") {
      if (!isOver()) yield* recordStamp(worker, uuid, received.stamps);
      if (isOver()) return;
      traceDisk(worker, { uuid, name }, { event: "ReceiveDisk", since: move });
      return yield* reportResult(null);
    }
    const reason = received.reason.slice(0, 500);
    if (received.kind === "impossible") return yield* reportResult(reason);
    log(worker, "info", "the copy of a disk was interrupted, and continues", { vm: name, reason });
    // If the worker of the source has no lease, the move waits for it, because the VM cannot run elsewhere.
    if (received.hasAdvanced || isExpired(worker.state, from)) silentSinceMs = worker.nowMs;
    if (worker.nowMs - silentSinceMs > sourceSilentMs) return yield* reportResult(reason);
    yield* sleep(worker, retryPauseMs, isOver);
  }
}

/** Deletes the local files of a volume that has moved to Ceph. Once a guest runs, they would stay until it stops. */
export function* deleteFormerFiles(worker: Worker, vm: VmRecord): Steps {
  const copy = worker.state.copies.get(copyKey(vm.uuid, worker.options.self));
  if (copy?.isForgotten !== true || latestOf(worker.state, vm).disk !== "shared") return;
  try {
    yield* deleteCopy(worker, copy);
  } catch (error) {
    if (!(error instanceof RequestFailed)) throw error;
    log(worker, "warn", "the former files of a disk could not be deleted", { vm: copy.vm, error: error.message });
  }
}

/**
 * Deletes a forgotten copy. The primary copy may have been damaged since the entry that allowed this. So if the VM
 * still exists as a file elsewhere and that file is not confirmed, this copy stays and is reported again.
 */
function* deleteCopy(worker: Worker, { uuid, node, vm }: CopyRecord): Steps {
  const needsOwner = standingOf(worker.state, uuid, node) === "forgotten";
  if (needsOwner && !(yield* request(worker, { kind: "confirm-volume", uuid }))) {
    log(worker, "warn", "a copy of a disk is not deleted, because the file of its VM is not confirmed", { vm, uuid });
    yield* report(worker, { kind: "volume-dropped", uuid, node });
    return yield* report(worker, { kind: "volume-found", name: vm, uuid, node });
  }
  traceDisk(worker, { uuid, name: vm }, { event: "DeleteDisk" });
  yield* asJob(worker, { uuid, kind: "delete" }, request(worker, { kind: "delete-copy", uuid }));
  yield* report(worker, { kind: "volume-dropped", uuid, node });
  log(worker, "info", "a copy of a disk was deleted, as the cluster allowed", { vm, uuid });
}

/** Reports a local copy of a VM whose primary copy is elsewhere, unless the state has it. It may be the only copy. */
export function* reportCopy(worker: Worker, { uuid, spec }: VmRecord): Steps {
  const { self: node } = worker.options;
  if (worker.state.copies.has(copyKey(uuid, node))) return;
  yield* report(worker, { kind: "volume-found", name: spec.name, uuid, node });
}
