/**
 * The files that a schedule has kept of one VM, from level 10 on. Each run compares the target with them, so that a
 * lifecycle rule or a clean-up job cannot delete older backups unnoticed (`core/retention/lost-backups.ts`).
 *
 * A run reports changes, not the whole list. So a file that `backup prune` has taken out meanwhile stays out, and its
 * absence is no loss.
 */

import { type Check, isListOf, isMessage, isShape, shape } from "../check-value.ts";

export interface Catalogue {
  /** The id of the schedule. For a local folder, the id of the worker follows, because each worker has other files. */
  readonly of: string;
  /** The oldest first. */
  readonly names: readonly string[];
}

export interface CatalogueChange {
  /** If this differs from `of` in the stored catalogue, that catalogue is replaced. */
  readonly of: string;
  readonly added?: readonly string[];
  /** The files that are gone, and that the retention does not keep. */
  readonly dropped?: readonly string[];
  readonly lost?: readonly string[];
}

export const mostCatalogued = 128;

/** Keeps the oldest file, the newer half, and evenly spread ones between them. `names` has the oldest first. */
export function thinned(names: readonly string[]): readonly string[] {
  if (names.length <= mostCatalogued) return names;
  const half = mostCatalogued / 2;
  const older = names.slice(0, -half);
  const spread = new Set(Array.from({ length: half }, (_, at) => Math.floor((at * older.length) / half)));
  return [...older.filter((_, at) => spread.has(at)), ...names.slice(-half)];
}

/** Returns the new catalogue, and those of the reported losses that the former one still had. */
export function changedCatalogue(before: Catalogue | undefined, change: CatalogueChange) {
  const { of, added = [], dropped = [], lost = [] } = change;
  const known = before?.of === of ? before.names : [];
  const names = [...new Set([...known, ...added])].filter((name) => !dropped.includes(name) && !lost.includes(name));
  return { catalogue: { of, names: thinned(names) }, lost: lost.filter((name) => known.includes(name)) };
}

const areNames = isListOf(isMessage, 2 * mostCatalogued);

export const isCatalogueChange: Check = isShape(
  shape({ of: isMessage }, { added: areNames, dropped: areNames, lost: areNames }),
);
