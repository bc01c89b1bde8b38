/** The start of a guest whose volume is in Ceph (`writers.ts`). While Ceph refuses, it waits and does not fail. */

import type { ErrorCode } from "../../../base/errors.ts";
import { storageOf } from "../../state-machine/model/disks/pool-record.ts";
import type { VmRecord } from "../../state-machine/model/records.ts";
import type { CephVolumeRecord } from "../../state-machine/model/disks/ceph-volume-record.ts";
import { usedMib } from "../../state-machine/model/disks/volume-layout.ts";
import { getVmByUuid } from "../../state-machine/state/query.ts";
import { draftsOf, isOnCephPool, unsettledVolumes } from "../../state-machine/state/ceph-volumes.ts";
import { isSuperseded, latestOf } from "../../state-machine/state/vm-mismatch.ts";
import { phrase } from "../../state-machine/texts/wording.ts";
import { DiskDamaged } from "./damaged-start.ts";
import type { Request } from "./event.ts";
import { log, request, RequestFailed, sleep } from "./work.ts";
import type { Process, Steps, Worker } from "./worker.ts";
import {
  accessibleRow,
  beginFencingEpoch,
  commit,
  dropDraft,
  withImageLock,
  isAdmitted,
  makeDraft,
} from "./writers.ts";
import { noteAdmission, refusal, resolveDoubt, rowOf } from "./writers.ts";

/** The start is tried again after a pause. */
class StartDelayed extends RequestFailed {}

/** The process must end first, because it can never be admitted. */
export class NotAdmitted extends StartDelayed {}

const passingCodes: ReadonlySet<ErrorCode | undefined> = new Set([
  "POOL_UNAVAILABLE",
  "DISK_FULL",
  "CONFLICT",
  "NO_LEADER",
  "NO_QUORUM",
]);

/** No further image is made for a VM while this many of its former attempts wait for their deletion. */
const mostDroppedDrafts = 2;

export function isDelay({ state }: Worker, vm: VmRecord, error: RequestFailed): boolean {
  if (error instanceof StartDelayed) return true;
  return passingCodes.has(error.code) && isOnCephPool(state, latestOf(state, vm));
}

export function* delayStart(worker: Worker, vm: VmRecord, reason: string): Steps {
  const isOver = (): boolean => isSuperseded(worker.state, vm);
  if (isOver()) return;
  if (worker.poolWaits.get(vm.uuid) !== reason)
    log(worker, "warn", "a VM waits for its pool in Ceph", { vm: vm.spec.name, reason });
  worker.poolWaits.set(vm.uuid, reason);
  yield* sleep(worker, worker.poolPauses.begin(vm.uuid, worker.nowMs), isOver);
}

/** Deletes the `poolWaits` of VMs that are not waiting to start here any more. */
export function forgetWaits({ state, options, poolWaits }: Worker): void {
  for (const uuid of poolWaits.keys()) {
    const vm = getVmByUuid(state, uuid);
    const isToStart = vm?.owner === options.self && vm.desired === "running" && vm.observedGeneration < vm.generation;
    if (!isToStart) poolWaits.delete(uuid);
  }
}

/** Turns every failure of `steps` into a delay. */
function* patiently<T>(steps: Steps<T>): Steps<T> {
  try {
    return yield* steps;
  } catch (error) {
    throw error instanceof RequestFailed && !(error instanceof StartDelayed) ? new StartDelayed(error.message) : error;
  }
}

/** Precedes a start from local files: a late entry must not replace them with a copy from before this start. */
export function* dropOwnDrafts(worker: Worker, { uuid }: VmRecord): Steps {
  for (const { image } of draftsOf(worker.state, uuid)) yield* patiently(dropDraft(worker, image));
}

/** Creates the image before the first start. Later it must exist. */
export function* prepareCephVolume(worker: Worker, vm: VmRecord, isOver: () => boolean): Steps {
  const { uuid, spec } = vm;
  const { sharedImage } = latestOf(worker.state, vm);
  if (sharedImage === undefined) return yield* makeVolume(worker, vm, isOver);
  yield* patiently(resolveDoubt(worker, sharedImage, isOver));
  const volume = accessibleRow(worker, sharedImage);
  const damage = yield* request(worker, { kind: "check-volume", uuid, spec, hasRun: true, volume }, isOver);
  if (damage !== undefined && "kind" in damage) throw new DiskDamaged(damage);
}

/** Each attempt has an image of its own, because the process of a former one may still create or write its image. */
function* makeVolume(worker: Worker, { uuid, spec }: VmRecord, isOver: () => boolean): Steps {
  if (isOver()) throw new RequestFailed("the VM has a newer request");
  if (unsettledVolumes(worker.state).filter((one) => one.uuid === uuid).length >= mostDroppedDrafts)
    throw new StartDelayed(worker.poolWaits.get(uuid) ?? "the images of its former attempts must be deleted first");
  const volume = yield* patiently(makeDraft(worker, { uuid, pool: storageOf(spec), diskMib: usedMib(spec) }));
  const { image } = volume;
  try {
    yield* request(worker, { kind: "make-volume", uuid, spec, volume }, isOver);
    const fencingEpoch = yield* patiently(
      withImageLock(worker, image, beginFencingEpoch(worker, image, isOver), isOver),
    );
    yield* patiently(commit(worker, { kind: "shared-use", image, node: worker.options.self, turn: fencingEpoch }));
  } finally {
    // `ceph-check.ts` drops the draft, unless it is in use.
    worker.drafts.delete(image);
  }
}

/** Fences the former writers, and then calls `start` for a process that does not write yet. */
export function startPaused(
  worker: Worker,
  image: string,
  isOver: () => boolean,
  start: (volume: CephVolumeRecord) => Steps<Process>,
): Steps<Process> {
  function* steps(): Steps<Process> {
    const fencingEpoch = yield* patiently(beginFencingEpoch(worker, image, isOver));
    const volume = accessibleRow(worker, image);
    if (volume.state !== "used") throw refusal(worker, "CONFLICT", phrase("image-in-other-state", image, volume.state));
    if (volume.replacing !== undefined)
      throw refusal(worker, "CONFLICT", phrase("image-half-replaced", image, volume.replacing));
    const running = yield* start(volume);
    running.pendingAdmission = { turn: fencingEpoch };
    return running;
  }
  return withImageLock(worker, image, steps(), isOver);
}

/** Admits a paused process as a writer. After `StartDelayed` it stays paused, and the call may be repeated. */
export function* admitGuest(worker: Worker, vm: VmRecord, running: Process, isOver: () => boolean): Steps {
  const { uuid } = running;
  const { sharedImage: image = "" } = latestOf(worker.state, vm);
  let addresses: readonly string[];
  let volume: CephVolumeRecord;
  try {
    addresses = yield* request(worker, { kind: "find-writers", uuid }, isOver);
    const row = rowOf(worker, image);
    if (addresses.length === 0 || !addresses.every((address) => isAdmitted(worker, row, address))) {
      const fencingEpoch = running.pendingAdmission?.turn;
      if (fencingEpoch === undefined) throw new RequestFailed("its daemon restarted before it could write");
      const { self: node } = worker.options;
      yield* commit(worker, { kind: "writer-admit", image, node, addresses, turn: fencingEpoch, isGuest: true });
    }
    volume = noteAdmission(worker, image, addresses);
  } catch (error) {
    throw error instanceof RequestFailed && !isOver() ? new NotAdmitted(error.message) : error;
  }
  yield* patiently(letWrite(worker, { kind: "let-write", uuid, spec: vm.spec, volume, addresses }, isOver));
  running.pendingAdmission = null;
  worker.poolWaits.delete(uuid);
}

/** After a conflict with another cluster, only a new fencing epoch can admit a process. */
function* letWrite(worker: Worker, what: Extract<Request, { kind: "let-write" }>, isOver: () => boolean): Steps {
  try {
    yield* request(worker, what, isOver);
  } catch (error) {
    throw error instanceof RequestFailed && error.code === "CONFLICT" ? new NotAdmitted(error.message) : error;
  }
}
