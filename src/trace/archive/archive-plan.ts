/**
 * Decides what the archive of a voter keeps: the best copy of each trace file of the other nodes, and the last
 * checkpoint of each day. It keeps the newest of these that are within the retention and fit into the budget together.
 */

import {
  checkpointCopies,
  type Copies,
  type StoredCheckpoint,
  type StoredTrace,
  isInArchive,
  type Offer,
  type Offers,
  traceCopies,
} from "./stored-file.ts";

export interface ArchiveLimits {
  readonly retentionMs: number;
  readonly archiveBytes: number;
}

export interface ArchiveRules extends ArchiveLimits {
  /** The id of the voter. */
  readonly self: string;
  readonly nowMs: number;
}

export type WantedFile = Copies<StoredTrace | StoredCheckpoint>;

const dayMs = 86_400_000;

/** Returns the files to fetch, the newest first, each with the copies that have more lines than the archived one. */
export function missingFiles(offers: Offers, rules: ArchiveRules): readonly WantedFile[] {
  return wantedFiles(offers, rules).flatMap((copies) => {
    const kept = copies.find((copy) => isKept(copy, rules));
    const [best, ...others] = copies.filter((copy) => kept === undefined || linesOf(copy) > linesOf(kept));
    return best === undefined ? [] : [[best, ...others]];
  });
}

/** Returns the files to remove from the archive. Files not yet fetched do not count, because a transfer may fail. */
export function surplusFiles(offers: Offers, rules: ArchiveRules): readonly Offer<StoredTrace | StoredCheckpoint>[] {
  const traces = offers.traces.filter((file) => isKept(file, rules));
  const checkpoints = offers.checkpoints.filter((file) => isKept(file, rules));
  const wanted = new Set(wantedFiles({ traces, checkpoints }, rules).map(([best]) => best));
  return [...traces, ...checkpoints].filter((file) => !wanted.has(file));
}

function wantedFiles({ traces, checkpoints }: Offers, rules: ArchiveRules): readonly WantedFile[] {
  const { self, nowMs, retentionMs, archiveBytes } = rules;
  const days = new Map(checkpointCopies(checkpoints).map((copies) => [Math.floor(copies[0].timeMs / dayMs), copies]));
  const all: WantedFile[] = [...traceCopies(traces.filter(({ node }) => node !== self)), ...days.values()];
  let bytes = 0;
  return all
    .filter(([best]) => nowMs - best.timeMs <= retentionMs)
    .sort(([a], [b]) => b.timeMs - a.timeMs)
    .filter(([best]) => (bytes += best.bytes) <= archiveBytes);
}

function isKept(file: Offer<StoredTrace | StoredCheckpoint>, { self }: ArchiveRules): boolean {
  return file.holder === self && isInArchive(file);
}

function linesOf(file: StoredTrace | StoredCheckpoint): number {
  return "lastSeq" in file ? file.lastSeq : 0;
}
