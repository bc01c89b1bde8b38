/** The volumes in Ceph, as this worker uses them. */

import { join } from "node:path";

import { present } from "../../../base/assert.ts";
import { briefMs } from "../../../base/time-limits.ts";
import { accessRefusal } from "../../../core/state-machine/decisions/ceph/writers.ts";
import { defaultPool, storageOf } from "../../../core/state-machine/model/disks/pool-record.ts";
import type { Name, NodeId } from "../../../core/state-machine/model/records.ts";
import type { CephVolumeRecord } from "../../../core/state-machine/model/disks/ceph-volume-record.ts";
import { getVmByUuid } from "../../../core/state-machine/state/query.ts";
import { draftsOf, isConfirmed, cephVolumeOf, wantsCephPool } from "../../../core/state-machine/state/ceph-volumes.ts";
import { clusterKey, type ReplicatedState } from "../../../core/state-machine/state/state.ts";
import { phrase, phrasedError } from "../../../core/state-machine/texts/wording.ts";
import type { ImageSite } from "../../../core/loops/ceph/ceph-port.ts";
import { noteCopy, noteDone, noteWriters, readClaimed } from "../../../core/loops/ceph/claims.ts";
import { keepLayout } from "../../../core/loops/ceph/image-layout.ts";
import type { FencingEpoch, VolumeWriters } from "../../../core/loops/volume-writers.ts";
import type { CephRunner } from "../../../drivers/ceph/ceph-runner.ts";
import type { ImageRecord, ImageSteps } from "../../../drivers/ceph/image-record.ts";
import { removeFormerServers, type ImageServerOptions } from "../../../drivers/ceph/image-server.ts";
import { RbdImage } from "../../../drivers/ceph/rbd-image.ts";
import { RbdVolume } from "../../../drivers/ceph/rbd-volume.ts";
import type { RunDir } from "../../../drivers/driver.ts";
import type { VolumeStore } from "../../../drivers/disks/volumes/volume-store.ts";
import { monotonicClock, wallClock } from "../../host/clocks.ts";
import { promiseOf } from "../../host/task-promise.ts";
import type { Requests } from "../../requests/requests.ts";

export interface CephVolumeOptions {
  readonly self: NodeId;
  readonly dataDir: string;
  readonly state: () => ReplicatedState;
  /** Counts the recoveries of the cluster. */
  readonly epoch: () => number;
  readonly requests: Pick<Requests, "linearize">;
  readonly writers: () => VolumeWriters;
  readonly runDirectory: (uuid: string) => RunDir;
  readonly runner: (pool: Name) => CephRunner;
  /** The longest time for which Ceph may leave a read or a write unanswered. For tests. */
  readonly timeoutMs?: number;
}

export interface CephDraft {
  readonly row: CephVolumeRecord;
  readonly store: VolumeStore;
  /** Throws `WRONG_STATE` if the draft has become the volume of its VM. */
  drop(): Promise<void>;
}

export class CephVolumes {
  readonly #options: CephVolumeOptions;
  readonly #serverOptions: ImageServerOptions;
  /** By name. Each has the key of its VM, which is expensive to fetch. */
  readonly #images = new Map<string, RbdImage>();
  readonly #awaitedRenewals = new Map<string, number>();

  constructor(options: CephVolumeOptions) {
    this.#options = options;
    this.#serverOptions = { directory: join(options.dataDir, "image-servers"), timeoutMs: options.timeoutMs };
  }

  /** Deletes the files of the servers that have ended with a former daemon. Must precede the use of any volume. */
  removeRemains(): Promise<void> {
    return removeFormerServers(this.#serverOptions);
  }

  /** Returns the volume of a VM if it is in Ceph, or the draft in which this worker makes its first one. */
  storeOf(uuid: string): VolumeStore | null {
    const { state, self } = this.#options;
    const vm = getVmByUuid(state(), uuid);
    const drafts = vm?.disk === "absent" ? draftsOf(state(), uuid).filter(({ node }) => node === self) : [];
    const row = cephVolumeOf(state(), vm) ?? drafts.sort((one, other) => indexOf(one) - indexOf(other)).at(-1);
    return row === undefined ? null : this.store(row);
  }

  /** Returns a store in which each operation that needs a fencing epoch begins and ends its own. */
  store(row: CephVolumeRecord): VolumeStore {
    return this.#open(row, async (signal) => this.#options.writers().begin(row.image, signal));
  }

  /** Runs `work` with a store whose operations all share one fencing epoch. */
  async inFencingEpoch<T>(
    row: CephVolumeRecord,
    work: (store: VolumeStore, fencingEpoch: FencingEpoch) => Promise<T>,
    signal?: AbortSignal,
  ): Promise<T> {
    const fencingEpoch = await this.#options.writers().begin(row.image, signal);
    try {
      const store = this.#open(row, async () => ({ ...fencingEpoch, end: () => undefined }));
      return await work(store, fencingEpoch);
    } finally {
      fencingEpoch.end();
    }
  }

  /** Commits the row of a new image, which this worker fills. */
  async draft(uuid: string, pool: Name, diskMib: number): Promise<CephDraft> {
    const writers = this.#options.writers();
    const row = await writers.draft({ uuid, pool, diskMib });
    return { row, store: this.store(row), drop: async () => writers.drop(row.image) };
  }

  image({ namespace, image, pool }: CephVolumeRecord): RbdImage {
    const { state, runner } = this.#options;
    const ceph = runner(pool);
    const known = this.#images.get(image);
    if (known?.ceph === ceph) return known;
    for (const name of this.#images.keys()) if (!state().cephVolumes.has(name)) this.#images.delete(name);
    const { clusterId } = present(state().cluster.get(clusterKey), "an initialized cluster has an id");
    const opened = new RbdImage(ceph, { namespace, image }, clusterId);
    this.#images.set(image, opened);
    return opened;
  }

  site(row: CephVolumeRecord): ImageSite {
    const { self, state, epoch, requests } = this.#options;
    return {
      ceph: this.image(row),
      image: row.image,
      pool: row.pool,
      self,
      epoch: epoch(),
      state,
      catchUp: () => requests.linearize(briefMs),
      clock: monotonicClock,
      wallClock,
      awaitedRenewals: this.#awaitedRenewals,
    };
  }

  #open(first: CephVolumeRecord, begin: ImageRecord["begin"]): VolumeStore {
    const { state, epoch, runDirectory } = this.#options;
    const row = (): CephVolumeRecord => rowOf(state(), first.image);
    const steps = imageSteps(this.site(first));
    const record: ImageRecord = {
      ...steps,
      keepLayout: async (layout) => {
        record.requireRight();
        await steps.keepLayout(layout);
      },
      row,
      // Include the epoch, because a recovered cluster reuses the indexes of lost entries.
      stamp: () => `${first.namespace} ${epoch()} ${row().admittedIndex ?? 0}`,
      requireRight: () => requireRight(this.#options, row()),
      begin,
    };
    return new RbdVolume(runDirectory(first.uuid), this.image(first), record, this.#serverOptions);
  }
}

/** Returns the pool of this machine that gets the new files of a VM. A VM in Ceph has only its run directory. */
export function localPoolOf(state: ReplicatedState, uuid: string): Name {
  const vm = getVmByUuid(state, uuid);
  return vm === undefined || vm.disk === "shared" || wantsCephPool(state, vm.spec) ? defaultPool : storageOf(vm.spec);
}

function rowOf(state: ReplicatedState, name: string): CephVolumeRecord {
  const row = state.cephVolumes.get(name);
  if (row === undefined) throw phrasedError("NOT_FOUND", phrase("image-unknown", name));
  return row;
}

/**
 * Throws unless this worker may change the image. The owner may even in a live migration, when only the target may
 * fence.
 */
function requireRight({ state: replicated, self }: CephVolumeOptions, row: CephVolumeRecord): void {
  const state = replicated();
  if (row.state === "used" && getVmByUuid(state, row.uuid)?.owner === self && isConfirmed(state, row.pool)) return;
  const refusal = accessRefusal(state, row, self);
  if (refusal !== null) throw phrasedError(refusal.code, refusal.message);
}

/** The name of an image ends with the index of the entry that has created its row. */
function indexOf({ image }: CephVolumeRecord): number {
  return Number(image.slice(image.lastIndexOf("-") + 1));
}

/** Gives the work on an image the steps of `core/loops/ceph`. */
export function imageSteps(site: ImageSite): ImageSteps {
  return {
    requireClaim: () => promiseOf(readClaimed(site)),
    keepLayout: (layout) => promiseOf(keepLayout(site, layout)),
    noteWriters: async (addresses) => void (await promiseOf(noteWriters(site, addresses))),
    noteCopy: (before) => promiseOf(noteCopy(site, before)),
    noteDone: (number) => promiseOf(noteDone(site, number)),
  };
}
