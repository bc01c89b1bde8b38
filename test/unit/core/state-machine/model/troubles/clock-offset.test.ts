import { expect, test } from "vitest";
import { withWallClocks } from "../../../../../../src/client/validation/wall-clock-check.ts";
import { failed, passed } from "../../../../../../src/client/validation/results.ts";
import { clockOffsets, clockProblem } from "../../../../../../src/core/state-machine/model/troubles/clock-offset.ts";

test.each([
  ["one clock", [5], [undefined]],
  ["two clocks, of which either may be wrong", [0, 60], [-60, 60]],
  ["one of three is ahead", [0, 60, 1], [-1, 59, 1]],
  ["the leader, to which the readings refer, is ahead", [0, -60, -60], [60, 0, 0]],
  ["two of five agree on a wrong time", [0, 60, 0, 60, 0], [0, 60, 0, 60, 0]],
  ["two against two", [0, 0, 60, 60], [-60, -60, 60, 60]],
])("offsets: %s", (_title, readings, expected) => {
  const offsets = clockOffsets(new Map(readings.entries()));
  expect(readings.map((_, at) => offsets.get(at))).toEqual(expected);
});

test.each([
  [9_999, undefined],
  [10_000, "10 s ahead of"],
  [-10_799_990, "3 h behind"],
  [3_600_000, "60 min ahead of"],
  [864_000_000, "10 days ahead of"],
])("an offset of %i ms is %s", (ms, words) => {
  expect(clockProblem(ms)).toBe(words && `its wall clock is ${words} the other members`);
});

test("a validation warns of an offset, keeps a failure, and ignores a slow reading", () => {
  const findings = [passed("fine"), passed("fine"), passed("fine"), failed("too fast", "Check it."), passed("fine")];
  const results = findings.map((finding, at) => ({ check: "clock" as const, nodes: [`n${at}`], ...finding }));
  const reading = (timeMs: number, answeredMs = 0) => ({ timeMs, askedMs: 0, answeredMs });
  const readings = [reading(0), reading(0), reading(-60_000), reading(60_000), reading(0, 60_000)];
  expect(withWallClocks(results, new Map(readings.map((one, at) => [`n${at}`, one])))).toMatchObject([
    { outcome: "passed" },
    { outcome: "passed" },
    { outcome: "warning", text: expect.stringContaining("60 s behind"), figures: { offsetMs: -60_000 } },
    { outcome: "failed", text: expect.stringMatching(/^too fast.*60 s ahead/), next: expect.stringContaining("NTP") },
    { outcome: "passed" },
  ]);
});
