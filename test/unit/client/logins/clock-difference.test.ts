import { expect, test } from "vitest";
import { clockProblem } from "../../../../src/client/logins/clock-difference.ts";

const hour = 3_600_000;

test.each([
  [3 * hour, "your clock is 3 h behind that of n1"],
  [-hour / 2, "your clock is 30 min ahead of that of n1"],
  [240 * hour + 100, "your clock is 10 d behind that of n1"],
  [299_000, null],
  [-299_000, null],
])("a node whose clock is %d ms ahead: %s", (aheadMs, problem) => {
  expect(clockProblem("n1", aheadMs)).toBe(problem);
});
