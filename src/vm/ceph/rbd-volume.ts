/** A volume and its snapshots as one image in Ceph, which all workers of the pool reach. */

import { stat } from "node:fs/promises";

import { assert } from "../../base/assert.ts";
import { UserError } from "../../base/errors.ts";
import { SerialQueues } from "../../base/serial-queue.ts";
import type { Damage } from "../../machine/model/damage-record.ts";
import type { PcSettings } from "../../machine/model/pc-settings.ts";
import { imageOffsetMib, type Volume } from "../../machine/model/volume-layout.ts";
import { chunkBytes } from "../chunk-reader.ts";
import type { RunDir } from "../driver.ts";
import { type AtPoint, type HeldVolume, startedMeanwhile } from "../held-volume.ts";
import type { NewVolume } from "../incoming-volume.ts";
import type { CopyOptions, VolumeSnapshot } from "../volume-snapshots.ts";
import type { ArrivedVolume, ImageDisk, Replacement, Rollback, VolumeDraft, VolumeStore } from "../volume-store.ts";
import { forEachVersion } from "../volume-versions.ts";
import { copyImageDisk, copySegments } from "./content-copy.ts";
import { plainSegments, segmentsOf } from "./content-plan.ts";
import { rbdNode, writeClientFiles } from "./image-client.ts";
import { fitImage } from "./image-fitting.ts";
import { ImageReader } from "./image-reader.ts";
import type { ImageRecord } from "./image-record.ts";
import { copyBack, type ImageParts, ownSnapshot, replaceContent, undoOpenReplacement } from "./image-replacement.ts";
import type { ServerPlace } from "./image-server.ts";
import { ImageWriters } from "./image-writers.ts";
import { RbdDraft } from "./rbd-draft.ts";
import type { RbdImage } from "./rbd-image.ts";
import { RbdSnapshots } from "./rbd-snapshots.ts";

/** By image. A second writer of this daemon would fence the first. */
const changes = new SerialQueues<string>();

const mibOf = (bytes: number): number => Math.ceil(bytes / chunkBytes);

export class RbdVolume implements VolumeStore {
  readonly isShared = true;
  readonly #dir: RunDir;
  readonly #image: RbdImage;
  readonly #place: ServerPlace;
  readonly #parts: ImageParts;

  constructor(dir: RunDir, image: RbdImage, record: ImageRecord, place: ServerPlace) {
    this.#dir = dir;
    this.#image = image;
    this.#place = place;
    const writers = new ImageWriters(image, record, place);
    this.#parts = { image, record, writers, snapshots: new RbdSnapshots(image, place) };
  }

  async exists(): Promise<boolean> {
    return (await this.#image.state()) === "complete";
  }

  size(): Promise<number> {
    return this.#image.size();
  }

  /** Ceph checks the content itself. */
  async inspect(): Promise<Damage | null> {
    return (await this.exists())
      ? null
      : { kind: "missing", detail: `the image ${this.#image.spec} is missing in Ceph` };
  }

  makeFromImage(layout: Volume, disk: ImageDisk): Promise<void> {
    return this.#change(async () => {
      if (await this.exists()) return;
      await this.#create();
      const offsetMib = imageOffsetMib(layout);
      await this.#image.grow(offsetMib * chunkBytes + (await stat(disk.path)).size);
      await this.#parts.writers.write(async (device) => {
        // This daemon may have been frozen, while another one has made the image and run its guest.
        if (await this.exists()) return;
        await copyImageDisk(disk, device, offsetMib);
        await this.#image.noteComplete();
      });
    });
  }

  fit(layout: Volume & PcSettings): Promise<void> {
    return this.#change(async () => {
      if (layout.diskMib === 0) return;
      if (!(await this.exists())) await this.#makeEmpty(layout);
      await this.#settle();
      await fitImage(this.#parts, this.#place, layout);
    });
  }

  /** No disk has content yet, so none needs to be relocated. */
  async #makeEmpty({ diskMib }: Volume): Promise<void> {
    await this.#create();
    if ((await this.size()) > 0 && !(await this.exists()))
      throw new UserError("WRONG_STATE", `the image ${this.#image.spec} in Ceph has not got all its content yet`);
    await this.#image.noteComplete();
    await this.#image.grow(diskMib * chunkBytes);
  }

  async #create(): Promise<void> {
    const { record } = this.#parts;
    if (record.isMade())
      throw new UserError("DISK_FAILED", `the image ${this.#image.spec} is missing in Ceph`, {
        next: "Look for it with `rbd trash ls`, or restore a backup as a new VM.",
      });
    record.beginMaking();
    await this.#image.create();
  }

  /** Afterwards the image is no mixture, and nothing is left of a former worker or daemon. */
  async #settle(): Promise<void> {
    await this.#parts.writers.fence();
    await undoOpenReplacement(this.#parts);
    await this.releaseFormerHolds();
  }

  async read(position: number, length: number): Promise<Buffer> {
    const data = Buffer.alloc(length);
    const reader = new ImageReader(this.#image, this.#place);
    await reader.read(data, position).finally(() => reader.close());
    return data;
  }

  write(position: number, data: Uint8Array): Promise<void> {
    return this.#change(() =>
      this.#parts.writers.write(async (device) => {
        await copyBack(this.#parts, device);
        await device.write(data, position);
      }),
    );
  }

  grow(bytes: number): Promise<void> {
    return this.#image.grow(bytes);
  }

  /** A second writer would fence the guest. */
  async freeUnused(): Promise<void> {}

  remove(): Promise<void> {
    return this.#change(async () => {
      this.#parts.record.beginDeletion();
      await this.#parts.writers.fence();
      await this.#image.remove();
    });
  }

  grantAccess(): Promise<void> {
    return writeClientFiles(this.#dir, this.#image);
  }

  blockNode(): object {
    return rbdNode(this.#image);
  }

  /** The hold is a snapshot, so the VM may start while it is read. */
  hold(isInUse: () => boolean): Promise<HeldVolume> {
    return this.#change(async () => {
      // The fence reads the row in this same turn, so it cannot hit a guest that starts later.
      if (isInUse()) throw startedMeanwhile();
      await this.#settle();
      return this.#parts.snapshots.hold();
    });
  }

  async holdRunning(atPoint: AtPoint): Promise<HeldVolume> {
    await this.releaseFormerHolds();
    return this.#parts.snapshots.hold(atPoint);
  }

  releaseFormerHolds(): Promise<void> {
    return this.#parts.snapshots.removeFormerHolds();
  }

  listSnapshots(): Promise<readonly VolumeSnapshot[]> {
    return this.#parts.snapshots.list();
  }

  async createSnapshot(name: string, held: HeldVolume, options: CopyOptions & { readonly layout: Volume }) {
    const { layout, onBytes, signal } = options;
    assert(held.keepAs !== undefined, "a snapshot is made of a hold of the same volume");
    await held.check();
    signal?.throwIfAborted();
    await held.keepAs(name, { layout, bytes: held.bytes });
    onBytes(held.bytes, held.bytes);
  }

  holdSnapshot(name: string): Promise<HeldVolume> {
    return this.#parts.snapshots.open(name);
  }

  removeSnapshot(name: string, createdMs?: number): Promise<void> {
    return this.#change(async () => {
      if (this.#parts.record.replacement() === name) await undoOpenReplacement(this.#parts);
      await this.#parts.snapshots.remove(name, createdMs);
    });
  }

  async rollBack(rollback: Rollback): Promise<readonly string[]> {
    const { snapshot, saved } = rollback;
    if (typeof snapshot !== "string")
      throw new UserError("WRONG_STATE", "the snapshot is a file of another worker, and the disks are in Ceph", {
        next: "Clone the VM from that snapshot instead.",
      });
    const held = await this.#parts.snapshots.open(snapshot);
    const content = {
      source: () => ownSnapshot(this.#image, held, snapshot),
      segments: (present: Volume) => segmentsOf(present, saved, mibOf(held.bytes)),
      check: () => held.check(),
    };
    await this.#change(() => replaceContent(this.#parts, content, rollback, rollback)).finally(() => held.release());
    return [];
  }

  async receive(wanted: NewVolume): Promise<VolumeDraft> {
    await this.#create();
    return RbdDraft.open(this.#parts, wanted);
  }

  async replace(arrived: ArrivedVolume, replacement: Replacement): Promise<void> {
    assert(arrived.kind === "held", "the new content of a volume arrives in its own pool");
    const { volume } = arrived;
    const content = {
      source: async () => volume,
      segments: (present: Volume) => segmentsOf(present, undefined, mibOf(volume.bytes)),
      check: () => volume.check(),
    };
    await this.#change(() => replaceContent(this.#parts, content, replacement, { onBytes: () => undefined }));
  }

  /** An image never shrinks, so it has the size of the largest version. The note of a snapshot has its own size. */
  copyFrom(source: VolumeStore, layout: Volume, options: CopyOptions): Promise<void> {
    return this.#change(async () => {
      if (await this.exists()) throw new UserError("CONFLICT", `the image ${this.#image.spec} is not empty`);
      await this.#create();
      await this.#image.grow(layout.diskMib * chunkBytes);
      await this.#parts.writers.write(async (device) => {
        await forEachVersion(source, options, async (held, snapshot, copying) => {
          await device.grow(held.bytes);
          const imageMib = mibOf(await device.size());
          const heldMib = mibOf(held.bytes);
          const segments =
            snapshot === null
              ? segmentsOf({ ...layout, diskMib: imageMib }, undefined, heldMib)
              : plainSegments(heldMib, imageMib);
          await copySegments(held, device, segments, copying);
          await held.check();
          if (snapshot === null) return;
          const { name, createdMs, bytes, description } = snapshot;
          await this.#parts.snapshots.take(name, { createdMs, bytes, description });
        });
        await this.#image.noteComplete();
      }, options.signal);
    });
  }

  #change<T>(work: () => Promise<T>): Promise<T> {
    return changes.run(this.#place.directory + this.#image.spec, work);
  }
}
