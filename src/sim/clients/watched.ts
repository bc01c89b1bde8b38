/**
 * Compares the changes that different nodes report to watchers. They must be equal in the range that both nodes still
 * keep (row S3).
 */

import type { EntryChanges, WatchCache } from "../../core/state-machine/state/watch-cache.ts";

/** Returns the index of the first entry for which two nodes report different changes, or undefined. */
export function firstDifference(one: WatchCache, other: WatchCache): number | undefined {
  const since = Math.max(one.floor, other.floor);
  const until = Math.min(one.reached, other.reached);
  if (since >= until) return undefined;
  const ours = changesBetween(one, since, until);
  const theirs = changesBetween(other, since, until);
  for (const [at, entry] of ours.entries()) {
    if (JSON.stringify(entry) !== JSON.stringify(theirs[at])) return entry.index;
  }
  return theirs[ours.length]?.index;
}

function changesBetween(watchCache: WatchCache, since: number, until: number): readonly EntryChanges[] {
  return watchCache.after(since, "", Number.MAX_SAFE_INTEGER, Infinity).entries.filter(({ index }) => index <= until);
}
