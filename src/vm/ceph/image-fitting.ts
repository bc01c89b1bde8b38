/** Prepares an image for a guest. Most starts need no change, and then no writer is admitted. */

import type { PcSettings } from "../../machine/model/pc-settings.ts";
import { gapsOf, relocationsOf, type Volume } from "../../machine/model/volume-layout.ts";
import { chunkBytes } from "../chunk-reader.ts";
import { findUnusedVariables, prepareVariables } from "../uefi-variables.ts";
import { fitVolume } from "../volume-fitting.ts";
import { isZero } from "../volume-transfer.ts";
import type { ChunkSet } from "./chunk-set.ts";
import { clearSegments } from "./content-copy.ts";
import { ImageReader } from "./image-reader.ts";
import { ImageWriter, type WriterSite } from "./image-writer.ts";

/** No replacement is open. */
export async function fitImage(site: WriterSite, layout: Volume & PcSettings): Promise<void> {
  const { image, place } = site;
  const bytes = await image.size();
  if (relocationsOf(layout, bytes / chunkBytes).length === 0) {
    if (bytes < layout.diskMib * chunkBytes) await image.grow(layout.diskMib * chunkBytes);
    const reader = new ImageReader(image, place);
    const needsWriter = async (): Promise<boolean> =>
      (await findUnusedVariables(reader, layout)) !== null ||
      (gapsOf(layout).length > 0 && hasDataInGaps(reader, await image.chunks(), layout));
    if (!(await needsWriter().finally(() => reader.close()))) return;
  }
  await ImageWriter.use(site, async (device) => {
    await fitVolume(device, layout);
    await prepareVariables(device, layout);
    await clearSegments(
      device,
      gapsOf(layout).map((gap) => ({ ...gap, fromMib: null })),
    );
  });
}

/** An object of Ceph that a gap shares with a disk stays, so its chunks are read. */
async function hasDataInGaps(reader: ImageReader, data: ChunkSet, layout: Volume): Promise<boolean> {
  const chunk = Buffer.alloc(chunkBytes);
  for (const { offsetMib, diskMib } of gapsOf(layout))
    for (let place = data.next(offsetMib); place < offsetMib + diskMib; place = data.next(place + 1)) {
      await reader.read(chunk, place * chunkBytes);
      if (!isZero(chunk)) return true;
    }
  return false;
}
