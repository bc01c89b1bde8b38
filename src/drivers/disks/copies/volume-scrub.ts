/**
 * Compares a volume with its replica while the guest writes both. A chunk may differ because it was written between the
 * two reads. So it counts as damaged only if it still differs while the guest stands still.
 */

import { stat } from "node:fs/promises";
import { setTimeout as delay } from "node:timers/promises";

import { UserError } from "../../../base/errors.ts";
import { fallBack } from "../../../base/os/expected-errors.ts";
import { gapsOf, type Volume } from "../../../core/state-machine/model/disks/volume-layout.ts";
import { sectionChunks, slotOf } from "../../../base/os/disk-section.ts";
import { chunkBytes, type DataList } from "../volumes/chunk-reader.ts";
import type { VmLink } from "../../driver.ts";
import { hashesAt, isEqual, listDataAt } from "../volumes/volume-transfer.ts";

/** Chunks in one request: while the guest runs, and while it stands still. */
export const scrubChunks = { running: 64, still: 4 } as const;
/** Comparisons of a chunk before the guest is paused. Most chunks that are being written match in one of them. */
const attempts = 3;
const pauseMs = 100;

export interface Scrub {
  readonly path: string;
  readonly link: Pick<VmLink, "amongDisks" | "whilePaused">;
  /** Returns the hashes of these chunks of the copy. With `isUrgent`, the guest waits for the answer. */
  readonly hashesOfCopy: (chunkIndexes: readonly number[], isUrgent: boolean) => Promise<Uint8Array>;
  /** Lists the data of the copy from chunk `first` on. */
  readonly dataOfCopy: (first: number) => Promise<DataList>;
  /** Returns the disks that the VM has by the latest entry of the log. */
  readonly latestLayout: () => Promise<Volume>;
  readonly signal: AbortSignal;
  /** The chunk at which an earlier scrub has stopped. */
  readonly first: number;
  /** Called when all chunks before `next` are compared. */
  readonly onProgress: (next: number) => Promise<void>;
  /** Called if a part of the own file cannot be read. The scrub continues behind it. */
  readonly onUnreadable: (error: Error) => Promise<void>;
}

class OwnFileError extends Error {}

/** Returns the index of the first chunk that is damaged in either file, or null. Sleeps as long as it has read. */
export async function findDamage(scrub: Scrub): Promise<number | null> {
  const chunks = Math.ceil((await stat(scrub.path)).size / chunkBytes);
  for (let first = scrub.first; first < chunks;) {
    const { places, until } = await dataOfBoth(scrub, first, chunks);
    for (let at = 0; first < until; at += scrubChunks.running) {
      const beganMs = performance.now();
      const damaged = await compare(scrub, places.slice(at, at + scrubChunks.running));
      if (damaged !== null) return damaged;
      first = places[at + scrubChunks.running] ?? until;
      await scrub.onProgress(first);
      await delay(performance.now() - beganMs, undefined, { signal: scrub.signal });
    }
  }
  return null;
}

/** Lists the next chunks that are not holes in both files. Without both lists, it lists every chunk. */
async function dataOfBoth(scrub: Scrub, first: number, chunks: number): Promise<DataList> {
  const other = await scrub.dataOfCopy(first);
  // If the own file cannot be read, the comparison reports that.
  const own = other.until > first ? await listDataAt(scrub.path, first).catch(fallBack(null)) : null;
  if (own === null || own.until <= first) {
    const count = Math.min(sectionChunks, chunks - first);
    return { places: Array.from({ length: count }, (_, slot) => first + slot), until: first + count };
  }
  const until = Math.min(own.until, other.until);
  const chunkIndexes = [...new Set([...own.places, ...other.places])].filter((chunkIndex) => chunkIndex < until);
  return { places: chunkIndexes.sort((one, two) => one - two), until };
}

async function compare(scrub: Scrub, chunkIndexes: readonly number[]): Promise<number | null> {
  if (chunkIndexes.length === 0) return null;
  try {
    return await damageAmong(scrub, await differing(scrub, chunkIndexes, false));
  } catch (error) {
    if (!(error instanceof OwnFileError)) throw error;
    await scrub.onUnreadable(error);
    return null;
  }
}

async function damageAmong(scrub: Scrub, suspects: readonly number[]): Promise<number | null> {
  const { link, signal } = scrub;
  let chunkIndexes = await amongDisks(scrub, suspects);
  for (let attempt = 1; attempt < attempts && chunkIndexes.length > 0; attempt++) {
    await delay(pauseMs, undefined, { signal });
    chunkIndexes = await differing(scrub, chunkIndexes, false);
  }
  for (let at = 0; at < chunkIndexes.length; at += scrubChunks.still) {
    await delay(pauseMs, undefined, { signal });
    const some = chunkIndexes.slice(at, at + scrubChunks.still);
    const [damaged] = await amongDisks(scrub, await link.whilePaused(() => differing(scrub, some, true)));
    if (damaged !== undefined) return damaged;
  }
  return null;
}

/** Drops the chunks of deleted disks. The replica's worker may free them even before QEMU has detached the disk. */
async function amongDisks(
  { path, link, latestLayout }: Scrub,
  chunkIndexes: readonly number[],
): Promise<readonly number[]> {
  const used = chunkIndexes.length === 0 ? chunkIndexes : await link.amongDisks(chunkIndexes);
  if (used.length === 0) return used;
  const gaps = gapsOf(await latestLayout(), (await stat(path)).size / chunkBytes);
  return used.filter(
    (chunkIndex) => !gaps.some(({ offsetMib, diskMib }) => offsetMib <= chunkIndex && chunkIndex < offsetMib + diskMib),
  );
}

async function differing({ path, hashesOfCopy }: Scrub, chunkIndexes: readonly number[], isUrgent: boolean) {
  const ownHashes = hashesAt(path, chunkIndexes).catch((error: unknown) => {
    throw error instanceof UserError && error.code === "DISK_FAILED" ? new OwnFileError(error.message) : error;
  });
  const [own, other] = await Promise.all([ownHashes, hashesOfCopy(chunkIndexes, isUrgent)]);
  return chunkIndexes.filter((_, slot) => !isEqual(slotOf(own, slot), slotOf(other, slot)));
}
