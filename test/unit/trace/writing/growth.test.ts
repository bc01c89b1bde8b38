import { expect, test } from "vitest";
import { bytesPerDay } from "../../../../src/trace/writing/growth.ts";

const dayMs = 86_400_000;
const nowMs = 1_000 * dayMs;
const file = (daysAgo: number, bytes: number, isCompressed = true) => ({
  bytes,
  isCompressed,
  changedMs: nowMs - daysAgo * dayMs,
});

test("the growth is that of the last week, and a plain file counts as compressed", () => {
  const files = [file(30, 9e9), file(8, 9e9), file(4, 700), file(0, 2_000, false)];
  expect(bytesPerDay(files, nowMs, Infinity)).toBe(100);
});

test("less than a day counts only if it fills half of the budget", () => {
  const files = [file(0.5, 1), file(0, 500)];
  expect(bytesPerDay(files, nowMs, 1_001)).toBeNull();
  expect(bytesPerDay(files, nowMs, 1_000)).toBe(1_000);
});

test("the growth is unknown without files, and after the clock was set back", () => {
  expect(bytesPerDay([], nowMs, 0)).toBeNull();
  expect(bytesPerDay([file(-1, 1), file(-2, 500)], nowMs, 10)).toBeNull();
});
