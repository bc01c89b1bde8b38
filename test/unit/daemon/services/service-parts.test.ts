import { expect, test } from "vitest";
import { memberTimeOf, timeoutOf } from "../../../../src/daemon/services/service-parts.ts";

test.each([
  { deadlineMs: 100, workMs: 90, memberMs: 45 },
  { deadlineMs: 10_000, workMs: 9_500, memberMs: 4_750 },
  { deadlineMs: 600_000, workMs: 599_500, memberMs: 20_000 },
])("a call of $deadlineMs ms has $workMs ms for its work, and $memberMs ms for a member", (times) => {
  expect([timeoutOf(times), memberTimeOf(times)]).toEqual([times.workMs, times.memberMs]);
});
