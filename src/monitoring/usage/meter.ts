/** Turns the counters of a VM or a machine into samples. */

import type { Sample, SeriesName } from "./series.ts";

/** The bytes that one disk or network interface has moved so far. `timeMs` is by the clock of the reading. */
export interface DeviceCount {
  readonly device: string;
  readonly timeMs: number;
  /** Read from a disk, or received. */
  readonly input: number;
  readonly output: number;
}

export interface Reading {
  /** By a clock that never goes back. */
  readonly timeMs: number;
  readonly cpuSeconds: number;
  readonly cpus: number;
  readonly memoryBytes: number;
  /** The devices that have answered. A late answer precedes the present one of its device. */
  readonly disks: readonly DeviceCount[];
  readonly interfaces: readonly DeviceCount[];
  /** Devices that were left out to save time. They keep their last rates. */
  readonly notAsked?: readonly string[];
}

interface Device {
  readonly count: DeviceCount;
  readonly rates?: readonly [input: number, output: number];
}

/** After a longer pause, such as a suspended machine, nothing is known about the time in between. */
const longestPauseMs = 180_000;

/** One meter serves one process, because a new process counts from zero. */
export class Meter {
  #last: Reading | null = null;
  readonly #disks = new Map<string, Device>();
  readonly #interfaces = new Map<string, Device>();
  /** Bytes since the first reading; under `cpuPercent`, seconds of a processor. Absent: never measured. */
  readonly totals: { [Name in SeriesName]?: number } = {};
  latest: Sample | null = null;

  /** Returns the sample since the reading before, or null if there is none. `dateMs`: when it ends. */
  take(reading: Reading, dateMs: number): Sample | null {
    const last = this.#last;
    this.#last = reading;
    const [diskRead, diskWritten] = this.#rates(this.#disks, reading.disks, "diskRead", "diskWritten");
    const [received, sent] = this.#rates(this.#interfaces, reading.interfaces, "received", "sent");
    const lengthMs = reading.timeMs - (last?.timeMs ?? reading.timeMs);
    if (last === null || lengthMs <= 0 || lengthMs > longestPauseMs) return null;
    const cpuSeconds = Math.max(0, reading.cpuSeconds - last.cpuSeconds);
    this.#count("cpuPercent", cpuSeconds);
    // The process of a VM has more threads than its guest has processors.
    const cpuPercent = Math.min(100, (100 * cpuSeconds) / (lengthMs / 1000) / Math.max(1, reading.cpus));
    const values = { cpuPercent, memoryBytes: reading.memoryBytes, diskRead, diskWritten, received, sent };
    return (this.latest = { fromMs: dateMs - lengthMs, untilMs: dateMs, values });
  }

  /**
   * Returns the bytes per second of all devices, in and out. A device that is new, or whose counters have begun again,
   * counts from its next reading on. One that has missed readings is compared with its last one.
   */
  #rates(known: Map<string, Device>, counts: readonly DeviceCount[], ...names: [SeriesName, SeriesName]) {
    const { timeMs: nowMs = 0, notAsked = [] } = this.#last ?? {};
    for (const count of counts) if (!known.has(count.device)) known.set(count.device, { count });
    const answers = new Map(counts.map((count) => [count.device, count]));
    for (const [name, { count: before }] of known) {
      if (notAsked.includes(name)) continue;
      const count = answers.get(name) ?? before;
      const input = count.input - before.input;
      const output = count.output - before.output;
      const seconds = (count.timeMs - before.timeMs) / 1000;
      const isValid = input >= 0 && output >= 0 && seconds > 0;
      known.set(name, isValid ? { count, rates: [input / seconds, output / seconds] } : { count });
      if (!answers.has(name) && nowMs - count.timeMs > longestPauseMs) known.delete(name);
      if (!isValid) continue;
      this.#count(names[0], input);
      this.#count(names[1], output);
    }
    const all = [...known.values()].flatMap(({ rates }) => (rates === undefined ? [] : [rates]));
    const sum = (index: 0 | 1) => (all.length === 0 ? null : all.reduce((total, rates) => total + rates[index], 0));
    return [sum(0), sum(1)] as const;
  }

  #count(name: SeriesName, amount: number): void {
    this.totals[name] = (this.totals[name] ?? 0) + amount;
  }
}
