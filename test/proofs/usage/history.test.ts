import { fc, test as property } from "@fast-check/vitest";
import { expect, test } from "vitest";
import { TimeSeries, type Annotation, mostAnnotations } from "../../../src/monitoring/usage/time-series.ts";
import { rangeNames, ranges, type Sample, valuesOf } from "../../../src/monitoring/usage/series.ts";

const second = 1_000;
const hour = 3_600_000;
const week = 7 * 86_400_000;
const start = Date.UTC(2030, 0, 1);
const sample = (fromMs: number, lengthMs: number, value: number | null): Sample => ({
  fromMs: start + fromMs,
  untilMs: start + fromMs + lengthMs,
  values: valuesOf((name) => (name === "sent" ? value : 1)),
});
const annotationAt = (index: number, isComplete = false): Annotation => ({
  index,
  timeMs: start + index,
  kind: "move",
  vm: "web",
  from: "n1",
  to: "n2",
  isComplete,
});
const sent = (timeSeries: TimeSeries, range: keyof typeof ranges, nowMs: number) =>
  timeSeries.points(range, start + nowMs).map((point) => [point.timeMs - start, point.sent]);

function timeSeriesOf(...samples: readonly Sample[]): TimeSeries {
  const timeSeries = new TimeSeries();
  for (const one of samples) timeSeries.add(one);
  return timeSeries;
}

test("a step has the average of its samples, by their lengths, and a step without samples is absent", () => {
  const timeSeries = timeSeriesOf(
    sample(0, 20 * second, 30),
    sample(20 * second, 20 * second, 60),
    sample(90 * second, 10 * second, 140),
  );
  expect(sent(timeSeries, "hour", 100 * second)).toEqual([
    [0, 40],
    [30_000, 60],
    [90_000, 140],
  ]);
  expect(sent(timeSeries, "day", 100 * second)).toEqual([[0, 64]]);
  expect(sent(timeSeries, "week", 100 * second)).toEqual([[0, 64]]);
});

test("a value that was not measured does not lower the average", () => {
  const timeSeries = timeSeriesOf(sample(0, 10 * second, 30), sample(10 * second, 50 * second, null));
  expect(sent(timeSeries, "hour", 59 * second)).toEqual([
    [0, 30],
    [30_000, null],
  ]);
});

test("after a month, each range is full with its latest steps, and the file has its first size", () => {
  const timeSeries = new TimeSeries();
  const size = timeSeries.encode().length;
  const monthMs = 4 * week;
  for (let ms = 0; ms < monthMs; ms += 120 * second) timeSeries.add(sample(ms, 120 * second, Math.floor(ms / hour)));
  for (const [range, lengthMs] of [
    ["hour", hour],
    ["day", 24 * hour],
    ["week", week],
  ] as const) {
    const points = sent(timeSeries, range, monthMs - 1);
    expect(points).toHaveLength(ranges[range].points);
    expect([points[0], points.at(-1)?.[1]]).toEqual([[monthMs - lengthMs, (monthMs - lengthMs) / hour], 671]);
  }
  expect(timeSeries.encode()).toHaveLength(size);
  expect(sent(timeSeries, "hour", monthMs + hour)).toEqual([]);
  for (let index = 0; index < 2 * mostAnnotations; index++)
    timeSeries.addAnnotation({ ...annotationAt(index), vm: "x".repeat(63) });
  expect(timeSeries.marks.map(({ index }) => index).at(0)).toBe(mostAnnotations);
  expect(timeSeries.encode().length).toBeLessThan(100 * 1024);
});

test("the changed parts turn the former file into the present one", () => {
  const timeSeries = timeSeriesOf(sample(0, 20 * second, 1));
  expect(timeSeries.takeChanges()).toBeNull();
  const file = timeSeries.encode();
  timeSeries.add(sample(20 * second, 60 * second, 5));
  const changes = timeSeries.takeChanges() ?? [];
  for (const { offset, bytes } of changes) bytes.copy(file, offset);
  expect(changes.map(({ bytes }) => bytes.length)).toEqual([192, 64, 64]);
  expect([file.equals(timeSeries.encode()), timeSeries.hasChanges]).toEqual([true, false]);
});

const lives = fc.array(fc.tuple(fc.integer({ min: 1, max: 100 }), fc.integer({ min: 0, max: 1000 })), {
  maxLength: 60,
});

property.prop([lives, fc.nat(60)], { seed: 1 })(
  "a move changes no curve, also if the samples come twice",
  (life, movedAt) => {
    let nowMs = 0;
    const samples = life.map(([seconds, value]) =>
      sample((nowMs += seconds * second) - seconds * second, seconds * second, value),
    );
    const former = timeSeriesOf(...samples.slice(0, movedAt));
    const present = timeSeriesOf(...samples.slice(movedAt));
    for (const _ of [1, 2]) present.merge(TimeSeries.decode(former.encode())!);
    for (const range of rangeNames)
      expect(sent(present, range, nowMs - 1)).toEqual(
        sent(timeSeriesOf(...samples), range, nowMs - 1).map(([ms, value]) => [ms, expect.closeTo(value!, 1)]),
      );
  },
);

test("a mark becomes complete with the samples of the former worker, and keeps its kind", () => {
  const former = new TimeSeries();
  const present = new TimeSeries();
  former.addAnnotation(annotationAt(7, true));
  present.addAnnotation({ ...annotationAt(7), kind: "failover" });
  present.merge(former);
  present.addAnnotation(annotationAt(7));
  expect(present.marks).toEqual([{ ...annotationAt(7, true), kind: "failover" }]);
});

const damages = fc.array(fc.tuple(fc.nat(), fc.uint8Array({ minLength: 1, maxLength: 8 })), {
  minLength: 1,
  maxLength: 200,
});
const whole = timeSeriesOf(...Array.from({ length: 200 }, (_, at) => sample(at * 20 * second, 20 * second, at)));
whole.addAnnotation(annotationAt(1));

property.prop([damages, fc.nat(60)], { seed: 1 })(
  "a damaged file gives no history, or one with valid values",
  (changes, cut) => {
    const bytes = whole.encode();
    for (const [at, wrong] of changes) Buffer.from(wrong).copy(bytes, at % bytes.length);
    const timeSeries = TimeSeries.decode(bytes.subarray(0, bytes.length - cut));
    const values = rangeNames.flatMap((range) => timeSeries?.points(range, start + hour) ?? []).flatMap(Object.values);
    expect(values.filter((value) => value !== null && !(value >= 0 && value < Infinity))).toEqual([]);
    for (const { kind, vm } of timeSeries?.marks ?? []) expect([kind, typeof vm]).toEqual(["move", "string"]);
  },
);

test("other bytes are no history", () => {
  for (const bytes of [Buffer.alloc(0), Buffer.alloc(60_000), whole.encode().subarray(0, 4_096)])
    expect(TimeSeries.decode(bytes)).toBeNull();
});
