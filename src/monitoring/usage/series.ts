/** What is measured of each VM and worker, and over which periods it is kept. */

/** In the order in which files store them. */
export const seriesNames = ["cpuPercent", "memoryBytes", "diskRead", "diskWritten", "received", "sent"] as const;
export type SeriesName = (typeof seriesNames)[number];

/** `cpuPercent`: 100 means that all processors are busy. The last four are bytes per second. Null: not measured. */
export type Values = Readonly<Record<SeriesName, number | null>>;

/** The averages of a period. Times are in milliseconds since the epoch. */
export interface Sample {
  readonly fromMs: number;
  readonly untilMs: number;
  readonly values: Values;
}

/** Each range has `points` averages, of `stepMs` each. The files depend on these numbers. */
export const ranges = {
  hour: { stepMs: 30_000, points: 120 },
  day: { stepMs: 300_000, points: 288 },
  week: { stepMs: 1_800_000, points: 336 },
} as const;
export type RangeName = keyof typeof ranges;
export const rangeNames = Object.keys(ranges) as readonly RangeName[];

export function valuesOf(valueOf: (name: SeriesName, index: number) => number | null): Values {
  return Object.fromEntries(seriesNames.map((name, index) => [name, valueOf(name, index)])) as Values;
}
