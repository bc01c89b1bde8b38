import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { SilenceTimer } from "../../../../src/base/os/silence-limit.ts";

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

test("it reports a silence once, and counts from the last restart", () => {
  const onSilence = vi.fn<() => void>();
  const timer = new SilenceTimer(1_000, onSilence);
  vi.advanceTimersByTime(950);
  timer.restart();
  vi.advanceTimersByTime(999);
  expect(onSilence).not.toHaveBeenCalled();
  vi.advanceTimersByTime(1);
  expect(onSilence).toHaveBeenCalledOnce();
  expect(vi.getTimerCount()).toBe(0);
});

test("a timer that was stopped reports nothing", () => {
  const onSilence = vi.fn<() => void>();
  new SilenceTimer(1_000, onSilence).stop();
  vi.advanceTimersByTime(5_000);
  expect(onSilence).not.toHaveBeenCalled();
});
