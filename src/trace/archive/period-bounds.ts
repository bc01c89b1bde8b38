/** Decides where the traces of a period begin and end, and which of their lines are missing. Lines have no time. */

import type { TraceGap } from "../transfer/trace-period.ts";
import { checkpointCopies, type Copies, type StoredCheckpoint, type Offers, traceCopies } from "./stored-file.ts";

/** Returns the checkpoints that cover no line from `fromMs` on, the latest first. */
export function checkpointsBefore({ checkpoints }: Offers, fromMs: number): readonly Copies<StoredCheckpoint>[] {
  return checkpointCopies(checkpoints)
    .filter(([best]) => best.timeMs <= fromMs)
    .reverse();
}

/**
 * Returns a clock that no line from before `toMs` exceeds, or infinity. For each node, that is the beginning of the
 * file after the first one that ends at `toMs` or later. `offers` must include the files that are being written.
 */
export function clockAfter({ traces }: Offers, toMs: number, members: readonly string[]): number {
  const files = traceCopies(traces).map(([best]) => best);
  const clocks = [...new Set([...members, ...files.map(({ node }) => node)])].map((id) => {
    const own = files.filter(({ node }) => node === id);
    const reaching = own.findIndex(({ timeMs }) => timeMs >= toMs);
    const next = reaching < 0 ? undefined : own[reaching + 1];
    if (next !== undefined) return next.firstClock - 1;
    // If a former member ended before `toMs`, the clocks of the others cover all of its lines that had an effect.
    return reaching < 0 && !members.includes(id) ? (own.at(-1)?.firstClock ?? 0) : Infinity;
  });
  return clocks.length === 0 ? Infinity : Math.max(...clocks);
}

/** The available part of the trace of one node. */
export interface NodeExtent {
  readonly node: string;
  /** The last line before the period. Both numbers are 0 if there is none. */
  readonly before: { readonly seq: number; readonly clock: number };
  /** The files of the period, the oldest first. They do not overlap. */
  readonly files: readonly {
    readonly firstSeq: number;
    readonly lastSeq: number;
    readonly lastClock: number;
    readonly isClosed?: boolean;
  }[];
  /** The number of the first line of a file after the period, if one is known. */
  readonly nextSeq: number | undefined;
  /** Why the node may have written more lines than are known. Undefined if it has not. */
  readonly whyUnfinished: string | undefined;
}

export const whyMissing = "no member that answers has an undamaged copy; they may have been removed to save space";

/** Returns the lines of the node that are missing before `endClock`. */
export function gapsOf({ node, before, files, nextSeq, whyUnfinished }: NodeExtent, endClock: number): TraceGap[] {
  const gaps: TraceGap[] = [];
  let { seq, clock } = before;
  const reach = (firstSeq: number): void => {
    if (firstSeq > seq + 1) gaps.push({ node, fromSeq: seq + 1, toSeq: firstSeq - 1, reason: whyMissing });
  };
  for (const file of files) {
    reach(file.firstSeq);
    ({ lastSeq: seq, lastClock: clock } = file);
  }
  if (clock >= endClock || files.at(-1)?.isClosed === true) return gaps;
  if (nextSeq !== undefined) reach(nextSeq);
  else if (whyUnfinished !== undefined) gaps.push({ node, fromSeq: seq + 1, toSeq: null, reason: whyUnfinished });
  return gaps;
}
