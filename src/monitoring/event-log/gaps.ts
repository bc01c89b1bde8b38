/** Describes the missing parts of the event log. */

import { latestDeletion, type Notes } from "./notes.ts";
import { type IndexRange, overlaps, positionAfter, type Segment } from "./segment.ts";

export const gapTexts = {
  expired: "the events were older than the retention (--audit-retention), and were deleted",
  budget: "the events were deleted to keep the history within its budget (--event-budget)",
  damaged: "the file with these events is damaged or was removed, and no voter that answers has a copy",
  copying: "this voter is still copying these events from the others",
  missing: "no voter that answers has these events; they may be older than the history of this cluster",
  recovered: "the cluster was recovered or restored; events that its data lacked at that time are lost",
  unconfirmed: "no leader has confirmed that this voter has the latest events",
} as const;

export type GapReason = keyof typeof gapTexts;

/** If `after` equals `upTo`, the missing entries have no index in the present log. */
export interface Gap extends IndexRange {
  readonly reason: GapReason;
  /** The missing events are between these times. */
  readonly fromMs: number;
  readonly toMs: number;
}

export interface GapCauses {
  readonly notes: Notes;
  readonly damaged: readonly IndexRange[];
  readonly isCopying: boolean;
  readonly nowMs: number;
}

/** Explains a range that no segment covers. */
export function gapsOfHole(hole: IndexRange, segments: readonly Segment[], causes: GapCauses): readonly Gap[] {
  const { notes, damaged, isCopying, nowMs } = causes;
  const position = positionAfter(segments, hole.after);
  const fromMs = segments.slice(0, position).findLast(hasEvents)?.toMs ?? 0;
  const toMs = segments.slice(position).find(hasEvents)?.fromMs ?? nowMs;
  const other = isCopying ? "copying" : damaged.some((range) => overlaps(range, hole)) ? "damaged" : "missing";
  const deletion = isCopying ? notes.deleted : latestDeletion(notes.deleted, notes.deletedElsewhere);
  if (deletion === null || deletion.upTo <= hole.after) return [gap(other, hole, fromMs, toMs)];
  if (deletion.upTo >= hole.upTo) return [gap(deletion.reason, hole, fromMs, Math.min(toMs, deletion.toMs))];
  return [
    gap(deletion.reason, { after: hole.after, upTo: deletion.upTo }, fromMs, deletion.toMs),
    gap(other, { after: deletion.upTo, upTo: hole.upTo }, deletion.toMs, toMs),
  ];
}

/** Each recovery may have lost the last entries of the epoch before it. */
export function gapsOfRecoveries({ epochs }: Notes): readonly Gap[] {
  return epochs.flatMap(({ index, recovery }) =>
    recovery === null ? [] : [gap("recovered", { after: index - 1, upTo: index - 1 }, recovery.fromMs, recovery.toMs)],
  );
}

/** A clock that was corrected can reverse the times. */
export function gap(reason: GapReason, { after, upTo }: IndexRange, oneMs: number, otherMs: number): Gap {
  return { reason, after, upTo, fromMs: Math.min(oneMs, otherMs), toMs: Math.max(oneMs, otherMs) };
}

function hasEvents({ toMs }: Segment): boolean {
  return toMs > 0;
}
