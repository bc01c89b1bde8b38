/** A volume and its snapshots as files of this worker (`volume-directory.ts`). */

import { access, stat } from "node:fs/promises";

import { assert } from "../../../base/assert.ts";
import { recover } from "../../../base/os/expected-errors.ts";
import type { Damage } from "../../../core/state-machine/model/disks/damage-record.ts";
import type { PcSettings } from "../../../core/state-machine/model/vms/pc-settings.ts";
import { imageOffsetMib, type Volume } from "../../../core/state-machine/model/disks/volume-layout.ts";
import { syncDirectory } from "../../../base/os/own-directory.ts";
import { dropRestingBitmaps, trackRestingVolume } from "../snapshots/dirty-bitmaps.ts";
import { fileDevice } from "./block-device.ts";
import { grant } from "../../confinement/confined-directory.ts";
import type { RunDir } from "../../driver.ts";
import { removeEqualMarker } from "../copies/equal-marker.ts";
import {
  type AtPoint,
  type PointInTimeView,
  openReflinkView,
  openOfflineView,
  type WriteTracking,
} from "../snapshots/point-in-time-view.ts";
import { provideDisk } from "../../images/spare-disk.ts";
import { IncomingVolume, type NewVolume } from "./incoming-volume.ts";
import { arrangeDisks, cutCopy } from "../snapshots/rollback-layout.ts";
import { makeRunDirectory, runDirectoryExists, volumeName, volumePath } from "../../run-directory.ts";
import { deleteLinked, linkTarget, unlessStalled, volumeDirectory } from "./volume-directory.ts";
import { ensureVolume, volumeExists } from "./volume-file.ts";
import { snapshotFolder } from "./volume-names.ts";
import { gapsWithData } from "./volume-fitting.ts";
import { inspectVolume, installVolume, removeSizeRecord, removeVolume } from "./volume-integrity.ts";
import { forEachVersion } from "../snapshots/volume-versions.ts";
import {
  completeCopy,
  copyForVolume,
  type CopyOptions,
  copySnapshot,
  createSnapshot,
  fetchSnapshot,
  openSnapshotView,
  listSnapshots,
  installSnapshot,
  removeSnapshot,
  replaceVolume,
  type VolumeSnapshot,
} from "../snapshots/volume-snapshots.ts";
import type {
  ArrivedVolume,
  ImageDisk,
  Replacement,
  Restore,
  Rollback,
  VolumeDraft,
  VolumeStore,
} from "./volume-store.ts";
import {
  changeFile,
  enlargeFile,
  forDraft,
  forTemporary,
  punchRanges,
  removeTree,
} from "../permits/destructive-calls.ts";
import { permitDestruction } from "./disk-gate.ts";
import { freeUnusedRanges } from "./volume-arrangement.ts";
import { withFile } from "../../../base/os/open-file.ts";

const mebibyte = 1024 * 1024;

export class FileVolume implements VolumeStore {
  readonly isInCeph = false;
  readonly #dir: RunDir;

  constructor(dir: RunDir) {
    this.#dir = dir;
  }

  exists(): Promise<boolean> {
    return unlessStalled(this.#dir, () => volumeExists(this.#dir));
  }

  async size(): Promise<number> {
    return (await stat(volumePath(this.#dir))).size;
  }

  inspect(isWritten = false): Promise<Damage | null> {
    return inspectVolume(this.#dir, isWritten);
  }

  async makeFromImage(layout: Volume, { path, sha256 }: ImageDisk): Promise<void> {
    const own = volumePath(this.#dir);
    // Other errors than a missing file are thrown, or the image would replace a volume that is merely unreadable.
    const isThere = await access(own).then(() => true, recover(false, "absent"));
    if (!isThere) await provideDisk(path, own, sha256, imageOffsetMib(layout) * mebibyte);
  }

  fit(layout: Volume & PcSettings): Promise<void> {
    return ensureVolume(this.#dir, layout);
  }

  async read(position: number, length: number): Promise<Buffer> {
    const data = Buffer.alloc(length);
    await withFile(volumePath(this.#dir), "r", (file) => fileDevice(file).read(data, position));
    return data;
  }

  /** Only the state of a TPM is written in this way. */
  async write(position: number, data: Uint8Array): Promise<void> {
    const permit = await permitDestruction(this.#dir, { kind: "store-tpm" });
    await changeFile(permit, volumePath(this.#dir), "r+", async (file) => {
      await fileDevice(file).write(data, position);
      await file.datasync();
    });
  }

  grow(bytes: number): Promise<void> {
    return enlargeFile(volumePath(this.#dir), bytes);
  }

  /** It does not search for holes, because a guest writes the file. */
  async freeUnused(layout: Volume, beforeChange: () => Promise<void>): Promise<void> {
    await freeUnusedRanges(this.#dir, layout, async (gaps) => gaps, beforeChange);
  }

  async remove(): Promise<void> {
    const dir = this.#dir;
    if (!(await runDirectoryExists(dir))) return;
    const permit = await permitDestruction(dir, { kind: "delete" });
    // The marker and the bitmaps identify the volume by its inode number, which a later file may reuse.
    await removeEqualMarker(dir);
    await dropRestingBitmaps(dir);
    await removeSizeRecord(dir);
    if (linkTarget(dir) !== null) return deleteLinked(permit, dir);
    await removeTree(permit, snapshotFolder(dir));
    await removeVolume(permit);
  }

  grantAccess(): Promise<void> {
    return grant(this.#dir, volumePath(this.#dir), "write");
  }

  blockNode(): object {
    return { driver: "file", filename: volumeName(this.#dir), discard: "unmap" };
  }

  async openView(isInUse: () => boolean, tracking?: WriteTracking): Promise<PointInTimeView> {
    const view = await openOfflineView(volumePath(this.#dir), isInUse);
    return tracking?.lasts === true ? trackRestingVolume(this.#dir, view, tracking, isInUse) : view;
  }

  openRunningView(atPoint: AtPoint): Promise<PointInTimeView | null> {
    return openReflinkView(volumePath(this.#dir), atPoint);
  }

  /** Nothing to do: the file of a point-in-time view is unlinked, so the kernel frees it when its daemon ends. */
  async releaseFormerViews(): Promise<void> {}

  listSnapshots(): Promise<readonly VolumeSnapshot[]> {
    return unlessStalled(this.#dir, () => listSnapshots(this.#dir));
  }

  createSnapshot(
    name: string,
    view: PointInTimeView,
    options: CopyOptions & { readonly layout: Volume },
  ): Promise<void> {
    return createSnapshot(this.#dir, name, view, options);
  }

  openSnapshotView(name: string): Promise<PointInTimeView> {
    return openSnapshotView(this.#dir, name);
  }

  removeSnapshot(name: string, createdMs?: number): Promise<void> {
    return removeSnapshot(this.#dir, name, createdMs);
  }

  async rollBack(rollback: Rollback): Promise<readonly string[]> {
    const { snapshot, saved, savedBytes, onBytes, signal } = rollback;
    const dir = this.#dir;
    const path = await (typeof snapshot === "string"
      ? copySnapshot(dir, snapshot, { onBytes, signal })
      : snapshot((source) => fetchSnapshot(dir, source, onBytes)));
    return completeCopy(path, async () => {
      const present = rollback.present();
      if (savedBytes !== undefined) await cutCopy(path, savedBytes);
      const incomplete = saved === undefined ? [] : await arrangeDisks(dir, path, saved, present);
      await punchRanges(forTemporary, path, await gapsWithData(path, present));
      await this.#install(path, rollback);
      return incomplete;
    });
  }

  async receive(wanted: NewVolume): Promise<VolumeDraft> {
    const incoming = await IncomingVolume.open(this.#dir, wanted);
    return {
      bytes: incoming.bytes,
      isFilled: incoming.isFilled,
      write: (chunk) => incoming.write(chunk),
      complete: (chunks) => incoming.complete(chunks),
      handOver: (chunks, take) => incoming.handOver(chunks, (path) => take({ kind: "file", path })),
      withdraw: () => incoming.withdraw(),
      close: () => incoming.close(),
    };
  }

  async replace(arrived: ArrivedVolume, restore: Restore): Promise<readonly string[]> {
    assert(arrived.kind === "file", "the new content of a volume arrives in its own pool");
    const incomplete = await arrangeDisks(
      this.#dir,
      arrived.path,
      restore.saved,
      restore.present(),
      forDraft(arrived.path),
    );
    await this.#install(arrived.path, restore);
    return incomplete;
  }

  async #install(path: string, { former, layout, announce }: Replacement): Promise<void> {
    announce();
    await replaceVolume(this.#dir, path, former, layout);
  }

  async copyFrom(source: VolumeStore, _layout: Volume, options: CopyOptions): Promise<void> {
    const dir = this.#dir;
    await makeRunDirectory(dir);
    await forEachVersion(source, options, async (view, snapshot, copying) => {
      const copy = await copyForVolume(dir, view, copying);
      await completeCopy(copy, async () =>
        snapshot === null
          ? installVolume(await permitDestruction(dir, { kind: "replace" }), copy)
          : installSnapshot(dir, copy, snapshot),
      );
    });
    for (const folder of [snapshotFolder(dir), volumeDirectory(dir)]) await syncDirectory(folder);
  }
}
