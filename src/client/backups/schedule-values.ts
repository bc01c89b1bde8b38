/** Times and rules for keeping of scheduled backups, as users write them. */

import { dayMs, minuteMs, TimeZone } from "../../core/retention/time-zone.ts";
import { UserError } from "../../base/errors.ts";
import { scheduleLimits } from "../../core/state-machine/model/disks/schedule-limits.ts";
import type { KeepRule } from "../../core/state-machine/model/disks/schedule-record.ts";
import { isDuration, parseDuration } from "../values/duration.ts";
import { parseTime } from "../values/time.ts";

export function refuse(text: string, what: string, next: string): UserError {
  return new UserError("INVALID_ARGUMENT", `${JSON.stringify(text.slice(0, 80))} is not ${what}`, { next });
}

/** Parses `02:00`, `2am` or `02:00, 2:30 pm` into minutes since midnight. */
export function parseDayTimes(text: string): readonly number[] {
  return text.split(",").map((typed) => {
    const time = typed.trim().toLowerCase();
    const [, hour, minute = 0, half] =
      /^([01]?\d|2[0-3]):([0-5]\d)$/.exec(time) ?? /^(0?[1-9]|1[0-2])(?::([0-5]\d))? ?([ap])m$/.exec(time) ?? [];
    if (hour === undefined)
      throw refuse(typed, "a time of the day", "Give 00:00 to 23:59, or a time such as 2am; several with commas.");
    const hours = half === undefined ? Number(hour) : (Number(hour) % 12) + (half === "p" ? 12 : 0);
    return hours * 60 + Number(minute);
  });
}

export function formatDayTimes(minutes: readonly number[]): string {
  return minutes.map((minute) => new Date(minute * minuteMs).toISOString().slice(11, 16)).join(",");
}

const periods = { "": "latest", d: "days", w: "weeks", m: "months", y: "years" } as const;

/** Parses `3,7d,4w,12m,2y`, or `all`. */
export function parseKeep(text: string): KeepRule {
  const rule: Record<string, number> = {};
  const plain = text.trim().toLowerCase();
  for (const part of plain === "all" ? [] : plain.split(/\s*,\s*/)) {
    const [, count, unit = ""] = /^([1-9]\d{0,2}) ?([dwmy]?)$/.exec(part) ?? [];
    const period = periods[unit as keyof typeof periods];
    if (count === undefined || period in rule)
      throw refuse(text, "a rule for keeping backups", "Give `all`, or counts from 1 to 999 such as 3,7d,4w,12m,2y.");
    rule[period] = Number(count);
  }
  return rule;
}

export function formatKeep(rule: KeepRule): string {
  const parts = Object.entries(periods).flatMap(([unit, period]) => (rule[period] ? [`${rule[period]}${unit}`] : []));
  return parts.join(",") || "all";
}

/** Parses `30d` or `4w` into days, and `none` into 0. */
export function parseLockDays(text: string): number {
  const plain = text.trim();
  if (plain === "none") return 0;
  const most = scheduleLimits.mostLockDays;
  const days = isDuration(plain) && /[1-9]/.test(plain) ? parseDuration(plain, Infinity) / dayMs : 0;
  if (Number.isInteger(days) && days >= 1 && days <= most) return days;
  const next = `Give whole days from 1d to ${most}d, or \`none\`. The limit is there because nobody can undo a lock.`;
  throw refuse(text, "the time of a lock", next);
}

export interface BackupTime {
  readonly text: string;
  /** The last moment of the day, minute or second that the text names. */
  readonly lastMs: (zone: TimeZone, nowMs: number) => number;
}

export function parseBackupTime(text: string): BackupTime {
  if (text === "latest") return { text, lastMs: () => Infinity };
  const spanIn = parseTime(text, "a time");
  return { text, lastMs: (zone, nowMs) => spanIn(zone, nowMs).toMs - 1 };
}

/** `2026-03-02T07:30:00` by the clocks of the zone, as `--at` takes it. */
export function formatBackupTime(timeMs: number, zone: TimeZone): string {
  return new Date(zone.localMs(timeMs)).toISOString().slice(0, 19);
}

export function ownZone(): string {
  const { timeZone } = new Intl.DateTimeFormat().resolvedOptions() as { readonly timeZone?: string };
  return timeZone === undefined || timeZone === "Etc/Unknown" ? "UTC" : timeZone;
}

const zones = new Map<string, TimeZone>();

export function timeIn(zone: string, timeMs: number): string {
  const known = zones.get(zone) ?? new TimeZone(zone);
  zones.set(zone, known);
  return formatBackupTime(timeMs, known);
}
