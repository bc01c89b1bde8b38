/**
 * Moves the volume of a VM and its snapshots into a Ceph pool, out of one, or between two. The owner does that while
 * no guest runs.
 *
 *     copy to a draft ─► sync ─► an entry makes the draft the volume ─► the worker deletes the former one
 *
 * The entry alone says which of the two counts. It is refused if the source may have changed since the copy began, so
 * it does no harm if it arrives long after its daemon has died.
 */

import { UserError } from "../../../base/errors.ts";
import { briefMs } from "../../../base/time-limits.ts";
import { ownCopyRefusal } from "../../../core/state-machine/decisions/ceph/ceph-volume.ts";
import { levelOf } from "../../../core/state-machine/model/level.ts";
import type { Name, VmRecord } from "../../../core/state-machine/model/records.ts";
import type { CephVolumeRecord } from "../../../core/state-machine/model/disks/ceph-volume-record.ts";
import { layoutOf } from "../../../core/state-machine/model/disks/snapshot-layout.ts";
import { getVmByUuid, workerName } from "../../../core/state-machine/state/query.ts";
import { cephVolumeOf } from "../../../core/state-machine/state/ceph-volumes.ts";
import { textOf } from "../../../core/state-machine/texts/wording.ts";
import type { FencingEpoch } from "../../../core/loops/volume-writers.ts";
import { ignore, logUnexpected } from "../../../base/os/expected-errors.ts";
import { FileVolume } from "../../../drivers/disks/volumes/file-volume.ts";
import { hasDraftMarker, removeDraftMarker, setDraftMarker } from "../../../drivers/disks/pools/draft-marker.ts";
import type { CopyOptions } from "../../../drivers/disks/snapshots/volume-snapshots.ts";
import type { VolumeStore } from "../../../drivers/disks/volumes/volume-store.ts";
import type { ExecutorOptions } from "../executor-options.ts";

export type CephMoveOptions = Pick<ExecutorOptions, "self" | "runs" | "state" | "requests" | "cephVolumes" | "log">;

export class CephMove {
  readonly #options: CephMoveOptions;

  constructor(options: CephMoveOptions) {
    this.#options = options;
  }

  /** If this fails, the volume stays where it is. */
  async move(vm: VmRecord, pool: Name, copying: CopyOptions): Promise<void> {
    const { state, runs, cephVolumes } = this.#options;
    const present = cephVolumeOf(state(), vm);
    if (present === undefined) return this.#toImage(vm, new FileVolume(runs.of(vm.uuid)), pool, copying);
    const copy = (source: VolumeStore, fencingEpoch: FencingEpoch): Promise<void> =>
      state().cephPools.has(pool)
        ? this.#toImage(vm, source, pool, copying, fencingEpoch.volume)
        : this.#toFiles(vm, source, pool, copying, fencingEpoch);
    return cephVolumes.inFencingEpoch(present, copy, copying.signal);
  }

  /** If the source is a Ceph image, `former` is its row in the fencing epoch of this move. */
  async #toImage(vm: VmRecord, source: VolumeStore, pool: Name, copying: CopyOptions, former?: CephVolumeRecord) {
    const { cephVolumes } = this.#options;
    const draft = await cephVolumes.draft(vm.uuid, pool, vm.spec.diskMib);
    const fill = async (target: VolumeStore, fencingEpoch: FencingEpoch): Promise<void> => {
      await this.#copy(vm, source, target, copying);
      await fencingEpoch.commit({ kind: "shared-use", ...(former && { formerTurn: former.turn }) });
    };
    try {
      await cephVolumes.inFencingEpoch(draft.row, fill, copying.signal);
    } catch (error) {
      await draft.drop().catch(ignore("no-quorum")); // the worker also drops a draft that stays idle
      throw error;
    }
  }

  async #toFiles(
    vm: VmRecord,
    source: VolumeStore,
    pool: Name,
    copying: CopyOptions,
    fencingEpoch: FencingEpoch,
  ): Promise<void> {
    const dir = this.#options.runs.of(vm.uuid, pool);
    const target = new FileVolume(dir);
    await this.#requireNoFiles(vm, target);
    await setDraftMarker(dir);
    try {
      await this.#copy(vm, source, target, copying);
    } catch (error) {
      await this.#deleteDraft(vm.uuid).catch(logUnexpected); // the mark stays, so `settle` tries again
      throw error;
    }
    await fencingEpoch.commit({ kind: "shared-leave", pool });
    await removeDraftMarker(dir);
  }

  async #requireNoFiles(vm: VmRecord, files: VolumeStore): Promise<void> {
    const { state, self } = this.#options;
    const refusal = ownCopyRefusal(state(), vm);
    if (refusal !== null) throw new UserError("FAILED", textOf(refusal.message, levelOf(state())));
    if (!(await files.exists()) && (await files.listSnapshots()).length === 0) return;
    throw new UserError("FAILED", `worker ${workerName(state(), self)} has other files of the VM`, {
      next: "Migrate the VM to another worker first. `blixard volume list` then shows these files.",
    });
  }

  async #copy({ uuid, spec }: VmRecord, source: VolumeStore, target: VolumeStore, copying: CopyOptions): Promise<void> {
    await target.copyFrom(source, layoutOf(spec), copying);
    // A snapshot may have been deleted during the copy, because a deletion does not wait for jobs.
    const [kept, copied] = await Promise.all([source, target].map(snapshotStamps));
    if (kept !== copied) throw new UserError("CONFLICT", "the snapshots changed while they were copied");
    copying.signal?.throwIfAborted();
    this.#options.log.info("the disks of a VM are copied for their move", { uuid });
  }

  /** Returns whether a move out of Ceph is running, or was interrupted and has left its marker file. */
  isUnsettled(uuid: string): boolean {
    return hasDraftMarker(this.#options.runs.of(uuid));
  }

  /** Deletes the files of an interrupted move, unless they have become the volume. No move may run meanwhile. */
  async settle(uuid: string): Promise<void> {
    const { state, runs, requests, self, cephVolumes } = this.#options;
    if (!this.isUnsettled(uuid)) return;
    await requests.linearize(briefMs);
    const vm = getVmByUuid(state(), uuid);
    const volume = cephVolumeOf(state(), vm);
    // Files kept by a former owner are a recorded copy, which may be deleted only after a log entry.
    if (vm?.owner !== self || volume === undefined || ownCopyRefusal(state(), vm) !== null)
      return removeDraftMarker(runs.of(uuid));
    // The new fencing epoch makes the log refuse a late entry of the interrupted move.
    await cephVolumes.inFencingEpoch(volume, async (image) => {
      if (getVmByUuid(state(), uuid)?.sharedImage === volume.image && (await image.exists()))
        await this.#deleteDraft(uuid);
    });
  }

  async #deleteDraft(uuid: string): Promise<void> {
    const dir = this.#options.runs.of(uuid);
    await new FileVolume(dir).remove();
    await removeDraftMarker(dir);
  }
}

async function snapshotStamps(volume: VolumeStore): Promise<string> {
  return (await volume.listSnapshots()).map(({ name, createdMs }) => `${name} ${createdMs}`).join();
}
