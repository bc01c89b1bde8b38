/**
 * Decides when a schedule runs. Only the leader computes this, and writes the result into the log: nodes may have
 * different rules for a time zone, so `apply` must not use them.
 */

import { dayMs, minuteMs, type TimeZone } from "./time-zone.ts";

export interface Timetable {
  /** Times of the day, in minutes since midnight. */
  readonly minutes: readonly number[];
  /** Runs up to this moment have begun. */
  readonly sinceMs: number;
}

export interface DueRun {
  readonly dueMs: number;
  /** Whether earlier runs did not take place. This one makes up for all of them. */
  readonly hasMissed: boolean;
}

/** The clocks of leaders differ a little. A run that is further in the future was begun by a wrong clock. */
const toleratedMs = 60 * minuteMs;

/** Returns the run that must begin now, or null. */
export function dueRun({ minutes, sinceMs }: Timetable, zone: TimeZone, nowMs: number): DueRun | null {
  const [dueMs = 0, beforeMs = 0] = timesAround(minutes, zone, nowMs)
    .filter((ms) => ms <= nowMs)
    .reverse();
  return dueMs > sinceMs || sinceMs > nowMs + toleratedMs ? { dueMs, hasMissed: beforeMs > sinceMs } : null;
}

/** Returns the time of the first run after `nowMs`. */
export function nextRunMs(minutes: readonly number[], zone: TimeZone, nowMs: number): number {
  return timesAround(minutes, zone, nowMs).find((ms) => ms > nowMs) ?? Infinity;
}

/** Returns the times of the runs on five days, in order. */
function timesAround(minutes: readonly number[], zone: TimeZone, nowMs: number): readonly number[] {
  const today = zone.dayOf(nowMs);
  const times = [-2, -1, 0, 1, 2].flatMap((days) =>
    minutes.map((minute) => zone.momentOf((today + days) * dayMs + minute * minuteMs)),
  );
  return [...new Set(times)].sort((one, other) => one - other);
}
