/** Decides which backups of one VM a schedule deletes. */

import type { KeepRule } from "../state-machine/model/disks/schedule-record.ts";
import { backdatedFiles, type DatedFile, isFromFuture, newestFirst } from "./backup-order.ts";
import type { TimeZone } from "./time-zone.ts";

export interface KnownFile extends DatedFile {
  /** Whether this schedule has written it for this VM. Other files always stay. */
  readonly isOwn: boolean;
  /** The file is of this VM, but in cold storage. So its base is unknown, and its time known only to the second. */
  readonly isArchived?: boolean;
}

/**
 * Returns the names of the files to delete. A file comes before its base, so an interruption leaves whole chains.
 * `good` is the file that was just verified.
 *
 * A rule counts the periods that have a backup, not those of the calendar. So neither a long failure nor a wrong
 * clock deletes the older backups. A file from the future stays and does not count, because either its date or `nowMs`
 * is wrong.
 */
export function expiredFiles(
  files: readonly KnownFile[],
  good: string,
  rule: KeepRule,
  zone: TimeZone,
  nowMs: number,
): readonly string[] {
  const byName = new Map(files.map((file) => [file.name, file]));
  if (!byName.has(good) || Object.keys(rule).length === 0) return [];
  // A file whose base is missing does not count towards the rule. It is kept, because the base may come back.
  const own = files.filter(({ isOwn }) => isOwn).sort((one, other) => +(other.name === good) - +(one.name === good));
  const usable = newestFirst(own, nowMs).filter(
    (file) => !isFromFuture(file, nowMs) && chainOf(file, byName).at(-1)?.base === null,
  );
  // A date that is too early names a period of its own, which must not displace the oldest real one.
  const backdated = backdatedFiles(own, nowMs);
  const wellDated = usable.filter((file) => !backdated.has(file));
  const wanted = new Set([...wantedBy(rule, usable, zone), ...wantedBy({ ...rule, latest: 0 }, wellDated, zone)]);
  return unneededFiles(
    files,
    usable.filter((file) => file.name !== good && !wanted.has(file)),
    nowMs,
  );
}

/**
 * Returns the files that have expired without a new backup. They may be deleted once `newest` has been verified.
 * `lastGood` has names of files that stay, because a newer file may have failed its test.
 */
export function expiredBeforeNewest(
  files: readonly KnownFile[],
  rule: KeepRule,
  zone: TimeZone,
  lastGood: ReadonlySet<string>,
  nowMs: number,
): { readonly names: readonly string[]; readonly newest: string } {
  const own = files.filter(({ isOwn }) => isOwn);
  const newest = newestFirst(own, nowMs)[0]?.name ?? "";
  const expired = new Set(expiredFiles(files, newest, rule, zone, nowMs));
  const candidates = files.filter(({ name }) => expired.has(name) && !lastGood.has(name));
  return { names: unneededFiles(files, candidates, nowMs), newest };
}

/** Returns the names of the candidates on which no other file builds. A file comes before its base. */
export function unneededFiles(
  files: readonly KnownFile[],
  candidates: readonly KnownFile[],
  nowMs: number,
): readonly string[] {
  const byName = new Map(files.map((file) => [file.name, file]));
  const unwanted = new Set(candidates);
  const staying = files.filter((file) => !unwanted.has(file));
  const archived = staying.filter(({ isArchived }) => isArchived === true);
  const bases = archived.flatMap((file) => possibleBases(file, files));
  // The date of such a file does not show which backup came after it.
  if (archived.length > 0) bases.push(...backdatedFiles(files, nowMs));
  const needed = new Set([...staying, ...bases].flatMap((file) => chainOf(file, byName)));
  return candidates
    .filter((file) => !needed.has(file))
    .map((file) => ({ name: file.name, length: chainOf(file, byName).length }))
    .sort((one, other) => other.length - one.length)
    .map(({ name }) => name);
}

/** A backup builds on the one before it, or on none. */
function possibleBases({ takenMs }: KnownFile, files: readonly KnownFile[]): readonly KnownFile[] {
  const own = files.filter((file) => file.isOwn && file.takenMs < takenMs + 1_000);
  const beforeMs = own.reduce((ms, file) => (file.takenMs < takenMs ? Math.max(ms, file.takenMs) : ms), -Infinity);
  return own.filter((file) => file.takenMs >= beforeMs);
}

/** Returns the file, its base, and so on, as far as they exist. */
export function chainOf(file: KnownFile, byName: ReadonlyMap<string, KnownFile>): readonly KnownFile[] {
  const chain = new Set([file]);
  for (const { base } of chain) {
    const next = base === null ? undefined : byName.get(base);
    if (next !== undefined) chain.add(next);
  }
  return [...chain];
}

/** Returns the newest file of each of the latest periods. `files` has the newest first. */
function wantedBy(rule: KeepRule, files: readonly KnownFile[], zone: TimeZone): readonly KnownFile[] {
  const newestOf = (count = 0, periodOf: (timeMs: number) => number): readonly KnownFile[] => {
    const newest = new Map<number, KnownFile>();
    for (const file of files) {
      if (newest.size === count) break;
      const period = periodOf(file.takenMs);
      if (!newest.has(period)) newest.set(period, file);
    }
    return [...newest.values()];
  };
  return [
    ...files.slice(0, rule.latest ?? 0),
    ...newestOf(rule.days, (ms) => zone.dayOf(ms)),
    ...newestOf(rule.weeks, (ms) => zone.weekOf(ms)),
    ...newestOf(rule.months, (ms) => zone.monthOf(ms)),
    ...newestOf(rule.years, (ms) => zone.yearOf(ms)),
  ];
}
