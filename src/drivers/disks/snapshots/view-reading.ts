/** Limits what backups, snapshots and clones read of a point-in-time view. */

import { gapsOf, type Volume } from "../../../core/state-machine/model/disks/volume-layout.ts";
import { chunkBytes, lengthOf, zeros, isZero } from "../volumes/chunk-reader.ts";
import type { PointInTimeView } from "./point-in-time-view.ts";
import { forDraft, punchRanges, removeFile } from "../permits/destructive-calls.ts";

/** Reading this many chunks of zeros is faster than searching for holes. */
const toleratedZeroChunks = 64;

/** Shows the ranges of deleted disks as holes, also if their worker has not freed them yet. */
export function withoutDeletedDisks<View extends PointInTimeView>(view: View, layout: Volume): View {
  const gaps = gapsOf(layout, view.bytes / chunkBytes);
  if (gaps.length === 0) return view;
  const endOfGap = (chunkIndex: number): number | undefined => {
    const gap = gaps.find(({ offsetMib, diskMib }) => offsetMib <= chunkIndex && chunkIndex < offsetMib + diskMib);
    return gap && gap.offsetMib + gap.diskMib;
  };
  const read: PointInTimeView["read"] = async (chunkIndex, total) =>
    endOfGap(chunkIndex) === undefined ? view.read(chunkIndex, total) : zeros.subarray(0, lengthOf(chunkIndex, total));
  const nextData = async (from: number): Promise<number> => {
    const chunkIndex = endOfGap(from) ?? from;
    const found = (await view.nextData?.(chunkIndex)) ?? chunkIndex;
    return endOfGap(found) === undefined ? found : nextData(found);
  };
  const reflinkTo = async (path: string): Promise<boolean> => {
    if ((await view.reflinkTo?.(path)) !== true) return false;
    if (await punchRanges(forDraft(path), path, gaps)) return true;
    await removeFile(forDraft(path), path);
    return false;
  };
  return { ...view, read, nextData, ...(view.reflinkTo && { reflinkTo }) };
}

/** Hides what another program has appended to a file. */
export function withinBytes(view: PointInTimeView, bytes: number): PointInTimeView {
  const { reflinkTo: _, ...copied } = view;
  return bytes >= view.bytes ? view : { ...copied, bytes };
}

/**
 * Reads dirty chunks without searching for holes, which is expensive while a guest writes (`base/os/holes.ts`). But a
 * discard also makes chunks dirty, such as all free space after `fstrim`. So the search is used while most of the
 * chunks that were read are zeros.
 */
export function guidedByBitmaps<View extends PointInTimeView>(view: View): View {
  const { changed, nextData } = view;
  if (changed === undefined || nextData === undefined) return view;
  const isDirty = (chunkIndex: number): boolean => ((changed[chunkIndex >> 3] ?? 0) & (1 << (chunkIndex & 7))) !== 0;
  let surplusOfZeros = 0;
  return {
    ...view,
    async read(chunkIndex, total) {
      const chunk = await view.read(chunkIndex, total);
      surplusOfZeros += isZero(chunk) ? 1 : -1;
      return chunk;
    },
    nextData: async (chunkIndex) =>
      isDirty(chunkIndex) && surplusOfZeros < toleratedZeroChunks ? chunkIndex : nextData(chunkIndex),
  } satisfies PointInTimeView;
}
