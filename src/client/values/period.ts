/** Periods as users write them: `2026-07-01`, `2026-07`, `2026-07-01 14:30`, `yesterday`, `30d`. */

import { UserError } from "../../base/errors.ts";
import { parseDuration } from "./duration.ts";

/** In milliseconds since 1970. It includes `fromMs` and excludes `toMs`. 0: that end is open. */
export interface Period {
  readonly fromMs: number;
  readonly toMs: number;
}

const dayMs = 86_400_000;
const longestAgoMs = 36_500 * dayMs;
const dateForm = /^(\d{4})-(\d\d?)(?:-(\d\d?))?$/;
const timeForm =
  /^(\d{4})-(\d\d?)-(\d\d?)[t ](\d\d?):(\d\d)(?::(\d\d)(?:\.(\d{1,9}))?)? ?(?:z|utc|([+-])([01]\d|2[0-3])(?::?([0-5]\d))?)?$/;
const agoForm = /^((?:\d+(?:\.\d+)?(?:ms|s|m|h|d))+)(?: ago)?$/;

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
function spanOf(given: string, nowMs: number): Period {
  const text = given.trim().toLowerCase();
  const todayMs = nowMs - (nowMs % dayMs);
  if (text === "now") return instant(nowMs);
  if (text === "today") return { fromMs: todayMs, toMs: todayMs + dayMs };
  if (text === "yesterday") return { fromMs: todayMs - dayMs, toMs: todayMs };
  const [, ago] = agoForm.exec(text) ?? [];
  if (ago !== undefined) return instant(nowMs - parseDuration(ago, longestAgoMs));
  const date = dateForm.exec(text);
  if (date !== null) {
    const [, year, month, day] = date;
    const fromMs = startOfDay(given, Number(year), Number(month), Number(day ?? 1));
    return { fromMs, toMs: day === undefined ? Date.UTC(Number(year), Number(month)) : fromMs + dayMs };
  }
  const time = timeForm.exec(text);
  if (time === null) throw refuse(given, "its form is not known");
  const [, year, month, day, hour, minute, second = "0", fraction = "0", sign, zoneHours = 0, zoneMinutes = 0] = time;
  if (Number(hour) > 23 || Number(minute) > 59 || Number(second) > 59) throw refuse(given, "no day has this time");
  const offsetMinutes = (sign === "-" ? -1 : 1) * (Number(zoneHours) * 60 + Number(zoneMinutes));
  const seconds = (Number(hour) * 60 + Number(minute) - offsetMinutes) * 60 + Number(second);
  const ms = Number(fraction.padEnd(3, "0").slice(0, 3));
  return instant(startOfDay(given, Number(year), Number(month), Number(day)) + seconds * 1000 + ms);
}

function instant(timeMs: number): Period {
  return { fromMs: timeMs, toMs: timeMs };
}

function startOfDay(given: string, year: number, month: number, day: number): number {
  if (year < 1970) throw refuse(given, "it is before 1970");
  const date = new Date(Date.UTC(year, month - 1, day));
  if (date.getUTCMonth() !== month - 1 || date.getUTCDate() !== day) throw refuse(given, "no such day exists");
  return date.getTime();
}

function refuse(text: string, why: string): UserError {
  return new UserError("INVALID_ARGUMENT", `${JSON.stringify(text.slice(0, 40))} is not a date: ${why}`, {
    next: "Give the year first, such as 2026-07-01, 2026-07 or 2026-07-01T14:30+02:00; or today, yesterday, or 30d for 30 days ago.",
  });
}
