/** Periods between two times that a user has written. */

import { UserError } from "../../base/errors.ts";
import { dayMs } from "../../core/retention/time-zone.ts";
import { parseTime } from "./time.ts";

/** In milliseconds since 1970. It includes `fromMs` and excludes `toMs`. 0: that end is open. */
export interface Period {
  readonly fromMs: number;
  readonly toMs: number;
}

const utc = { momentOf: (localMs: number) => localMs, dayOf: (timeMs: number) => Math.floor(timeMs / dayMs) };

/**
 * Returns the period from the beginning of `from` to the end of `to`, so a last day or month counts in full. Times
 * without a zone are in UTC, as events are printed. Throws `UserError INVALID_ARGUMENT`.
 */
export function parsePeriod(from: string | undefined, to: string | undefined, nowMs: number): Period {
  // 0 means an open end.
  const fromMs = from === undefined ? 0 : Math.max(0, spanOf(from, nowMs).fromMs);
  const toMs = to === undefined ? 0 : Math.max(1, spanOf(to, nowMs).toMs);
  if (toMs === 0 || fromMs < toMs) return { fromMs, toMs };
  const ends = `it begins at ${new Date(fromMs).toISOString()} and ends at ${new Date(toMs).toISOString()}`;
  throw new UserError("INVALID_ARGUMENT", `the period is empty: ${ends}`, { next: "Give the earlier time first." });
}

/** Returns the day or month that `text` names. A time of day begins and ends at the same moment. */
function spanOf(text: string, nowMs: number): Period {
  const { fromMs, toMs, isMoment } = parseTime(text, "a date")(utc, nowMs);
  return { fromMs, toMs: isMoment ? fromMs : toMs };
}
