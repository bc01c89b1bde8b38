/** A volume and its snapshots as one image in Ceph, which all workers of the pool reach. */

import { stat } from "node:fs/promises";

import { assert } from "../../base/assert.ts";
import { UserError } from "../../base/errors.ts";
import { SerialQueues } from "../../base/serial-queue.ts";
import type { Damage } from "../../core/state-machine/model/disks/damage-record.ts";
import type { PcSettings } from "../../core/state-machine/model/vms/pc-settings.ts";
import { imageOffsetMib, type Volume } from "../../core/state-machine/model/disks/volume-layout.ts";
import { trackRestingVolume } from "../disks/snapshots/dirty-bitmaps.ts";
import { chunkBytes } from "../disks/volumes/chunk-reader.ts";
import type { RunDir } from "../driver.ts";
import {
  type AtPoint,
  type PointInTimeView,
  startedMeanwhile,
  type WriteTracking,
} from "../disks/snapshots/point-in-time-view.ts";
import type { NewVolume } from "../disks/volumes/incoming-volume.ts";
import { makeRunDirectory } from "../run-directory.ts";
import { type CopyOptions, formerPrefix, type VolumeSnapshot } from "../disks/snapshots/volume-snapshots.ts";
import type {
  ArrivedVolume,
  ImageDisk,
  Replacement,
  Restore,
  Rollback,
  VolumeDraft,
  VolumeStore,
} from "../disks/volumes/volume-store.ts";
import { forEachVersion } from "../disks/snapshots/volume-versions.ts";
import { copyImageDisk, copySegments } from "./content-copy.ts";
import { plainSegments, segmentsOf } from "./content-plan.ts";
import { rbdNode, writeClientFiles } from "./image-client.ts";
import { fitImage } from "./image-fitting.ts";
import { ImageReader } from "./image-reader.ts";
import type { ImageRecord } from "./image-record.ts";
import {
  type ImageWork,
  type NewContent,
  ownSnapshot,
  replaceContent,
  undoOpenReplacement,
} from "./image-replacement.ts";
import type { ImageServerOptions } from "./image-server.ts";
import { ImageWriter } from "./image-writer.ts";
import { RbdDraft } from "./rbd-draft.ts";
import type { RbdImage } from "./rbd-image.ts";
import { RbdSnapshots } from "./rbd-snapshots.ts";

/** Serializes, for each image, replacements and the removal of the snapshot that is needed to undo one. */
const replacements = new SerialQueues<RbdImage>();

const mibOf = (bytes: number): number => Math.ceil(bytes / chunkBytes);

export class RbdVolume implements VolumeStore {
  readonly isInCeph = true;
  readonly #dir: RunDir;
  readonly #image: RbdImage;
  readonly #serverOptions: ImageServerOptions;
  readonly #record: ImageRecord;
  readonly #snapshots: RbdSnapshots;

  constructor(dir: RunDir, image: RbdImage, record: ImageRecord, serverOptions: ImageServerOptions) {
    this.#dir = dir;
    this.#image = image;
    this.#serverOptions = serverOptions;
    this.#record = record;
    this.#snapshots = new RbdSnapshots(image, serverOptions);
  }

  async exists(): Promise<boolean> {
    return (await this.#image.state()) === "complete";
  }

  size(): Promise<number> {
    return this.#image.size();
  }

  /** Checks only that the image exists, because Ceph verifies the content itself. */
  async inspect(): Promise<Damage | null> {
    return (await this.exists())
      ? null
      : { kind: "missing", detail: `the image ${this.#image.spec} is missing in Ceph` };
  }

  async makeFromImage(layout: Volume, disk: ImageDisk): Promise<void> {
    if (await this.exists()) return;
    await this.#inFencingEpoch(async (work) => {
      await this.#create();
      const offsetMib = imageOffsetMib(layout);
      await this.#image.grow(offsetMib * chunkBytes + (await stat(disk.path)).size);
      await ImageWriter.use(work, async (writer) => {
        // Another call may have created the volume while this one waited for its fencing epoch.
        if (await this.exists()) return;
        await copyImageDisk(disk, writer, offsetMib);
        await this.#image.noteComplete();
      });
    });
  }

  async fit(layout: Volume & PcSettings): Promise<void> {
    if (layout.diskMib === 0) return;
    await this.#inFencingEpoch(async (work) => {
      if (await this.exists()) await this.#snapshots.removeFormerViews();
      else await this.#makeEmpty(layout);
      await fitImage(work, layout);
    });
  }

  /** No disk has content yet, so none needs to be relocated. */
  async #makeEmpty({ diskMib }: Volume): Promise<void> {
    await this.#create();
    if ((await this.size()) > 0)
      throw new UserError("WRONG_STATE", `the image ${this.#image.spec} in Ceph has not got all its content yet`);
    await this.#image.noteComplete();
    await this.#image.grow(diskMib * chunkBytes);
  }

  /** Creates the image only for a draft. Recreating a lost image would hide the loss. */
  async #create(): Promise<void> {
    if (this.#record.row().state === "draft") return this.#image.create();
    throw new UserError("DISK_FAILED", `the image ${this.#image.spec} is missing in Ceph`, {
      next: "Look for it with `rbd trash ls`, or restore a backup as a new VM.",
    });
  }

  requireLayout(layout: Volume): Promise<void> {
    return this.#record.keepLayout(layout);
  }

  async read(position: number, length: number): Promise<Buffer> {
    const data = Buffer.alloc(length);
    const reader = new ImageReader(this.#image, this.#serverOptions);
    await reader.read(data, position).finally(() => reader.close());
    return data;
  }

  write(position: number, data: Uint8Array): Promise<void> {
    return this.#inFencingEpoch((work) => ImageWriter.use(work, (writer) => writer.write(data, position)));
  }

  async grow(bytes: number): Promise<void> {
    await this.#requireRight();
    await this.#image.grow(bytes);
  }

  /** Does nothing: while a guest runs, only its QEMU may write the image. */
  async freeUnused(): Promise<void> {}

  async remove(): Promise<void> {
    assert(this.#record.row().state === "dropped", "only an entry lets a worker delete an image");
    await this.#requireRight();
    await this.#image.remove();
  }

  grantAccess(): Promise<void> {
    return writeClientFiles(this.#dir, this.#image);
  }

  blockNode(): object {
    return rbdNode(this.#image);
  }

  /** The view is an RBD snapshot, so the VM may start while it is read. */
  async openView(isInUse: () => boolean, tracking?: WriteTracking): Promise<PointInTimeView> {
    if (isInUse()) throw startedMeanwhile();
    return this.#inFencingEpoch(async () => {
      if (tracking?.lasts === true) await makeRunDirectory(this.#dir);
      await this.#snapshots.removeFormerViews();
      const anchor = this.#record.stamp();
      const view = await this.#snapshots.openView();
      return tracking?.lasts === true
        ? trackRestingVolume(this.#dir, view, tracking, isInUse, async () => anchor)
        : view;
    });
  }

  async openRunningView(atPoint: AtPoint): Promise<PointInTimeView> {
    await this.releaseFormerViews();
    return this.#snapshots.openView(atPoint);
  }

  async releaseFormerViews(): Promise<void> {
    await this.#requireRight();
    await this.#snapshots.removeFormerViews();
  }

  listSnapshots(): Promise<readonly VolumeSnapshot[]> {
    return this.#snapshots.list();
  }

  async createSnapshot(name: string, view: PointInTimeView, options: CopyOptions & { readonly layout: Volume }) {
    const { layout, onBytes, signal } = options;
    assert(view.keepAs !== undefined, "a snapshot is made of a hold of the same volume");
    await this.#record.keepLayout(layout);
    await view.check();
    signal?.throwIfAborted();
    await view.keepAs(name, { layout, bytes: view.bytes });
    onBytes(view.bytes, view.bytes);
  }

  openSnapshotView(name: string): Promise<PointInTimeView> {
    return this.#snapshots.open(name);
  }

  async removeSnapshot(name: string, createdMs?: number): Promise<void> {
    const { isUsedByOther } = await this.#requireRight();
    if (!name.startsWith(formerPrefix)) return this.#snapshots.remove(name, createdMs);
    await replacements.run(this.#image, async () => {
      const { replacing, isInDoubt } = this.#record.row();
      const remove = (): Promise<void> => this.#snapshots.remove(name, createdMs);
      await (replacing === name || isInDoubt === true || isUsedByOther ? this.#inFencingEpoch(remove) : remove());
    });
  }

  async rollBack(rollback: Rollback): Promise<readonly string[]> {
    const { snapshot, saved } = rollback;
    if (typeof snapshot !== "string")
      throw new UserError("WRONG_STATE", "the snapshot is a file of another worker, and the disks are in Ceph", {
        next: "Clone the VM from that snapshot instead.",
      });
    const view = await this.#snapshots.open(snapshot);
    const content = {
      source: () => ownSnapshot(this.#image, view, snapshot),
      segments: (present: Volume) => segmentsOf(present, saved, mibOf(view.bytes)),
      check: () => view.check(),
    };
    await this.#replace(content, rollback, rollback).finally(() => view.release());
    return [];
  }

  async receive(wanted: NewVolume): Promise<VolumeDraft> {
    const work = await this.#begin(wanted.copying?.signal);
    try {
      await this.#create();
      return await RbdDraft.open(work, wanted);
    } catch (error) {
      work.fencingEpoch.end();
      throw error;
    }
  }

  async replace(arrived: ArrivedVolume, restore: Restore, onBytes: CopyOptions["onBytes"]): Promise<readonly string[]> {
    assert(arrived.kind === "held", "the new content of a volume arrives in its own pool");
    const { volume } = arrived;
    const content = {
      source: async () => volume,
      segments: (present: Volume) => segmentsOf(present, restore.saved, mibOf(volume.bytes)),
      check: () => volume.check(),
    };
    await this.#replace(content, restore, { onBytes });
    return [];
  }

  #replace(content: NewContent, replacement: Replacement, options: CopyOptions): Promise<void> {
    assert(replacement.former.startsWith(formerPrefix), "`removeSnapshot` knows the snapshot by its name");
    const replace = (work: ImageWork): Promise<void> => replaceContent(work, content, replacement, options);
    return replacements.run(this.#image, () => this.#inFencingEpoch(replace, options.signal));
  }

  copyFrom(source: VolumeStore, layout: Volume, options: CopyOptions): Promise<void> {
    return this.#inFencingEpoch(async (work) => {
      if (await this.exists()) throw new UserError("CONFLICT", `the image ${this.#image.spec} is not empty`);
      await this.#create();
      await this.#record.keepLayout(layout);
      await this.#image.grow(layout.diskMib * chunkBytes);
      await ImageWriter.use(work, (writer) => this.#copyVersions(source, writer, layout, options), options.signal);
      await this.#image.noteComplete();
    }, options.signal);
  }

  /** An image never shrinks. So each snapshot notes its own size, and the last version gets the present disks. */
  #copyVersions(source: VolumeStore, writer: ImageWriter, layout: Volume, options: CopyOptions): Promise<void> {
    return forEachVersion(source, options, async (view, snapshot, copying) => {
      await writer.grow(view.bytes);
      const diskMib = mibOf(await writer.size());
      const viewMib = mibOf(view.bytes);
      const segments =
        snapshot === null ? segmentsOf({ ...layout, diskMib }, undefined, viewMib) : plainSegments(viewMib, diskMib);
      await copySegments(view, writer, segments, copying);
      await view.check();
      if (snapshot === null) return;
      const { name, createdMs, bytes, description } = snapshot;
      await this.#snapshots.take(name, { createdMs, bytes, description });
    });
  }

  /** Checks that this worker may make a change that needs no fencing epoch. */
  #requireRight(): ReturnType<ImageRecord["requireClaim"]> {
    this.#record.requireRight();
    return this.#record.requireClaim();
  }

  /** Runs `run` with exclusive write access to the image, after undoing any unfinished replacement. */
  async #inFencingEpoch<T>(run: (work: ImageWork) => Promise<T>, signal?: AbortSignal): Promise<T> {
    const work = await this.#begin(signal);
    try {
      await undoOpenReplacement(work);
      return await run(work);
    } finally {
      work.fencingEpoch.end();
    }
  }

  async #begin(signal: AbortSignal | undefined): Promise<ImageWork> {
    const fencingEpoch = await this.#record.begin(signal);
    return {
      image: this.#image,
      serverOptions: this.#serverOptions,
      record: this.#record,
      snapshots: this.#snapshots,
      fencingEpoch,
    };
  }
}
