/**
 * Says where an image gets the content of each of its ranges in a rollback. A file is fitted before it replaces the
 * volume (`rollback-layout.ts`). An image is changed in place and never shrinks, so each disk goes straight to the
 * range that it has now.
 */

import { rangeIn, transfersOf } from "../../core/state-machine/model/disks/snapshot-layout.ts";
import { disksOf, nvramMib, type Range, type Volume } from "../../core/state-machine/model/disks/volume-layout.ts";

/** A range of the image. It gets the content that the source has at `fromMib`, or zeros. */
export interface Segment extends Range {
  readonly fromMib: number | null;
}

/**
 * The source has `sourceMib` and the disks `saved`, if these are known. The image has the disks `present`. A disk that
 * is newer than the source keeps its content, so it has no segment.
 */
export function segmentsOf(present: Volume, saved: Volume | undefined, sourceMib: number): readonly Segment[] {
  const transfers = saved === undefined ? [] : transfersOf(present, saved);
  const kept: Range[] = [];
  const copied: Segment[] = [];
  const copy = (to: Range, from: Range): void => {
    const diskMib = Math.min(to.diskMib, from.diskMib, sourceMib - from.offsetMib);
    if (diskMib > 0) copied.push({ offsetMib: to.offsetMib, diskMib, fromMib: from.offsetMib });
  };
  for (const disk of disksOf(present)) {
    const transfer = transfers.find(({ toMib }) => toMib === disk.offsetMib);
    if (transfer?.source === "volume") kept.push(disk);
    else copy(disk, rangeIn(transfer?.disk ?? disk, sourceMib));
  }
  if (present.nvram !== undefined) {
    const nvram = { ...present.nvram, diskMib: nvramMib };
    copy(nvram, nvram);
  }
  return [...copied, ...zerosBetween([...copied, ...kept], present.diskMib)].sort(byOffset);
}

/** Returns segments that copy the source unchanged, and zero the rest of the image. */
export function plainSegments(sourceMib: number, imageMib: number): readonly Segment[] {
  const whole = { offsetMib: 0, diskMib: sourceMib, fromMib: 0 };
  return [whole, ...zerosBetween([whole], imageMib)];
}

function zerosBetween(ranges: readonly Range[], endMib: number): readonly Segment[] {
  const zeros: Segment[] = [];
  let at = 0;
  for (const { offsetMib, diskMib } of [...ranges.toSorted(byOffset), { offsetMib: endMib, diskMib: 0 }]) {
    if (offsetMib > at) zeros.push({ offsetMib: at, diskMib: offsetMib - at, fromMib: null });
    at = offsetMib + diskMib;
  }
  return zeros;
}

function byOffset(one: Range, other: Range): number {
  return one.offsetMib - other.offsetMib;
}
