import { expect, test } from "vitest";
import { DiskWatch } from "../../../../src/core/loops/disk-watch.ts";

function boundOf(watch: DiskWatch): number {
  let ms = 0;
  while (!watch.isStalled(ms + 1)) ms += 1;
  return ms;
}

test("the default bound grows with the latency up to a quarter of the lease, and shrinks again", () => {
  let leaseMs = 20_000;
  const watch = new DiskWatch({ diskStallMs: 900, leaseMs: () => leaseMs });
  watch.add(5, 0);
  expect(boundOf(watch)).toBe(900);
  watch.add(400, 1_000);
  expect(boundOf(watch)).toBe(2_000);
  watch.add(60_000, 61_000);
  expect(boundOf(watch)).toBe(5_000);
  leaseMs = 8_000;
  expect(boundOf(watch)).toBe(2_000);
  for (let second = 62; second < 120; second++) watch.add(5, second * 1_000);
  expect(boundOf(watch)).toBe(900);
});

test("a configured bound stays", () => {
  const watch = new DiskWatch({ diskStallMs: 900 });
  watch.add(800, 1_000);
  expect(boundOf(watch)).toBe(900);
});

test("the latency ignores a single slow write, but not one that has stalled", () => {
  const watch = new DiskWatch({ diskStallMs: 900 });
  for (const ms of [3, 4, 700]) watch.add(ms, 0);
  expect([watch.latencyMs(0), watch.latencyMs(800), watch.latencyMs(12_000)]).toEqual([4, 4, 12_000]);
  watch.add(500, 0);
  expect(watch.latencyMs(0)).toBe(500);
});
