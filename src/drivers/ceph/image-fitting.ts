/** Prepares an image for a guest. Most starts need no change, and then no writer is admitted. */

import { UserError } from "../../base/errors.ts";
import type { PcSettings } from "../../core/state-machine/model/vms/pc-settings.ts";
import { rangeIn } from "../../core/state-machine/model/disks/snapshot-layout.ts";
import {
  disksOf,
  gapsOf,
  type Range,
  relocationsOf,
  type Volume,
} from "../../core/state-machine/model/disks/volume-layout.ts";
import type { BlockDevice } from "../disks/volumes/block-device.ts";
import { chunkBytes, isZero } from "../disks/volumes/chunk-reader.ts";
import { findUnusedVariables, prepareVariables } from "../disks/volumes/uefi-variables.ts";
import { fitVolume } from "../disks/volumes/volume-fitting.ts";
import type { ChunkSet } from "./chunk-set.ts";
import { clearSegments } from "./content-copy.ts";
import { ImageReader } from "./image-reader.ts";
import { ImageWriter, type WriterSite } from "./image-writer.ts";

type Reader = Pick<BlockDevice, "read">;

/** Must not be called while a replacement is in progress (`image-replacement.ts`). */
export async function fitImage(site: WriterSite, layout: Volume & PcSettings): Promise<void> {
  const { image, serverOptions, record } = site;
  await record.keepLayout(layout);
  const bytes = await image.size();
  if (relocationsOf(layout, bytes / chunkBytes).length === 0) {
    if (bytes < layout.diskMib * chunkBytes) await image.grow(layout.diskMib * chunkBytes);
    const reader = new ImageReader(image, serverOptions);
    const needsWriter = async (): Promise<boolean> =>
      (await findUnusedVariables(reader, layout)) !== null ||
      (gapsOf(layout).length > 0 && hasData(reader, await image.chunks(), gapsOf(layout)));
    if (!(await needsWriter().finally(() => reader.close()))) return;
  }
  await ImageWriter.use(site, async (device) => {
    await requireRelocated(device, device.data, layout, bytes);
    await fitVolume(device, layout);
    await prepareVariables(device, layout);
    await clearSegments(
      device,
      gapsOf(layout).map((gap) => ({ ...gap, fromMib: null })),
    );
  });
}

/** The image size implies which disks were relocated. Throws if a manual `rbd resize` has made that untrue. */
export async function requireRelocated(reader: Reader, data: ChunkSet, layout: Volume, bytes: number): Promise<void> {
  for (const disk of disksOf(layout)) {
    const left = (disk.former ?? []).filter(({ untilMib }) => untilMib * chunkBytes <= bytes);
    if (!(await hasData(reader, data, left)) || (await hasData(reader, data, [rangeIn(disk, bytes / chunkBytes)])))
      continue;
    const message = `the disk ${disk.name} has its data only at its former place in the image, so the image is left alone`;
    throw new UserError("CONFLICT", message, {
      next: "Another program has enlarged the image in Ceph. Save it with `rbd export`, and import the disk as a new VM.",
    });
  }
}

/** Reads the chunks, because a Ceph object that spans two ranges stays allocated when one range is zeroed. */
async function hasData(reader: Reader, data: ChunkSet, ranges: readonly Range[]): Promise<boolean> {
  const chunk = Buffer.alloc(chunkBytes);
  for (const { offsetMib, diskMib } of ranges)
    for (
      let chunkIndex = data.next(offsetMib);
      chunkIndex < offsetMib + diskMib;
      chunkIndex = data.next(chunkIndex + 1)
    ) {
      await reader.read(chunk, chunkIndex * chunkBytes);
      if (!isZero(chunk)) return true;
    }
  return false;
}
