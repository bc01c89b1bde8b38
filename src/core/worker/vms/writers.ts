/**
 * The steps by which a process becomes the only writer of an image in Ceph, and stops being one. Guests
 * (`ceph-start.ts`) and the tools for volumes at rest (`fencing-epochs.ts`) take the same steps:
 *
 *     ask Ceph ──► fence ──► start the process ──► commit its addresses ──► let it write ──► release
 *
 * A daemon may freeze between any two of them. So each step reads its right and its addresses from one applied state,
 * and the log refuses what comes too late (`decisions/ceph/writers.ts`).
 */

import { accessRefusal, writersInTheWay } from "../../state-machine/decisions/ceph/writers.ts";
import type { Acceptance } from "../../state-machine/model/commands.ts";
import { levelOf } from "../../state-machine/model/level.ts";
import {
  type DraftCreated,
  type ImageSurvey,
  mostAddresses,
  type CephVolumeCommand,
  type CephVolumeRecord,
  type WriterCommand,
} from "../../state-machine/model/disks/ceph-volume-record.ts";
import { isConfirmed } from "../../state-machine/state/ceph-volumes.ts";
import { phrase, textOf } from "../../state-machine/texts/wording.ts";
import type { Phrase } from "../../state-machine/texts/phrase.ts";
import type { ErrorCode } from "../../../base/errors.ts";
import type { TracedImageStep } from "../../../trace/lines/traced-image.ts";
import { log, request, RequestFailed, trace, wakeAt } from "./work.ts";
import type { Steps, Worker } from "./worker.ts";

type ImageStep<Step = TracedImageStep> = Step extends unknown ? Omit<Step, "vm" | "uuid" | "pool" | "image"> : never;

export function traceImage(worker: Worker, { uuid, pool, image }: CephVolumeRecord, step: ImageStep): void {
  trace(worker, { ...step, vm: "unknown", uuid, pool, image });
}

export function refusal({ state }: Worker, code: ErrorCode, text: Phrase): RequestFailed {
  return new RequestFailed(textOf(text, levelOf(state)), code);
}

export function rowOf(worker: Worker, image: string): CephVolumeRecord {
  const volume = worker.state.cephVolumes.get(image);
  if (volume === undefined) throw refusal(worker, "NOT_FOUND", phrase("image-unknown", image));
  return volume;
}

/** Returns the row if this worker may fence and write the image now. */
export function accessibleRow(worker: Worker, image: string): CephVolumeRecord {
  const volume = rowOf(worker, image);
  const refused = accessRefusal(worker.state, volume, worker.options.self);
  if (refused !== null) throw refusal(worker, refused.code, refused.message);
  return volume;
}

export function* commit(worker: Worker, command: WriterCommand | CephVolumeCommand): Steps<Acceptance> {
  const reply = yield* request(worker, { kind: "submit", command });
  if (!reply.ok) throw new RequestFailed(reply.message, reply.code);
  return reply;
}

/** Runs `steps` while no other work of this worker fences, admits or releases writers of the image. */
export function* withImageLock<T>(worker: Worker, image: string, steps: Steps<T>, isOver = () => false): Steps<T> {
  while (worker.lockedImages.has(image)) {
    if (isOver()) throw new RequestFailed("the VM has a newer request");
    yield;
  }
  worker.lockedImages.add(image);
  try {
    return yield* steps;
  } finally {
    worker.lockedImages.delete(image);
    // Request another event: a work that has already run in this step may be waiting for the image.
    wakeAt(worker, worker.nowMs);
  }
}

export function hasProcess({ processes, launching }: Worker, uuid: string): boolean {
  return processes.has(uuid) || [...launching].some((one) => one.uuid === uuid);
}

export function ownAddresses({ options }: Worker, { writers }: CephVolumeRecord): readonly string[] {
  return writers.filter(({ node }) => node === options.self).map(({ address }) => address);
}

/** Reads what Ceph knows of the image, and gives the VM its disks. Fails if this cluster must leave the image alone. */
function* survey(worker: Worker, image: string, isOver?: () => boolean): Steps<ImageSurvey> {
  const found = yield* request(worker, { kind: "read-notes", volume: accessibleRow(worker, image) }, isOver);
  if (found.addresses.length > mostAddresses)
    throw new RequestFailed(`the metadata of the volume ${image} names more than ${mostAddresses} writers`);
  if (found.disks === undefined) return found;
  yield* commit(worker, { kind: "shared-layout", image, node: worker.options.self, ...found.disks });
  return found;
}

/** After a recovery, puts into the row what only the metadata knows. Returns true if the image has other disks. */
export function* resolveDoubt(worker: Worker, image: string, isOver?: () => boolean): Steps<boolean> {
  if (accessibleRow(worker, image).isInDoubt !== true) return false;
  const { addresses, replacing, disks } = yield* survey(worker, image, isOver);
  const open = replacing === undefined ? {} : { replacing };
  yield* commit(worker, { kind: "writer-found", image, node: worker.options.self, addresses, ...open });
  return disks !== undefined;
}

/** Fences all writers but the source of a live migration, and returns the new fencing epoch. Needs `withImageLock`. */
export function* beginFencingEpoch(worker: Worker, image: string, isOver?: () => boolean): Steps<number> {
  const hadOtherDisks = yield* resolveDoubt(worker, image, isOver);
  const found = yield* survey(worker, image, isOver);
  // The disk layout has just changed, so the one that the caller has read is stale.
  if (hadOtherDisks || found.disks !== undefined) throw refusal(worker, "CONFLICT", phrase("disks-were-older", image));
  try {
    yield* releaseEnded(worker, image, isOver);
  } catch (error) {
    if (!(error instanceof RequestFailed) || error.code === "POOL_UNAVAILABLE" || isOver?.() === true) throw error;
    log(worker, "warn", "a former writer of a volume may still run here, and is fenced", {
      image,
      error: error.message,
    });
  }
  const fencingEpoch = yield* fenceAll(worker, image, found.strangers ?? [], isOver);
  if (found.isRowOutdated === true) yield* takeReplacement(worker, image, fencingEpoch, found.replacing);
  if (found.claimNote !== undefined)
    yield* request(worker, { kind: "note-claim", volume: accessibleRow(worker, image), ...found.claimNote }, isOver);
  return fencingEpoch;
}

function* fenceAll(worker: Worker, image: string, strangers: readonly string[], isOver?: () => boolean): Steps<number> {
  for (;;) {
    const volume = accessibleRow(worker, image);
    const addresses = writersInTheWay(worker.state, volume).map(({ address }) => address);
    // Check fenced writers again: an admin may have removed a blocklist entry, and 0.4.0 did not verify them.
    const fenced = volume.writers.filter(({ isFenced }) => isFenced === true).map(({ address }) => address);
    const fencingEpoch = yield* fence(worker, volume, addresses, [...fenced, ...strangers], isOver);
    // An admission that an earlier daemon has submitted may have been committed meanwhile.
    if (writersInTheWay(worker.state, accessibleRow(worker, image)).length === 0) return fencingEpoch;
  }
}

/** Makes the row agree with the metadata. Another cluster may have begun a replacement, or undone that of this one. */
function* takeReplacement(worker: Worker, image: string, fencingEpoch: number, snapshot: string | undefined): Steps {
  const { replacing, state } = rowOf(worker, image);
  if (state !== "used" || replacing === snapshot) return;
  const about = { image, node: worker.options.self, turn: fencingEpoch };
  if (replacing !== undefined) yield* commit(worker, { kind: "shared-replaced", ...about });
  if (snapshot !== undefined) yield* commit(worker, { kind: "shared-replace", ...about, snapshot });
}

/** Returns the index of the entry that records the fence of `addresses`. That of `others` needs no entry. */
export function* fence(
  worker: Worker,
  volume: CephVolumeRecord,
  addresses: readonly string[],
  others: readonly string[] = [],
  isOver?: () => boolean,
): Steps<number> {
  if (addresses.length > 0) traceImage(worker, volume, { event: "FenceWriters", addresses });
  if (addresses.length + others.length > 0)
    yield* request(worker, { kind: "fence-writers", volume, addresses, others }, isOver);
  if (addresses.length > 0) traceImage(worker, volume, { event: "WritersFenced", addresses });
  const { image } = volume;
  return (yield* commit(worker, { kind: "writer-fence", image, node: worker.options.self, addresses })).index;
}

/** Call it right before the process may write. Throws unless the applied state has it as a writer. */
export function noteAdmission(worker: Worker, image: string, addresses: readonly string[]): CephVolumeRecord {
  const volume = accessibleRow(worker, image);
  const fenced = addresses.find((address) => !isAdmitted(worker, volume, address));
  if (fenced !== undefined) throw refusal(worker, "CONFLICT", phrase("writer-fenced", image, fenced));
  for (const address of addresses) traceImage(worker, volume, { event: "AdmitWriter", address });
  return volume;
}

export function isAdmitted({ options }: Worker, { writers }: CephVolumeRecord, address: string): boolean {
  return writers.some((one) => one.address === address && one.node === options.self && one.isFenced !== true);
}

/** Releases the writers of this worker, unless the VM has a process here. Needs `withImageLock`. */
export function* releaseEnded(worker: Worker, image: string, isOver?: () => boolean): Steps {
  const volume = rowOf(worker, image);
  const addresses = ownAddresses(worker, volume);
  if (addresses.length === 0 || hasProcess(worker, volume.uuid)) return;
  const closed = yield* request(worker, { kind: "confirm-end", volume, addresses }, isOver);
  const killed = addresses.filter((address) => !closed.includes(address));
  yield* release(
    worker,
    image,
    addresses.filter((address) => closed.includes(address)),
    true,
    isOver,
  );
  yield* release(worker, image, killed, false, isOver);
}

/**
 * Takes the addresses of a process that has ended from the row. Unless the process has closed the image in order,
 * writes may be in flight, so they get an hour on the blocklist first.
 */
export function* release(
  worker: Worker,
  image: string,
  addresses: readonly string[],
  isOrderly: boolean,
  isOver?: () => boolean,
): Steps {
  if (addresses.length === 0) return;
  const volume = rowOf(worker, image);
  if (!isConfirmed(worker.state, volume.pool))
    throw refusal(worker, "POOL_UNAVAILABLE", phrase("pool-unconfirmed", volume.pool));
  if (!isOrderly) traceImage(worker, volume, { event: "FenceWriters", addresses });
  yield* request(worker, { kind: "release-writers", volume, addresses, isOrderly }, isOver);
  if (!isOrderly) traceImage(worker, volume, { event: "WritersFenced", addresses });
  for (const address of addresses) traceImage(worker, volume, { event: "WriterEnded", address, orderly: isOrderly });
  yield* commit(worker, { kind: "writer-end", image, node: worker.options.self, addresses });
}

/** Commits the row of a new image, which may be made afterwards. */
export function* makeDraft(
  worker: Worker,
  wanted: Pick<CephVolumeRecord, "uuid" | "pool" | "diskMib">,
): Steps<CephVolumeRecord> {
  const { uuid, pool, diskMib } = wanted;
  worker.askedDrafts += 1;
  try {
    const { value } = yield* commit(worker, { kind: "shared-draft", uuid, pool, node: worker.options.self, diskMib });
    const draft = accessibleRow(worker, (value as DraftCreated).image);
    if (draft.state !== "draft") throw refusal(worker, "CONFLICT", phrase("image-outdated", draft.image));
    worker.drafts.set(draft.image, worker.nowMs);
    traceImage(worker, draft, { event: "MakeImage" });
    return draft;
  } finally {
    worker.askedDrafts -= 1;
  }
}

/** Throws `WRONG_STATE` if the draft has become the volume of its VM. */
export function* dropDraft(worker: Worker, image: string): Steps {
  yield* commit(worker, { kind: "shared-drop", image, node: worker.options.self });
}
