import { expect, test } from "vitest";
import { moveLimits } from "../../../../src/daemon/worker/local-executor.ts";

test("the handover of a live migration gets more time while the disk is slow", () => {
  let writeMs = 0;
  const limits = moveLimits(() => writeMs);
  expect(limits.handOverWithinMs).toBe(5_000);
  writeMs = 2_000;
  expect(limits.handOverWithinMs).toBe(17_000);
});
