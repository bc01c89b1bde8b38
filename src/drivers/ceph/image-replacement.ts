/**
 * Replaces the content of an image in place, for a rollback or a restore. No guest may start from a mixture:
 *
 *     admit ── snapshot `before-…` ── entry: open ── copy ── flush ── entry: closed
 *
 * The cluster admits no guest while a replacement is open. An epoch that finds it open copies the snapshot back. The
 * metadata repeats both entries, for a cluster that is recovered with an older row.
 */

import { layoutOf } from "../../core/state-machine/model/disks/snapshot-layout.ts";
import { ignore } from "../../base/os/expected-errors.ts";
import type { Volume } from "../../core/state-machine/model/disks/volume-layout.ts";
import { chunkBytes } from "../disks/volumes/chunk-reader.ts";
import { fitVolume } from "../disks/volumes/volume-fitting.ts";
import { type CopyOptions, existingSnapshot } from "../disks/snapshots/volume-snapshots.ts";
import type { Replacement } from "../disks/volumes/volume-store.ts";
import { type ContentSource, copySegments } from "./content-copy.ts";
import { plainSegments, type Segment } from "./content-plan.ts";
import { requireRelocated } from "./image-fitting.ts";
import { ImageWriter, type WriterSite } from "./image-writer.ts";
import type { RbdImage } from "./rbd-image.ts";
import type { ImagePointInTimeView, RbdSnapshots } from "./rbd-snapshots.ts";

/** Access to an image during one fencing epoch. */
export interface ImageWork extends WriterSite {
  readonly snapshots: RbdSnapshots;
}

export interface NewContent {
  /** Called when the image has the present disks, and no other process can write it. */
  readonly source: () => Promise<ContentSource>;
  readonly segments: (present: Volume) => readonly Segment[];
  /** Throws if the source has changed while it was read. */
  readonly check: () => Promise<void>;
}

/** Must not be called while another replacement is open. */
export async function replaceContent(
  work: ImageWork,
  content: NewContent,
  replacement: Replacement,
  options: CopyOptions,
): Promise<void> {
  const { fencingEpoch, snapshots } = work;
  const { former } = replacement;
  if ((await snapshots.list()).some(({ name }) => name === former)) throw existingSnapshot(former);
  const replace = async (writer: ImageWriter): Promise<void> => {
    // Relocate the disks first. The image size then stays constant, so undoing the replacement is a plain copy.
    const layout = layoutOf(replacement.present());
    await work.record.keepLayout(layout);
    await requireRelocated(writer, writer.data, layout, await writer.size());
    await fitVolume(writer, layout);
    const bytes = await writer.size();
    const source = await content.source();
    replacement.announce();
    await snapshots.take(former, { createdMs: Date.now(), bytes, description: { layout, bytes } });
    await fencingEpoch.commit({ kind: "shared-replace", snapshot: former });
    await copyAndClose(work, former, async () => {
      await copySegments(source, writer, content.segments(layout), options);
      await content.check();
    });
  };
  try {
    await ImageWriter.use(work, replace, options.signal);
  } catch (error) {
    await undoOpenReplacement(work).catch(ignore("POOL_UNAVAILABLE")); // the next epoch tries again
    throw error;
  }
}

export async function undoOpenReplacement(work: ImageWork): Promise<void> {
  const { image, record, snapshots } = work;
  if (record.row().replacing === undefined) return;
  await ImageWriter.use(work, async (writer) => {
    // Read the row again: this daemon may have been frozen. The admission proves that its fencing epoch is current.
    const { replacing: before } = record.row();
    if (before === undefined) return;
    const view = await snapshots.open(before);
    try {
      const source = await ownSnapshot(image, view, before);
      const segments = plainSegments(Math.ceil(view.bytes / chunkBytes), (await writer.size()) / chunkBytes);
      await copyAndClose(work, before, async () => {
        await copySegments(source, writer, segments, { onBytes: () => undefined });
        await view.check();
      });
    } finally {
      await view.release();
    }
  });
}

/** Returns a snapshot of the image with the chunks that have changed since. */
export async function ownSnapshot(image: RbdImage, view: ImagePointInTimeView, name: string): Promise<ContentSource> {
  return { ...(await view.source()), differing: await image.chunks({ since: name }) };
}

async function copyAndClose(
  { record, fencingEpoch }: ImageWork,
  before: string,
  copy: () => Promise<void>,
): Promise<void> {
  const number = await record.noteCopy(before);
  await copy();
  await record.noteDone(number);
  await fencingEpoch.commit({ kind: "shared-replaced" });
}
