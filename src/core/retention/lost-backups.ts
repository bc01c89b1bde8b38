/** Compares the files on a target with the catalogue of the cluster (`backup-catalogue.ts`). */

import { type CatalogueChange, thinned } from "../state-machine/model/disks/backup-catalogue.ts";
import type { BackupJob } from "./job.ts";
import { expiredBeforeNewest, type KnownFile } from "./retention.ts";
import { TimeZone } from "./time-zone.ts";

export interface Sighting {
  /** The files that schedules have written of the subject, the newest first. */
  readonly files: readonly KnownFile[];
  /** The worker that sees them. */
  readonly node: string;
  readonly nowMs: number;
  readonly takenMsOf: (name: string) => number;
}

/**
 * A missing file is no loss if it would have expired by now: an attempt may have pruned it, and died before its report.
 * A catalogue of another epoch, or of the local folder of another worker, says nothing, and is built anew.
 */
export function catalogueChange(job: BackupJob, { files, node, nowMs, takenMsOf }: Sighting): CatalogueChange {
  const { keep, zone, local, s3 } = job.settings;
  const of = local && s3 === undefined ? `${job.scheduleId} ${node}` : job.scheduleId;
  const known = job.catalogue?.of === of ? job.catalogue.names : [];
  const present = files.map(({ name }) => name).reverse();
  const missing = known.filter((name) => !present.includes(name));
  const ghosts = missing.map((name) => ({ name, takenMs: takenMsOf(name), base: null, isOwn: true }));
  const { names: expired } = expiredBeforeNewest([...files, ...ghosts], keep, new TimeZone(zone), new Set(), nowMs);
  // Older files were left out to bound the catalogue, or are being pruned.
  const added = thinned(present.slice(present.findLastIndex((name) => known.includes(name)) + 1));
  const dropped = missing.filter((name) => expired.includes(name));
  const lost = missing.filter((name) => !expired.includes(name));
  return withNames(of, { added, dropped, lost });
}

/** Adds the file that the run has written, and takes out those that it has deleted. */
export function afterRun(change: CatalogueChange, written: readonly string[], deleted: readonly string[]) {
  const { of, added = [], dropped = [], lost = [] } = change;
  return withNames(of, { added: [...new Set([...added, ...written])], dropped: [...dropped, ...deleted], lost });
}

/** A command has no empty list. */
function withNames(of: string, lists: Readonly<Record<string, readonly string[]>>): CatalogueChange {
  return { of, ...Object.fromEntries(Object.entries(lists).filter(([, names]) => names.length > 0)) };
}
