import { expect, test } from "vitest";
import { UserError } from "../../../../src/base/errors.ts";
import { parsePeriod } from "../../../../src/client/values/period.ts";
import { seededRandom } from "../../../../src/core/raft/random.ts";

const nowMs = Date.parse("2026-10-05T12:00:00Z");

test.each([
  ["2026-09-30", "2026-09-30T00:00Z", "2026-10-01T00:00Z"],
  ["2026-7-1", "2026-07-01T00:00Z", "2026-07-02T00:00Z"],
  ["2026-12", "2026-12-01T00:00Z", "2027-01-01T00:00Z"],
  ["2028-02-29", "2028-02-29T00:00Z", "2028-03-01T00:00Z"],
  ["Yesterday", "2026-10-04T00:00Z", "2026-10-05T00:00Z"],
  ["today", "2026-10-05T00:00Z", "2026-10-06T00:00Z"],
  ["2026-07-01 9:30", "2026-07-01T09:30Z", "2026-07-01T09:30Z"],
  ["2026-07-01T00:30:05.25+02:00", "2026-06-30T22:30:05.250Z", "2026-06-30T22:30:05.250Z"],
  ["2026-07-01 14:30 -0530", "2026-07-01T20:00Z", "2026-07-01T20:00Z"],
  ["400d", "2025-08-31T12:00Z", "2025-08-31T12:00Z"],
  ["1h30m ago", "2026-10-05T10:30Z", "2026-10-05T10:30Z"],
])("%s begins at %s and ends at %s", (text, start, end) => {
  expect(parsePeriod(text, undefined, nowMs)).toEqual({ fromMs: Date.parse(start), toMs: 0 });
  expect(parsePeriod(undefined, text, nowMs)).toEqual({ fromMs: 0, toMs: Date.parse(end) });
});

test.each(["", "1/7/2026", "01.07.2026", "2026", "1204", "2026-02-29", "2026-13", "2026-07-01T24:00", "0026-07-01"])(
  "%j is refused",
  (text) => expect(() => parsePeriod(text, undefined, nowMs)).toThrow(/is not a date/),
);

test("one day is a period, and a reversed one is refused", () => {
  const { fromMs, toMs } = parsePeriod("2026-07-01", "2026-07-01", nowMs);
  expect(toMs - fromMs).toBe(86_400_000);
  expect(() => parsePeriod("2026-07-02", "2026-07-01", nowMs)).toThrow(/the period is empty/);
});

test.each([1, 2])("each printed time is read back, and a changed one is read or refused: seed %d", (seed) => {
  const random = seededRandom(seed);
  const below = (limit: number): number => Math.floor(random.next() * limit);
  const outcomeOf = (text: string): boolean => {
    try {
      return Number.isSafeInteger(parsePeriod(text, undefined, nowMs).fromMs);
    } catch (error) {
      return error instanceof UserError;
    }
  };
  for (let round = 0; round < 2_000; round++) {
    const timeMs = below(4e12);
    const text = new Date(timeMs).toISOString();
    expect(parsePeriod(text, undefined, nowMs).fromMs).toBe(timeMs);
    const changed = text.split("").toSpliced(below(text.length), below(12), "0123456789-:+d T"[below(16)]!).join("");
    expect(outcomeOf(changed), changed).toBe(true);
  }
});
