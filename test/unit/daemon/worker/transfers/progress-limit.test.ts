import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { hangMs } from "../../../../../src/base/time-limits.ts";
import { whileAdvancing } from "../../../../../src/daemon/worker/transfers/progress-limit.ts";

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

test("work that advances may take any time", async () => {
  const work = new Promise((done) => setTimeout(done, 20 * hangMs, "copied"));
  const result = whileAdvancing(work, async () => Math.floor(Date.now() / (hangMs - 10_000)), new AbortController());
  await vi.advanceTimersByTimeAsync(20 * hangMs);
  expect([await result, vi.getTimerCount()]).toEqual(["copied", 0]);
});

test.each([
  ["stays the same", async () => 7],
  ["cannot be read, as on a disk that hangs", () => new Promise<number>(() => undefined)],
])("work is aborted if its progress %s", async (_what, measure) => {
  const stalled = new AbortController();
  const result = whileAdvancing(new Promise(() => undefined), measure, stalled);
  const failed = expect(result).rejects.toThrow("has not advanced for 120 s");
  await vi.advanceTimersByTimeAsync(hangMs + 15_000);
  await failed;
  expect(stalled.signal.aborted).toBe(true);
});
