/**
 * The samples of one VM or worker: a ring of averages for each range, and the latest moves. Its size does not depend on
 * its age. The bytes in memory are those of its file:
 *
 *     header of 64 bytes | slots of the hour | of the day | of the week | annotations as JSON
 *
 * A slot has 64 bytes, so it never lies in two sectors of a disk. All numbers have 32 bits, little-endian:
 *
 *     step number since the epoch | first and last millisecond with a sample | for each series: average, seconds
 */

import { type RangeName, rangeNames, ranges, type Sample, seriesNames, type Values, valuesOf } from "./series.ts";

/** A VM has changed its worker. `index` and `timeMs` are those of the entry in the log. */
export interface Annotation {
  readonly index: number;
  readonly timeMs: number;
  readonly kind: "move" | "failover";
  readonly vm: string;
  /** Names of workers. */
  readonly from: string;
  readonly to: string;
  /** Whether the samples of the former worker are in this time series. */
  readonly isComplete: boolean;
}

export interface Point extends Values {
  /** The beginning of its step. */
  readonly timeMs: number;
}

const header = "blixard samples 1\n";
const slotBytes = 64;
const field = { step: 0, first: 4, last: 8, series: 12 } as const;
const slotsBefore = (index: number): number =>
  rangeNames.slice(0, index).reduce((sum, name) => sum + ranges[name].points, 1);
const firstSlots = Object.fromEntries(rangeNames.map((name, index) => [name, slotsBefore(index)]));
const ringBytes = slotsBefore(rangeNames.length) * slotBytes;
export const mostAnnotations = 200;
const longestName = 64;

export class TimeSeries {
  readonly #bytes: Buffer;
  #annotations: readonly Annotation[] = [];
  /** Offsets of the slots that have changed since `takeChanges`; null if the whole file must be written. */
  #changed: Set<number> | null = null;

  constructor() {
    this.#bytes = Buffer.alloc(ringBytes);
    this.#bytes.write(header);
  }

  /** Returns null if the bytes are not a time series. Skips damaged slots and annotations. */
  static decode(bytes: Uint8Array): TimeSeries | null {
    const stored = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
    if (stored.length < ringBytes || stored.toString("latin1", 0, header.length) !== header) return null;
    const timeSeries = new TimeSeries();
    for (const range of rangeNames)
      for (let step = 0; step < ranges[range].points; step++) {
        const at = offsetOf(range, step);
        if (isValidSlot(stored, at, range)) stored.copy(timeSeries.#bytes, at, at, at + slotBytes);
      }
    timeSeries.#annotations = parseAnnotations(stored.toString("utf8", ringBytes));
    timeSeries.#changed = new Set();
    return timeSeries;
  }

  encode(): Buffer {
    return Buffer.concat([this.#bytes, Buffer.from(JSON.stringify(this.#annotations))]);
  }

  get marks(): readonly Annotation[] {
    return this.#annotations;
  }

  get hasChanges(): boolean {
    return this.#changed?.size !== 0;
  }

  /** Returns the parts of the file that have changed, or null if all of it must be written. */
  takeChanges(): readonly { readonly offset: number; readonly bytes: Buffer }[] | null {
    const offsets = this.#changed && [...this.#changed].sort((a, b) => a - b);
    this.#changed = new Set();
    if (offsets === null) return null;
    const runs: { offset: number; end: number }[] = [];
    for (const offset of offsets) {
      const run = runs.at(-1);
      if (run?.end === offset) run.end += slotBytes;
      else runs.push({ offset, end: offset + slotBytes });
    }
    return runs.map(({ offset, end }) => ({ offset, bytes: Buffer.from(this.#bytes.subarray(offset, end)) }));
  }

  /** Must be called if changes that were taken could not be written. */
  noteUnwritten(): void {
    this.#changed = null;
  }

  /** Adds a sample to each step that it overlaps. */
  add({ fromMs, untilMs, values }: Sample): void {
    for (const range of rangeNames) {
      const { stepMs, points } = ranges[range];
      const lastStep = Math.ceil(untilMs / stepMs) - 1;
      for (let step = Math.max(1, Math.floor(fromMs / stepMs), lastStep - points + 1); step <= lastStep; step++) {
        const first = Math.max(0, fromMs - step * stepMs);
        const last = Math.min(stepMs, untilMs - step * stepMs);
        const at = offsetOf(range, step);
        this.#extend(at, step, Math.round(first), Math.round(last));
        for (const [index, name] of seriesNames.entries()) this.#weigh(at, index, values[name], (last - first) / 1000);
      }
    }
  }

  /** If the annotation already exists, only its `isComplete` can change, from false to true. */
  addAnnotation(annotation: Annotation): void {
    const isSame = ({ index, timeMs, vm }: Annotation) =>
      index === annotation.index && timeMs === annotation.timeMs && vm === annotation.vm;
    const known = this.#annotations.find(isSame);
    if (known !== undefined && (known.isComplete || !annotation.isComplete)) return;
    const all = [
      ...this.#annotations.filter((one) => one !== known),
      { ...(known ?? annotation), isComplete: annotation.isComplete },
    ];
    this.#annotations = all.sort((a, b) => a.timeMs - b.timeMs || a.index - b.index).slice(-mostAnnotations);
    this.#changed = null;
  }

  /** Merges another worker's time series of the same VM. Idempotent. */
  merge(other: TimeSeries): void {
    for (const range of rangeNames)
      for (let step = 0; step < ranges[range].points; step++) this.#mergeSlot(other.#bytes, offsetOf(range, step));
    for (const annotation of other.#annotations) this.addAnnotation(annotation);
  }

  /** Returns the steps that have samples, of the range that ends at `nowMs`. */
  points(range: RangeName, nowMs: number): readonly Point[] {
    const { stepMs, points } = ranges[range];
    const bytes = this.#bytes;
    const found: Point[] = [];
    const lastStep = Math.floor(nowMs / stepMs);
    for (let step = Math.max(1, lastStep - points + 1); step <= lastStep; step++) {
      const at = offsetOf(range, step);
      if (bytes.readUInt32LE(at + field.step) !== step) continue;
      const values = valuesOf((_, index) => (secondsIn(bytes, at, index) > 0 ? averageIn(bytes, at, index) : null));
      found.push({ timeMs: step * stepMs, ...values });
    }
    return found;
  }

  #mergeSlot(other: Buffer, at: number): void {
    const ours = spanIn(this.#bytes, at);
    const theirs = spanIn(other, at);
    if (theirs.step === 0 || theirs.step < ours.step) return;
    const overlap = theirs.step === ours.step && theirs.first < ours.last && ours.first < theirs.last;
    // Periods overlap if samples come a second time, or if clocks differ. The longer period then counts alone.
    if (overlap && theirs.last - theirs.first <= ours.last - ours.first) return;
    if (overlap) this.#bytes.fill(0, at, at + slotBytes);
    this.#extend(at, theirs.step, theirs.first, theirs.last);
    for (const index of seriesNames.keys())
      this.#weigh(at, index, averageIn(other, at, index), secondsIn(other, at, index));
  }

  /** Extends the slot at `at` to cover `first` to `last` of `step`. A slot that holds another step is cleared first. */
  #extend(at: number, step: number, first: number, last: number): void {
    const bytes = this.#bytes;
    const known = spanIn(bytes, at);
    const isNew = known.step !== step;
    if (isNew) bytes.fill(0, at, at + slotBytes);
    bytes.writeUInt32LE(step, at + field.step);
    bytes.writeUInt32LE(isNew ? first : Math.min(first, known.first), at + field.first);
    bytes.writeUInt32LE(isNew ? last : Math.max(last, known.last), at + field.last);
    this.#changed?.add(at);
  }

  #weigh(at: number, index: number, value: number | null, seconds: number): void {
    if (value === null || seconds <= 0) return;
    const bytes = this.#bytes;
    const before = secondsIn(bytes, at, index);
    const average = (averageIn(bytes, at, index) * before + value * seconds) / (before + seconds);
    bytes.writeFloatLE(average, at + field.series + index * 8);
    bytes.writeFloatLE(before + seconds, at + field.series + index * 8 + 4);
  }
}

function offsetOf(range: RangeName, step: number): number {
  return ((firstSlots[range] ?? 0) + (step % ranges[range].points)) * slotBytes;
}

const averageIn = (bytes: Buffer, at: number, index: number) => bytes.readFloatLE(at + field.series + index * 8);
const secondsIn = (bytes: Buffer, at: number, index: number) => bytes.readFloatLE(at + field.series + index * 8 + 4);

function spanIn(bytes: Buffer, at: number) {
  const read = (offset: number): number => bytes.readUInt32LE(at + offset);
  return { step: read(field.step), first: read(field.first), last: read(field.last) };
}

function isValidSlot(bytes: Buffer, at: number, range: RangeName): boolean {
  const { step, first, last } = spanIn(bytes, at);
  if (step === 0 || offsetOf(range, step) !== at || first > last || last > ranges[range].stepMs) return false;
  const isAmount = (value: number): boolean => value >= 0 && value < 2 ** 64;
  return seriesNames.every(
    (_, index) => isAmount(averageIn(bytes, at, index)) && isAmount(secondsIn(bytes, at, index)),
  );
}

function parseAnnotations(text: string): readonly Annotation[] {
  try {
    const isName = (name: unknown): boolean => typeof name === "string" && name.length <= longestName;
    return (JSON.parse(text) as readonly Annotation[])
      .map(({ index, timeMs, kind, vm, from, to, isComplete }) => ({ index, timeMs, kind, vm, from, to, isComplete }))
      .filter(({ index, timeMs }) => Number.isSafeInteger(index) && Number.isFinite(timeMs))
      .filter(({ kind, isComplete }) => (kind === "move" || kind === "failover") && typeof isComplete === "boolean")
      .filter(({ vm, from, to }) => [vm, from, to].every(isName))
      .slice(-mostAnnotations);
  } catch {
    // The text is no JSON, or has another shape.
    return [];
  }
}
