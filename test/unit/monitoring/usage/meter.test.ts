import { expect, test } from "vitest";
import {
  parseDisks,
  parseInterfaces,
  parseMemory,
  parseProcessors,
} from "../../../../src/monitoring/usage/machine-counters.ts";
import { Meter } from "../../../../src/monitoring/usage/meter.ts";

/** Takes a reading at a second, with the bytes that each disk has read. It has written twice as many. */
function take(meter: Meter, second: number, disks: Readonly<Record<string, number>>, cpuSeconds = 0) {
  const timeMs = second * 1_000;
  const counts = Object.entries(disks).map(([device, input]) => ({ device, timeMs, input, output: 2 * input }));
  return meter.take({ timeMs, cpuSeconds, cpus: 2, memoryBytes: 7, disks: counts, interfaces: [] }, 1e6 + timeMs);
}

test("a sample has the rates between two readings", () => {
  const meter = new Meter();
  expect(take(meter, 0, { a: 500, b: 0 }, 3)).toBeNull();
  expect(take(meter, 10, { a: 600, b: 50 }, 8)).toEqual({
    fromMs: 1e6,
    untilMs: 1e6 + 10_000,
    values: { cpuPercent: 25, memoryBytes: 7, diskRead: 15, diskWritten: 30, received: null, sent: null },
  });
  expect(meter.totals).toEqual({ cpuPercent: 5, diskRead: 150, diskWritten: 300 });
});

test("a new disk, a reset counter and a missed answer cause no peak", () => {
  const meter = new Meter();
  const readings = [{ a: 0 }, { a: 10, b: 1e9 }, { a: 0, b: 1e9 + 10 }, {}, { a: 20 }];
  expect(readings.map((disks, at) => take(meter, 10 * at, disks)?.values.diskRead)).toEqual([undefined, 1, 1, null, 1]);
});

test("the late first answer of a guest that has arrived counts with the next one", () => {
  const meter = new Meter();
  const reading = { cpuSeconds: 0, cpus: 1, memoryBytes: 1, disks: [] };
  const answerAt = (timeMs: number) => ({ device: "mac", timeMs, input: 5e6 + timeMs, output: 0 });
  meter.take({ ...reading, timeMs: 0, interfaces: [] }, 1e6);
  const sample = meter.take({ ...reading, timeMs: 20_000, interfaces: [answerAt(5_000), answerAt(20_000)] }, 2e6);
  expect(sample?.values.received).toBe(1_000);
});

test("a long pause leaves a gap", () => {
  const meter = new Meter();
  expect([0, 3_600, 3_620].map((second) => take(meter, second, {}) !== null)).toEqual([false, false, true]);
});

test("the counters of a machine are read from the files of Linux", () => {
  const devices =
    "Inter-|   Receive\n face |bytes\n    lo: 1 2 0 0 0 0 0 0 3 4 0 0\nenp1s0:12345678901 9 0 0 0 0 0 5  77 6 0 0\n";
  expect(parseInterfaces(devices, 5).at(-1)).toEqual({ device: "enp1s0", timeMs: 5, input: 12345678901, output: 77 });
  expect(parseDisks(" 259       0 nvme0n1 10 11 4 13 14 15 6 17 0 19 20\n", 5)).toEqual([
    { device: "nvme0n1", timeMs: 5, input: 2_048, output: 3_072 },
  ]);
  const stat = "cpu  100 200 300 9000 800 40 60 700 50 0\ncpu0 1 2\ncpu1 1 2\nintr 5\n";
  expect(parseProcessors(stat)).toEqual({ cpus: 2, cpuSeconds: 7 });
  const memory = "MemTotal:       10 kB\nMemFree:  1 kB\nMemAvailable:    6 kB\n";
  expect(parseMemory(memory)).toEqual({ memoryBytes: 4_096, totalMemoryBytes: 10_240 });
});
