/**
 * The trace files and checkpoints that a member stores in its data directory:
 *
 *     traces/                    its own trace
 *     checkpoints/               the last checkpoints of continuous verification
 *     checkpoints/traces/NODE/   the copies that the check has made, if it ever ran here
 *     trace-archive/traces/ID/   on a voter, copies of the traces of all other members and former members
 *     trace-archive/checkpoints/ on a voter, the last checkpoint of each day
 */

import { groupBy } from "../../base/lists.ts";
import { isBefore, parseTraceFileName, type TraceFileName } from "../trace-file-name.ts";

export const archiveDirectory = "trace-archive";

export interface StoredTrace {
  /** Relative to the data directory of the member that stores the file. */
  readonly path: string;
  /** The id and the name of the node that has written the file. */
  readonly node: string;
  readonly name: string;
  /** The name of the original, in its plain form. */
  readonly file: string;
  readonly firstSeq: number;
  readonly lastSeq: number;
  readonly firstClock: number;
  /** The compressed size; estimated for a file that is not compressed yet. */
  readonly bytes: number;
  /** The last line was written at this time or before. */
  readonly timeMs: number;
}

export interface StoredCheckpoint {
  readonly path: string;
  readonly hash: string;
  readonly bytes: number;
  /** All lines that it covers were written before this time. */
  readonly timeMs: number;
}

export interface StoredFiles {
  readonly traces: readonly StoredTrace[];
  readonly checkpoints: readonly StoredCheckpoint[];
}

/** A file with the id of the member that stores it. */
export type Offer<File> = File & { readonly holder: string };

export interface Offers {
  readonly traces: readonly Offer<StoredTrace>[];
  readonly checkpoints: readonly Offer<StoredCheckpoint>[];
}

/** The copies of one file, the best one first. */
export type Copies<File> = readonly [Offer<File>, ...Offer<File>[]];

export function isInArchive({ path }: { readonly path: string }): boolean {
  return path.startsWith(`${archiveDirectory}/`);
}

/** Validates the id, file name or hash that another machine has sent, because they become parts of paths. */
export function isWellFormed(stored: StoredTrace | StoredCheckpoint): boolean {
  if ("hash" in stored) return /^[0-9a-f]{64}$/.test(stored.hash);
  return (
    /^[\w-]{1,64}$/.test(stored.node) && stored.file.endsWith(".jsonl") && parseTraceFileName(stored.file) !== undefined
  );
}

/**
 * Groups the offers by the original file, and sorts the groups by node and age. The best copy has most lines. Among
 * equal ones it has the earliest time, which is closest to that of the original.
 */
export function traceCopies(offers: readonly Offer<StoredTrace>[]): readonly Copies<StoredTrace>[] {
  const sorted = offers.toSorted((a, b) => b.lastSeq - a.lastSeq || a.timeMs - b.timeMs);
  return grouped(sorted, ({ node, file }) => `${node} ${file}`).sort(
    ([a], [b]) => a.node.localeCompare(b.node) || compareFiles(a.file, b.file),
  );
}

/** Groups the offers by hash, and sorts the groups by age. Each begins with its earliest time. */
export function checkpointCopies(offers: readonly Offer<StoredCheckpoint>[]): readonly Copies<StoredCheckpoint>[] {
  return grouped(
    offers.toSorted((a, b) => a.timeMs - b.timeMs),
    ({ hash }) => hash,
  );
}

/** Compares the names of two trace files of a node by their age. */
export function compareFiles(one: string, other: string): number {
  if (one === other) return 0;
  return isBefore(parseTraceFileName(one) as TraceFileName, parseTraceFileName(other) as TraceFileName) ? -1 : 1;
}

function grouped<File>(offers: readonly Offer<File>[], keyOf: (offer: File) => string): Copies<File>[] {
  return [...groupBy(offers, keyOf).values()];
}
