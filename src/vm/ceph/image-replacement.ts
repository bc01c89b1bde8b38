/**
 * Replaces the content of an image in place, for a rollback or a restore. No guest may start from a mixture:
 *
 *     admit ── snapshot `before-…` ── entry: open ── copy ── flush ── entry: closed
 *
 * The cluster admits no guest while a replacement is open. Whoever finds it open copies the snapshot back. The metadata
 * repeats both entries, for a cluster that is recovered with an older row.
 */

import { layoutOf } from "../../machine/model/snapshot-layout.ts";
import type { Volume } from "../../machine/model/volume-layout.ts";
import { chunkBytes } from "../chunk-reader.ts";
import { fitVolume } from "../volume-fitting.ts";
import { type CopyOptions, existingSnapshot } from "../volume-snapshots.ts";
import type { Replacement } from "../volume-store.ts";
import { type ContentSource, copySegments } from "./content-copy.ts";
import { plainSegments, type Segment } from "./content-plan.ts";
import type { ImageDevice } from "./image-device.ts";
import type { ImageRecord } from "./image-record.ts";
import type { ImageWriters } from "./image-writers.ts";
import type { RbdImage } from "./rbd-image.ts";
import type { HeldImage, RbdSnapshots } from "./rbd-snapshots.ts";

export interface ImageParts {
  readonly image: RbdImage;
  readonly record: ImageRecord;
  readonly writers: ImageWriters;
  readonly snapshots: RbdSnapshots;
}

export interface NewContent {
  /** Called when no other process can write the image any more. */
  readonly source: () => Promise<ContentSource>;
  readonly segments: (present: Volume) => readonly Segment[];
  /** Throws if the source has changed while it was read. */
  readonly check: () => Promise<void>;
}

export async function replaceContent(
  parts: ImageParts,
  content: NewContent,
  replacement: Replacement,
  options: CopyOptions,
): Promise<void> {
  const { record, writers, snapshots } = parts;
  const { former } = replacement;
  await undoOpenReplacement(parts);
  if ((await snapshots.list()).some(({ name }) => name === former)) throw existingSnapshot(former);
  try {
    await writers.write(async (device) => {
      await copyBack(parts, device);
      // With all disks in their places, the size stays the same until the end. So the way back is a plain copy.
      const layout = replacement.present();
      await fitVolume(device, layout);
      const bytes = await device.size();
      const source = await content.source();
      replacement.announce();
      await snapshots.take(former, { createdMs: Date.now(), bytes, description: { layout: layoutOf(layout), bytes } });
      await record.openReplacement(device.writer.address, former);
      await whileOpen(parts, device, former, async () => {
        await copySegments(source, device, content.segments(layout), options);
        await content.check();
      });
    }, options.signal);
  } catch (error) {
    await undoOpenReplacement(parts).catch(() => undefined); // the next use of the image tries again
    throw error;
  }
}

/** Does nothing, and fences nobody, unless a replacement is open. */
export async function undoOpenReplacement(parts: ImageParts): Promise<void> {
  if (parts.record.replacement() !== null) await parts.writers.write((device) => copyBack(parts, device));
}

/** Only an admitted writer knows that no other one opens or closes a replacement any more. */
export async function copyBack(parts: ImageParts, device: ImageDevice): Promise<void> {
  const before = parts.record.replacement();
  if (before === null) return;
  const held = await parts.snapshots.open(before);
  try {
    const source = await ownSnapshot(parts.image, held, before);
    const segments = plainSegments(Math.ceil(held.bytes / chunkBytes), (await device.size()) / chunkBytes);
    await whileOpen(parts, device, before, async () => {
      await copySegments(source, device, segments, { onBytes: () => undefined });
      await held.check();
    });
  } finally {
    await held.release();
  }
}

/** Returns a snapshot of the image with the chunks that have changed since. */
export async function ownSnapshot(image: RbdImage, held: HeldImage, name: string): Promise<ContentSource> {
  return { ...(await held.source()), differing: await image.chunks({ since: name }) };
}

async function whileOpen(
  { image, record }: ImageParts,
  device: ImageDevice,
  before: string,
  copy: () => Promise<void>,
) {
  const { address, index } = device.writer;
  await image.noteCopy(index, before);
  await copy();
  await image.noteDone(index);
  await record.closeReplacement(address);
}
