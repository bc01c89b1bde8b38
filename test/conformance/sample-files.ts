/** Reads and changes the lines of sample traces. */

import { readFileSync, readdirSync } from "node:fs";
import { join } from "node:path";

export type Line = Record<string, unknown> & { node: string; seq: number; clock: number; event: string };
export type Files = Map<string, Line[]>;

/** Reads the lines of a run by file. */
export function load(source: string): Files {
  const files: Files = new Map();
  for (const path of readdirSync(source, { recursive: true, encoding: "utf8" }).sort()) {
    if (!path.endsWith(".jsonl")) continue;
    const lines = readFileSync(join(source, path), "utf8")
      .trimEnd()
      .split("\n")
      .map((text) => JSON.parse(text) as Line);
    files.set(path, lines);
  }
  return files;
}

/** Returns the number of lines and of steps in a run. */
export function sizeOf(source: string): { readonly lines: number; readonly steps: number } {
  const lines = [...load(source).values()].flat();
  return { lines: lines.length, steps: lines.filter(({ event }) => event !== "Header").length };
}

/** Renumbers the lines of each node over all its files. Clocks stay unchanged. */
export function renumber(files: Files): void {
  const next = new Map<string, number>();
  for (const lines of files.values()) {
    for (const line of lines) {
      const seq = (next.get(line.node) ?? 0) + 1;
      line.seq = seq;
      next.set(line.node, seq);
    }
  }
}

export interface Location {
  readonly path: string;
  readonly lines: Line[];
  readonly at: number;
  readonly line: Line;
}

/** Matches lines with this event. `node` limits them to directories that begin with this text. */
export const isEvent =
  (event: string, node = "") =>
  (line: Line, path: string): boolean =>
    line.event === event && path.startsWith(node);

/** Returns the first line for which `wanted` is true. */
export function find(files: Files, wanted: (line: Line, path: string) => boolean): Location {
  for (const [path, lines] of files) {
    const at = lines.findIndex((line) => wanted(line, path));
    const line = lines[at];
    if (line !== undefined) return { path, lines, at, line };
  }
  throw new Error("the sample has no such line");
}

/** Inserts a line after another one and increases the clocks of the following lines. */
export function insertAfter(lines: Line[], at: number, line: Line): void {
  lines.splice(at + 1, 0, line);
  for (let k = at + 1; k < lines.length; k += 1) lines[k]!.clock += 1;
}

/** The content of a new line. Its sequence number and clock depend on its place. */
export type NewLine = Readonly<Record<string, unknown>> & { readonly event: string };

/** Ends the run at a line and appends these lines on the same node. */
export function append(files: Files, { path, line }: Location, lines: readonly NewLine[]): void {
  const { group, node, incarnation, clock } = line;
  endAt(files, clock);
  files
    .get(path)
    ?.push(...lines.map((one, at) => ({ group, node, incarnation, seq: 0, clock: clock + 1 + at, ...one }) as Line));
  renumber(files);
}

function endAt(files: Files, clock: number): void {
  for (const lines of files.values()) {
    const end = lines.findIndex((one) => one.clock > clock);
    if (end >= 0) lines.length = end;
  }
}

/**
 * Ends the daemon of a node at a line. The daemon restarts with the state of this index at the logical clock `clock`
 * and writes these lines. Then the run ends.
 */
export function restartFrom(
  files: Files,
  { path, lines, at, line }: Location,
  index: number,
  then: readonly NewLine[],
  clock = line.clock,
): void {
  const { group, node } = line;
  lines.length = at + 1;
  endAt(files, clock);
  const [header, first] = lines;
  const last = lines.findLast((one) => one["lastLogIndex"] !== undefined);
  const restart = {
    ...first,
    term: last?.["term"],
    lastLogIndex: last?.["lastLogIndex"],
    lastLogTerm: last?.["term"],
    commitIndex: index,
  };
  const told = [header, restart, ...[rowsAt(files, index), ...then].map((one) => ({ group, node, seq: 0, ...one }))];
  files.set(
    path.replace("trace-000001", "trace-000002"),
    told.map((one, k) => ({ ...one, incarnation: 2, clock: clock + 1 + k }) as Line),
  );
  renumber(files);
}

/** Returns the line with which a daemon restores the state of this index. */
function rowsAt(files: Files, index: number): NewLine {
  const applied = [...files.values()].flat().filter(({ event }) => event === "Apply");
  const until = (field: string): Record<string, unknown>[] =>
    applied
      .flatMap((line) => (line[field] ?? []) as Record<string, unknown>[])
      .filter((one) => Number(one["index"]) <= index)
      .sort((a, b) => Number(a["index"]) - Number(b["index"]));
  const vms = new Map(
    until("vmChanges").map(({ vm, uuid, owner, generation, toDesired: desired, toObserved: observed }) => [
      vm,
      { vm, uuid, owner, desired, observed, generation },
    ]),
  );
  const leases = new Map(until("leaseChanges").map(({ node, epoch, held }) => [node, { node, epoch, held }]));
  const digest = until("digests").find((one) => one["index"] === index)?.["digest"];
  const rows = { event: "RestoreRows", index, digest, vms: [...vms.values()], leases: [...leases.values()] };
  if (!applied.some((line) => Number(line["causesSince"]) <= index)) return rows;
  const terms = applied
    .flatMap((line) => (line["leaseTerms"] ?? []) as { readonly node: string; readonly since: number }[])
    .filter(({ since }) => since <= index)
    .sort((a, b) => a.since - b.since);
  const level = applied.some((line) => Number(line["evidenceSince"]) <= index) ? { level: 8 } : {};
  return { ...rows, ...level, leaseTerms: [...new Map(terms.map((one) => [one.node, one])).values()] };
}
