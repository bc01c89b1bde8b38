/** Starts the work on images in Ceph that no VM waits for: releases, fences of lost workers, and deletions. */

import { isGone } from "../../state-machine/decisions/ceph/ceph-volume.ts";
import { accessRefusal } from "../../state-machine/decisions/ceph/writers.ts";
import type { NodeId, VmRecord } from "../../state-machine/model/records.ts";
import { type CephVolumeRecord, unfencedWriters } from "../../state-machine/model/disks/ceph-volume-record.ts";
import { getVmByUuid } from "../../state-machine/state/query.ts";
import { isConfirmed, reachesPool, cephVolumeOf } from "../../state-machine/state/ceph-volumes.ts";
import { unsettledVolumes, volumesWrittenBy } from "../../state-machine/state/ceph-volumes.ts";
import type { ReplicatedState } from "../../state-machine/state/state.ts";
import { forgetWaits } from "./ceph-start.ts";
import { log, request, RequestFailed, sleep, watchOnce } from "./work.ts";
import type { Steps, Worker } from "./worker.ts";
import { accessibleRow, beginFencingEpoch, commit, dropDraft, fence, hasProcess, withImageLock } from "./writers.ts";
import { ownAddresses, releaseEnded, resolveDoubt, traceImage } from "./writers.ts";
import { isVolumeAtRest } from "../../state-machine/model/disks/volume-record.ts";

/** A draft is dropped if nothing has written it for this time, because its client has gone. */
const idleDraftMs = 3_600_000;
/** A restore goes on after a short loss of the lease, so the draft of a lost worker is kept for this time. */
const lostDraftMs = 600_000;
/** The report of a stop waits this long for the release, so that the next owner need not fence the process. */
const releaseWaitMs = 3_000;
/** Ceph's trash may protect an image for weeks, and each attempt to delete it is an entry of the log. */
const deferredDeletionMs = 3_600_000;

export function checkCephVolumes(worker: Worker): void {
  const { state, options, lockedImages } = worker;
  forgetWaits(worker);
  if (state.cephVolumes.size === 0) return;
  for (const { image, uuid, pool } of volumesWrittenBy(state, options.self))
    if (!lockedImages.has(image) && isConfirmed(state, pool) && !hasProcess(worker, uuid))
      inBackground(worker, image, () => whileLocked(worker, image, releaseEnded));
  const lost = [...state.writtenImages.keys()].filter((node) => isGone(state, node)).sort();
  for (const volume of lost.flatMap((node) => volumesWrittenBy(state, node)))
    if (!lockedImages.has(volume.image) && lostWriters(worker, volume).length > 0)
      inBackground(worker, volume.image, () => whileLocked(worker, volume.image, fenceLost));
  const unsettled = unsettledVolumes(state);
  forgetDrafts(worker);
  for (const { image } of unsettled.filter((volume) => isAbandoned(worker, volume)))
    inBackground(worker, `draft ${image}`, () => dropDraft(worker, image));
  // One image of a pool at a time: a recovery concerns all of them, and a large deletion loads Ceph.
  for (const volume of unsettled) {
    const { image, pool, state } = volume;
    if (state === "draft" || lockedImages.has(image) || !isDue(worker, volume)) continue;
    const steps = state === "dropped" ? deleteImage : resolveDoubt;
    watchOnce(worker, `${state} images of ${pool}`, () => attempt(worker, image, whileLocked(worker, image, steps)));
  }
}

function* whileLocked(worker: Worker, image: string, steps: (worker: Worker, image: string) => Steps<unknown>): Steps {
  yield* withImageLock(worker, image, steps(worker, image));
}

function inBackground(worker: Worker, key: string, begin: () => Steps): void {
  if (!worker.poolPauses.isPaused(key, worker.nowMs))
    watchOnce(worker, `work on ${key}`, () => attempt(worker, key, begin()));
}

/** After a failure, a later check tries again. Other images are handled meanwhile. */
function* attempt(worker: Worker, key: string, steps: Steps): Steps {
  try {
    yield* steps;
  } catch (error) {
    if (!(error instanceof RequestFailed)) throw error;
    log(worker, "warn", "a step for a volume in Ceph failed, and is tried again", { image: key, error: error.message });
    worker.poolPauses.begin(key, worker.nowMs);
  }
}

function isDue({ state, options, poolPauses, nowMs }: Worker, volume: CephVolumeRecord): boolean {
  if (poolPauses.isPaused(volume.image, nowMs) || accessRefusal(state, volume, options.self) !== null) return false;
  return volume.state === "dropped"
    ? deleterOf(state, volume) === options.self
    : reachesPool(state, options.self, volume.pool);
}

/** Returns the worker that deletes the image. If two briefly disagree, both begin to delete it. */
function deleterOf(state: ReplicatedState, { node, pool }: CephVolumeRecord): NodeId | undefined {
  return [node, ...state.workers.keys()].find((one) => !isGone(state, one) && reachesPool(state, one, pool));
}

function* deleteImage(worker: Worker, image: string): Steps {
  yield* beginFencingEpoch(worker, image);
  const volume = accessibleRow(worker, image);
  traceImage(worker, volume, { event: "DeleteImage" });
  // `rbd` can wait for ever for an image that another worker deletes under it.
  const isDeleted = (): boolean => !worker.state.cephVolumes.has(image);
  try {
    yield* request(worker, { kind: "delete-image", volume }, isDeleted);
  } catch (error) {
    if (error instanceof RequestFailed && isDeleted()) return;
    if (!(error instanceof RequestFailed) || error.code !== "WRONG_STATE") throw error;
    log(worker, "info", "the deletion of a volume in Ceph is deferred", { image, reason: error.message });
    return worker.poolPauses.pauseFor(image, worker.nowMs, deferredDeletionMs);
  }
  yield* commit(worker, { kind: "shared-deleted", image, node: worker.options.self });
  log(worker, "info", "a volume in Ceph was deleted, as the cluster allowed", { image, pool: volume.pool });
}

/**
 * Returns the writers on lost workers that no start will fence soon. One could change the disks of a VM that counts as
 * stopped. The other side of a live migration never writes again, but it may hold the lock of the image.
 */
function lostWriters({ state, options, processes }: Worker, volume: CephVolumeRecord): readonly string[] {
  const vm = getVmByUuid(state, volume.uuid);
  const isOwn = vm?.owner === options.self && vm.sharedImage === volume.image && vm.migration === undefined;
  if (!isOwn || volume.isInDoubt === true || !isConfirmed(state, volume.pool)) return [];
  if (processes.get(volume.uuid)?.pendingAdmission !== null && !isVolumeAtRest(vm)) return [];
  const lost = unfencedWriters(volume).filter(({ node }) => node !== options.self && isGone(state, node));
  return lost.map(({ address }) => address);
}

function* fenceLost(worker: Worker, image: string): Steps {
  const volume = accessibleRow(worker, image);
  yield* fence(worker, volume, lostWriters(worker, volume));
}

function forgetDrafts({ state, drafts, lostDrafts }: Worker): void {
  for (const image of drafts.keys()) if (state.cephVolumes.get(image)?.state !== "draft") drafts.delete(image);
  for (const image of lostDrafts.keys()) {
    const volume = state.cephVolumes.get(image);
    if (volume?.state !== "draft" || !isGone(state, volume.node)) lostDrafts.delete(image);
  }
}

/** Returns whether a draft has no client: it is idle, an earlier daemon created it, or its worker is lost. */
function isAbandoned(worker: Worker, volume: CephVolumeRecord): boolean {
  const { state: replicated, options, nowMs, drafts, lostDrafts } = worker;
  const { image, node, state } = volume;
  if (state !== "draft" || worker.lockedImages.has(image)) return false;
  if (node === options.self) {
    const usedMs = drafts.get(image);
    return usedMs === undefined ? worker.askedDrafts === 0 : nowMs - usedMs >= idleDraftMs;
  }
  if (!isGone(replicated, node)) return false;
  const sinceMs = lostDrafts.get(image) ?? nowMs;
  lostDrafts.set(image, sinceMs);
  return nowMs - sinceMs >= lostDraftMs && deleterOf(replicated, volume) === options.self;
}

/** Waits briefly until the process that has ended is no writer any more. */
export function* awaitRelease(worker: Worker, vm: VmRecord): Steps {
  const isOver = (): boolean => {
    const volume = cephVolumeOf(worker.state, vm);
    if (volume === undefined || !isConfirmed(worker.state, volume.pool)) return true;
    return ownAddresses(worker, volume).length === 0 || worker.poolPauses.isPaused(volume.image, worker.nowMs);
  };
  yield* sleep(worker, releaseWaitMs, isOver);
}
