/** Times as users write them: `2026-07-01`, `2026-07`, `2026-07-01 14:30`, `@1782864000`, `yesterday`, `30d`. */

import { UserError } from "../../base/errors.ts";
import { dayMs, minuteMs, type TimeZone } from "../../core/retention/time-zone.ts";
import { isDuration, parseDuration } from "./duration.ts";

/** The month, day, minute, second or millisecond that a text names. It includes `fromMs` and excludes `toMs`. */
export interface Span {
  readonly fromMs: number;
  readonly toMs: number;
  /** False for a day or a month. */
  readonly isMoment: boolean;
}

/** The zone counts for a text that names none. */
export type TypedTime = (zone: Pick<TimeZone, "momentOf" | "dayOf">, nowMs: number) => Span;

const longestAgoMs = 36_500 * dayMs;
const dateForm = /^(\d{4})-(\d\d?)(?:-(\d\d?))?$/;
const timeForm =
  /^(\d{4})-(\d\d?)-(\d\d?)[t ](\d\d?):(\d\d)(?::(\d\d)(?:[.,](\d{1,9}))?)? ?(z|utc|gmt|([+-])([01]\d|2[0-3])(?::?([0-5]\d))?)?$/;
const daysAgo: Readonly<Record<string, number>> = { today: 0, yesterday: 1 };

/** Throws `UserError INVALID_ARGUMENT`. Its message says that the text is not `what`. */
export function parseTime(given: string, what: string): TypedTime {
  const refuse = (why: string): UserError =>
    new UserError("INVALID_ARGUMENT", `${JSON.stringify(given.slice(0, 40))} is not ${what}: ${why}`, {
      next: "Give the year first, such as 2026-07-01, 2026-07 or 2026-07-01T14:30+02:00; or today, yesterday, or 30d for 30 days ago.",
    });
  const text = given.trim().toLowerCase();
  if (Object.hasOwn(daysAgo, text))
    return (zone, nowMs) => {
      const startMs = (zone.dayOf(nowMs) - (daysAgo[text] ?? 0)) * dayMs;
      return { fromMs: zone.momentOf(startMs), toMs: zone.momentOf(startMs + dayMs), isMoment: false };
    };
  const ago = text.replace(/ ago$/, "");
  // `--keep 3m` means months, and so does `1M` for systemd. Beside hours or seconds, a small `m` is a minute.
  if (isDuration(ago) && (/\d ?M\b|\dM\d/.test(given) || (/\d ?m(?![a-z])/.test(ago) && !/\d ?[hs]/.test(ago))))
    throw refuse("m may mean minutes or months; write min for minutes, or give days");
  if (text === "now" || isDuration(ago)) {
    const agoMs = text === "now" ? 0 : parseDuration(ago, longestAgoMs);
    return (_, nowMs) => moment(nowMs - agoMs, 1);
  }
  if (/^@\d{1,11}$/.test(text)) return () => moment(Number(text.slice(1)) * 1_000, 1_000);
  const found = timeForm.exec(text) ?? dateForm.exec(text);
  if (found === null) throw refuse("its form is not known");
  const [, year, month, day, hour, minute, second, fraction, zoneName, sign, zoneHours = 0, zoneMinutes = 0] = found;
  if (Number(year) < 1970) throw refuse("it is before 1970");
  const date = new Date(Date.UTC(Number(year), Number(month) - 1, Number(day ?? 1)));
  if (date.getUTCMonth() !== Number(month) - 1 || date.getUTCDate() !== Number(day ?? 1))
    throw refuse("no such day exists");
  if (hour === undefined) {
    const endMs = day === undefined ? Date.UTC(Number(year), Number(month)) : date.getTime() + dayMs;
    return (zone) => ({ fromMs: zone.momentOf(date.getTime()), toMs: zone.momentOf(endMs - 1) + 1, isMoment: false });
  }
  if (Number(hour) > 23 || Number(minute) > 59 || Number(second) > 59) throw refuse("no day has this time");
  const ms = Number((fraction ?? "").padEnd(3, "0").slice(0, 3));
  const localMs = date.getTime() + (Number(hour) * 60 + Number(minute)) * minuteMs + Number(second ?? 0) * 1_000 + ms;
  const lengthMs = fraction !== undefined ? 1 : second !== undefined ? 1_000 : minuteMs;
  if (zoneName === undefined) return (zone) => moment(zone.momentOf(localMs), lengthMs);
  const offsetMinutes = (sign === "-" ? -1 : 1) * (Number(zoneHours) * 60 + Number(zoneMinutes));
  return () => moment(localMs - offsetMinutes * minuteMs, lengthMs);
}

function moment(fromMs: number, lengthMs: number): Span {
  return { fromMs, toMs: fromMs + lengthMs, isMoment: true };
}
