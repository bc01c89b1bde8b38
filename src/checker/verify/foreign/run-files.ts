/** Finds the traces of another system, and says which files it leaves out. */

import { accessSync, constants, existsSync, readdirSync, realpathSync, statSync } from "node:fs";
import { basename, dirname, join, normalize } from "node:path";
import { UserError } from "../../../base/errors.ts";

export interface ForeignRun {
  readonly root: string;
  readonly files: readonly string[];
  /** The directory whose files these are. More may appear while it is followed. */
  readonly directory?: string;
  /** The other files beside them. */
  readonly skipped?: readonly string[];
  /** True for files that belong to one run, although they are not merged. Nothing says in which order. */
  readonly isUnordered?: boolean;
}

/** The name of a trace, what a logger adds when it rotates the file, and what a compressor adds. */
const traceName =
  /^(.*\.(?:jsonl|ndjson|log|itf\.json))(?:[._-](\d[\dT:._+-]*Z?|old))?(?:\.(?:gz|zst|xz|bz2|lz4|zip))?$/s;
const specificationName = /\.(tla|cfg|ya?ml)$/;
/** A longer number in the name of a rotated file is a date, and not the number of rotations since. */
const longestCount = 5;
const mostNamed = 10;

/** Returns the path that a file had before it was rotated or compressed. */
export function originalOf(path: string): string {
  return traceName.exec(path)?.[1] ?? path;
}

/** Only a mapping can read a log, which has other lines, too. */
function isTrace(path: string, withLogs: boolean): boolean {
  return traceName.test(path) && (withLogs || !originalOf(path).endsWith(".log"));
}

export function isRotated(path: string): boolean {
  return traceName.exec(path)?.[2] !== undefined;
}

export function skippedWarnings({ skipped = [] }: ForeignRun): readonly string[] {
  const more = skipped.length > mostNamed ? `, and ${skipped.length - mostNamed} more` : "";
  return skipped.length === 0 ? [] : [`these files were not read: ${skipped.slice(0, mostNamed).join(", ")}${more}`];
}

/**
 * Returns the runs. If files are not merged, each is a run. Otherwise the files of each directory are one run, and so
 * are all files that `paths` names directly, with their rotated parts.
 */
export function foreignRuns(paths: readonly string[], areMerged: boolean, withLogs = false): readonly ForeignRun[] {
  const missing = paths.find((path) => !existsSync(path));
  if (missing !== undefined)
    throw new UserError("NOT_FOUND", `there is no trace at ${missing}`, {
      next: "Name files of JSON lines, or directories with .jsonl or .ndjson files.",
    });
  const unique = [...new Set(paths)];
  const files = unique.filter((path) => !statSync(path).isDirectory());
  const seen = new Set<string>();
  // An empty directory is a run, too, so that it cannot pass unnoticed beside others.
  const below = unique.filter((path) => !files.includes(path)).flatMap((path) => runsBelow(path, seen, withLogs));
  const runs = [...namedRuns(files, areMerged), ...below.flatMap((run) => (areMerged ? [run] : separated(run)))];
  // A file that cannot be read fails before a long check.
  for (const file of runs.flatMap((run) => run.files)) accessSync(file, constants.R_OK);
  return runs;
}

function namedRuns(files: readonly string[], areMerged: boolean): readonly ForeignRun[] {
  const named = new Set(files.map(normalize));
  const rotatedParts = (file: string): readonly string[] =>
    isRotated(file) || !traceName.test(file)
      ? []
      : tracesIn(dirname(file), true).filter(
          (path) => isRotated(path) && basename(originalOf(path)) === basename(originalOf(file)) && !named.has(path),
        );
  if (!areMerged) return files.map((file) => ({ root: file, files: [file], skipped: rotatedParts(file) }));
  // A pattern such as `*.jsonl` misses the rotated files.
  const all = files.flatMap((file) => [...rotatedParts(file), file]);
  return files.length === 0 ? [] : [{ root: files.join(" "), files: [...new Set(all)] }];
}

function separated({ root, files, skipped = [] }: ForeignRun): readonly ForeignRun[] {
  if (files.length === 0) return [{ root, files, skipped }];
  const rotated = new Set(files.filter(isRotated).map(originalOf));
  const whole = files.filter((file) => !rotated.has(originalOf(file))).map((file) => ({ root: file, files: [file] }));
  const parted = [...rotated].map((original) => {
    const parts = files.filter((file) => originalOf(file) === original);
    return { root: original, files: parts, isUnordered: parts.length > 1 };
  });
  return [...whole, ...parted].map((run, index) => (index === 0 ? { ...run, skipped } : run));
}

/** Follows links, too. `seen` has the directories that were read already. */
function runsBelow(directory: string, seen: Set<string>, withLogs: boolean): readonly ForeignRun[] {
  const real = realpathSync(directory);
  if (seen.has(real)) return [];
  seen.add(real);
  const entries = entriesOf(directory);
  const below = entries.filter(isDirectory).flatMap((path) => runsBelow(path, seen, withLogs));
  const inner = below.filter(({ files }) => files.length > 0);
  const files = tracesIn(directory, withLogs);
  const skipped = [
    ...entries.filter((path) => !isDirectory(path) && !isTrace(path, withLogs) && !specificationName.test(path)),
    ...below.flatMap((run) => (run.files.length === 0 ? (run.skipped ?? []) : [])),
  ];
  const [first, ...others] = inner;
  if (files.length > 0 || first === undefined) return [{ root: directory, files, directory, skipped }, ...inner];
  return [{ ...first, skipped: [...skipped, ...(first.skipped ?? [])] }, ...others];
}

/** Returns the traces in a directory by their names, and the parts of each one from the oldest on. */
export function tracesIn(directory: string, withLogs: boolean): readonly string[] {
  const byText = (one: string, other: string): number => Number(one > other) - Number(one < other);
  const suffixOf = (path: string): string => traceName.exec(path)?.[2] ?? "~";
  const byAge = (one: string, other: string): number => {
    const isCount = (suffix: string): boolean => /^\d+$/.test(suffix) && suffix.length <= longestCount;
    return isCount(one) && isCount(other) ? Number(other) - Number(one) : byText(one, other);
  };
  return entriesOf(directory)
    .filter((path) => isTrace(path, withLogs) && !isDirectory(path))
    .sort((one, other) => byText(originalOf(one), originalOf(other)) || byAge(suffixOf(one), suffixOf(other)));
}

function entriesOf(directory: string): readonly string[] {
  return readdirSync(directory)
    .sort()
    .map((name) => join(directory, name));
}

function isDirectory(path: string): boolean {
  return statSync(path, { throwIfNoEntry: false })?.isDirectory() === true;
}
