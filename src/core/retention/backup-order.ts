/**
 * Decides in which order backups were written. A wall clock can be wrong for a night, so a date alone proves nothing.
 *
 * A file names the log entry that ordered it, and the file on which it builds. Both prove an order, and no date
 * overrules them. Dates order only the rest: files of different epochs, and those of former releases without a common
 * chain. A date in the future is ignored there if a later file has a plausible one. Without such a file, the clock of
 * the reader may be the wrong one.
 */

import { groupBy } from "../../base/lists.ts";
import { minuteMs } from "./time-zone.ts";

export interface LogPosition {
  readonly clusterId: string;
  readonly epoch: number;
  readonly index: number;
}

export interface DatedFile {
  readonly name: string;
  /** By the wall clock of its writer. */
  readonly takenMs: number;
  /** Name of the file on which it builds. */
  readonly base: string | null;
  readonly position?: LogPosition | undefined;
  /** The cluster has recorded a later backup with an earlier date. */
  readonly isSuperseded?: boolean;
}

/** The clocks of machines differ a little. */
const toleratedMs = 5 * minuteMs;

export function isFromFuture({ takenMs }: Pick<DatedFile, "takenMs">, nowMs: number): boolean {
  return takenMs > nowMs + toleratedMs;
}

/** Files that nothing distinguishes keep their order. */
export function newestFirst<File extends DatedFile>(files: readonly File[], nowMs: number): readonly File[] {
  const bounds = boundsOf(files, nowMs);
  return files.toSorted((one, other) => {
    const first = bounds(one);
    const second = bounds(other);
    return second.earliestMs - first.earliestMs || second.depth - first.depth || other.takenMs - one.takenMs;
  });
}

/** Returns the files that are dated before a file that was written earlier. */
export function backdatedFiles<File extends DatedFile>(files: readonly File[], nowMs: number): ReadonlySet<File> {
  const bounds = boundsOf(files, nowMs);
  return new Set(files.filter((file) => bounds(file).earliestMs > file.takenMs + toleratedMs));
}

interface Bound {
  /** The latest trusted date of the file and of all that are proved to be earlier; 0 without one. */
  readonly earliestMs: number;
  /** The length of the longest series of files that are proved to be earlier. */
  readonly depth: number;
}

function boundsOf(files: readonly DatedFile[], nowMs: number): (file: DatedFile) => Bound {
  const byName = new Map(files.map((file) => [file.name, file]));
  const baseOf = ({ base }: DatedFile): DatedFile | undefined => (base === null ? undefined : byName.get(base));
  const logs = seriesOfLogs(files);
  const previous = new Map(logs.flatMap((series) => series.map((file, at) => [file, series[at - 1]] as const)));
  const isDistrusted = distrustIn(files, baseOf, nowMs);
  const bounds = new Map<DatedFile, Bound>();
  const boundOf = (file: DatedFile): Bound => {
    const known = bounds.get(file);
    if (known !== undefined) return known;
    const own = { earliestMs: isDistrusted(file) ? 0 : file.takenMs, depth: 0 };
    // This ends the recursion if damaged heads form a cycle.
    bounds.set(file, own);
    const earlier = [previous.get(file), baseOf(file)].flatMap((one) => (one === undefined ? [] : boundOf(one)));
    const bound = {
      earliestMs: Math.max(own.earliestMs, ...earlier.map(({ earliestMs }) => earliestMs)),
      depth: Math.max(0, ...earlier.map(({ depth }) => depth + 1)),
    };
    bounds.set(file, bound);
    return bound;
  };
  // The oldest come first, so that the recursion stays as shallow as a chain.
  for (const file of logs.flat()) boundOf(file);
  return boundOf;
}

/** Returns the files of each epoch of each cluster, the oldest first. */
function seriesOfLogs(files: readonly DatedFile[]): readonly (readonly DatedFile[])[] {
  const placed = files.filter(({ position }) => position !== undefined).reverse();
  placed.sort((one, other) => comparePositions(one, other) || one.takenMs - other.takenMs);
  return [...groupBy(placed, ({ position }) => `${position?.clusterId} ${position?.epoch}`).values()];
}

/** A file without a position is of a former release, and so most likely older than all that have one. */
function comparePositions({ position: one }: DatedFile, { position: other }: DatedFile): number {
  return (one?.epoch ?? 0) - (other?.epoch ?? 0) || (one?.index ?? 0) - (other?.index ?? 0);
}

function distrustIn(
  files: readonly DatedFile[],
  baseOf: (file: DatedFile) => DatedFile | undefined,
  nowMs: number,
): (file: DatedFile) => boolean {
  const plausible = files.filter((file) => !isFromFuture(file, nowMs));
  const last = plausible.toSorted(comparePositions).at(-1);
  const withBases = new Set(plausible);
  for (const file of withBases) withBases.add(baseOf(file) ?? file);
  const hasPlausibleSuccessor = (file: DatedFile): boolean =>
    withBases.has(file) || (last !== undefined && comparePositions(file, last) < 0);
  return (file) => file.isSuperseded === true || (isFromFuture(file, nowMs) && hasPlausibleSuccessor(file));
}
