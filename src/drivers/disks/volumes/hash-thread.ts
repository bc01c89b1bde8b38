/** The thread of `file-hashes.ts`. Two readers take turns: one reads its block while that of the other is hashed. */

import { hash } from "node:crypto";
import { hashBytes } from "../../../base/os/disk-section.ts";
import { reportedElsewhere } from "../../../base/os/expected-errors.ts";
import { serveTasks } from "../../../base/os/thread-task.ts";
import { blockBytes, chunkBytes, ChunkReader, isZero } from "./chunk-reader.ts";

export interface HashTask {
  readonly path: string;
  /** In ascending order. */
  readonly chunkIndexes: readonly number[];
  readonly total: number;
}

serveTasks(async ({ path, chunkIndexes, total }: HashTask): Promise<Uint8Array> => {
  const hashes = new Uint8Array(chunkIndexes.length * hashBytes);
  const blocks = [...Map.groupBy(chunkIndexes, (index) => Math.floor((index * chunkBytes) / blockBytes)).values()];
  await using one = await ChunkReader.open(path);
  await using other = await ChunkReader.open(path);
  const fill = async (at: number): Promise<ChunkReader> => {
    const reader = at % 2 === 0 ? one : other;
    const first = blocks[at]?.[0];
    if (first !== undefined) await reader.read(first, total);
    return reader;
  };
  let slot = 0;
  let filling = fill(0);
  for (const [at, block] of blocks.entries()) {
    const reader = await filling;
    filling = fill(at + 1);
    filling.catch(reportedElsewhere); // in the next round
    for (const chunkIndex of block) {
      const chunk = await reader.read(chunkIndex, total);
      if (!isZero(chunk)) hashes.set(hash("sha256", chunk, "buffer"), slot * hashBytes);
      slot += 1;
    }
  }
  return hashes;
});
