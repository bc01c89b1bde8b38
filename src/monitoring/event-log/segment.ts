/**
 * A segment has all events of a range of the Raft log. Indexes keep growing across a recovery of the cluster, so they
 * order the whole event log.
 */

import type { ShownEvent } from "../../core/state-machine/state/events.ts";

/** The entries after the index `after`, up to and including `upTo`. */
export interface IndexRange {
  readonly after: number;
  readonly upTo: number;
}

export interface Segment extends IndexRange {
  /** The earliest and the latest time of its events. Both are 0 if it has none. */
  readonly fromMs: number;
  readonly toMs: number;
}

export interface SegmentContent extends IndexRange {
  readonly events: readonly ShownEvent[];
}

/** A segment in memory. */
export type LoadedSegment = Segment & SegmentContent;

export function segmentOf({ after, upTo, events }: SegmentContent): LoadedSegment {
  const times = events.map(({ timeMs }) => Math.floor(timeMs));
  if (times.length === 0) return { after, upTo, events, fromMs: 0, toMs: 0 };
  return { after, upTo, events, fromMs: Math.min(...times), toMs: Math.max(...times) };
}

export function overlaps(one: IndexRange, other: IndexRange): boolean {
  return one.after < other.upTo && other.after < one.upTo;
}

/** Returns the part of `content` within `range`. They must overlap. */
export function clipped(content: SegmentContent, range: IndexRange): SegmentContent {
  const after = Math.max(content.after, range.after);
  const upTo = Math.min(content.upTo, range.upTo);
  return { after, upTo, events: content.events.filter(({ index }) => index > after && index <= upTo) };
}

/** Returns the parts of `range` that no segment covers. The segments are in order, and do not overlap. */
export function holesIn(segments: readonly IndexRange[], range: IndexRange): readonly IndexRange[] {
  const holes: IndexRange[] = [];
  let { after } = range;
  for (const segment of segments) {
    if (segment.after >= range.upTo) break;
    if (segment.after > after) holes.push({ after, upTo: segment.after });
    after = Math.max(after, segment.upTo);
  }
  return after < range.upTo ? [...holes, { after, upTo: range.upTo }] : holes;
}

/** Returns the position of the first segment that ends after `index`, or the length of the list. */
export function positionAfter(segments: readonly IndexRange[], index: number): number {
  let low = 0;
  let high = segments.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((segments[middle] as IndexRange).upTo > index) high = middle;
    else low = middle + 1;
  }
  return low;
}
