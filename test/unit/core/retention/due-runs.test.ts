/** When schedules run (row D10). */

import * as fc from "fast-check";
import { expect, test } from "vitest";
import { dueRun, nextRunMs } from "../../../../src/core/retention/due-runs.ts";
import { dayMs, minuteMs, TimeZone } from "../../../../src/core/retention/time-zone.ts";
import { seed } from "../../../seeds.ts";

const berlin = new TimeZone("Europe/Berlin");
const at = Date.parse;

/** Returns the runs that a leader begins if it looks at these moments. */
function runsAt(minutes: readonly number[], zone: TimeZone, sinceMs: number, moments: readonly number[]) {
  return moments.flatMap((nowMs) => {
    const due = dueRun({ minutes, sinceMs }, zone, nowMs);
    sinceMs = due?.dueMs ?? sinceMs;
    return due === null ? [] : [{ ...due, nowMs }];
  });
}

const hourly = (startMs: number, hours: number): readonly number[] =>
  Array.from({ length: hours }, (_, hour) => startMs + (hour + 1) * 60 * minuteMs);

test.each([
  ["skipped", "2026-03-28", ["2026-03-28T01:30Z", "2026-03-29T01:30Z", "2026-03-30T00:30Z"]],
  ["repeated", "2026-10-24", ["2026-10-24T00:30Z", "2026-10-25T00:30Z", "2026-10-26T01:30Z"]],
])("02:30 in Berlin runs once on the day on which this time is %s", (_what, day, expected) => {
  const runs = runsAt([150], berlin, at(day), hourly(at(day), 70));
  expect(runs.map(({ dueMs }) => dueMs)).toEqual(expected.map(at));
});

/** Days before changes of the clocks: by an hour, by half an hour, at midnight, and none. */
const changes = fc.constantFrom(
  ["Europe/Berlin", "2026-03-27"],
  ["America/New_York", "2026-10-30"],
  ["Australia/Lord_Howe", "2026-04-02"],
  ["Australia/Lord_Howe", "2026-10-01"],
  ["America/Santiago", "2026-09-04"],
  ["America/Havana", "2026-10-30"],
  ["Asia/Kathmandu", "2026-12-29"],
);
const minute = fc.oneof(fc.integer({ min: 0, max: 200 }), fc.integer({ min: 0, max: 1_439 }));

test(`each day has one run, at the time that its clocks show (seed ${seed})`, async () => {
  const property = fc.property(changes, minute, ([name, day], wanted) => {
    const runs = runsAt([wanted], new TimeZone(name), at(day), hourly(at(day), 5 * 24));
    // Another way to read the clocks than that of `TimeZone`.
    const clocks = new Intl.DateTimeFormat("sv", { timeZone: name, dateStyle: "short", timeStyle: "short" });
    const shown = (ms: number): number => at(`${clocks.format(ms).replace(" ", "T")}Z`);
    const days = runs.map(({ dueMs }) => Math.floor((shown(dueMs) - wanted * minuteMs) / dayMs));
    expect(days.length).toBeGreaterThanOrEqual(4);
    expect(days).toEqual(days.map((_, index) => days[0]! + index));
    for (const { dueMs, nowMs, hasMissed } of runs) {
      const lateMs = (shown(dueMs) - wanted * minuteMs) % dayMs;
      // It is late only by what the clocks have just skipped.
      if (lateMs !== 0) expect(shown(dueMs) - shown(dueMs - lateMs)).toBe(2 * lateMs);
      expect([hasMissed, nowMs - dueMs < 60 * minuteMs, nowMs >= dueMs]).toEqual([false, true, true]);
    }
  });
  await fc.assert(property, { seed, numRuns: 25 });
});

test(`a pause of any length is made up for by one run (seed ${seed})`, async () => {
  const times = fc.uniqueArray(minute, { minLength: 1, maxLength: 3 });
  const pause = fc.oneof(fc.nat(3 * dayMs), fc.integer({ min: 0, max: 400 * dayMs }));
  const property = fc.property(changes, times, pause, ([name, day], minutes, pauseMs) => {
    const zone = new TimeZone(name);
    const sinceMs = at(day);
    const nowMs = at(day) + pauseMs;
    const first = nextRunMs(minutes, zone, sinceMs);
    const runs = runsAt(minutes, zone, sinceMs, [nowMs, nowMs, nowMs - minuteMs]);
    expect(runs).toMatchObject(first > nowMs ? [] : [{ hasMissed: nextRunMs(minutes, zone, first) <= nowMs }]);
    for (const { dueMs } of runs) expect(nextRunMs(minutes, zone, dueMs)).toBeGreaterThan(nowMs);
  });
  await fc.assert(property, { seed, numRuns: 100 });
});

test("a leader whose clock was a year ahead does not stop the runs for a year", () => {
  const runs = runsAt([120], berlin, at("2027-06-01"), hourly(at("2026-06-01T12:00Z"), 24));
  expect(runs.map(({ dueMs }) => dueMs)).toEqual([at("2026-06-01T00:00Z"), at("2026-06-02T00:00Z")]);
});
