/** One hash of a part of a volume, so that two workers can compare their files without sending chunks. */

import { createHash } from "node:crypto";
import { stat } from "node:fs/promises";

import { gapsOf, type Volume } from "../../../core/state-machine/model/disks/volume-layout.ts";
import { chunkBytes, ChunkReader } from "../volumes/chunk-reader.ts";
import { hashSection } from "../volumes/volume-transfer.ts";

/**
 * Returns the hash of the chunks from `first` up to, but without, `until`. Written zeros count as holes. So do the
 * ranges of deleted disks, which each worker frees at its own time.
 */
export async function digestOfData(path: string, layout: Volume, first: number, until: number): Promise<Buffer> {
  const { size } = await stat(path);
  const gaps = gapsOf(layout, size / chunkBytes);
  const isDeleted = (chunkIndex: number): boolean =>
    gaps.some(({ offsetMib, diskMib }) => offsetMib <= chunkIndex && chunkIndex < offsetMib + diskMib);
  const digest = createHash("sha256");
  const reader = await ChunkReader.open(path);
  try {
    for (let next = first; next < until;) {
      const section = await hashSection(reader, next, until, size);
      for (const [chunkIndex, sha256] of section.hashes)
        if (!isDeleted(chunkIndex)) digest.update(`${chunkIndex} `).update(sha256);
      next = section.until;
    }
  } finally {
    await reader.close();
  }
  return digest.digest();
}
