/**
 * Damages a trace in one line at a time and counts how many damages the verifier detects. Damages that can be hidden
 * are made twice: plainly, so that the sequence numbers reveal them, and hidden, with renumbered lines, so that only
 * the specification can detect them.
 */

import { changesOf, type Line } from "./line-change.ts";
import { Replay, type ReplayOptions } from "./replay.ts";
import { type Files, filesOf, type RunFile, writeFiles } from "./run-files.ts";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { verifyTraces } from "../../../../src/checker/verify/check.ts";
import { shardEvents } from "../../../../src/trace/lines/traced-shard.ts";

export type DamageKind = "drop" | "duplicate" | "swap" | "field";

export interface Damage {
  readonly kind: DamageKind;
  /** Whether lines were renumbered, so that there is no gap. A changed field needs no renumbering. */
  readonly hidden: boolean;
  readonly file: string;
  /** Counted from 1. */
  readonly line: number;
  readonly event: string;
  /** The name without the place: `drop AppendEntries`, `hidden swap Apply`, `field AppendEntries.leaderCommit`. */
  readonly name: string;
  readonly what: string;
}

export interface AcceptedDamage extends Damage {
  /** Whether the state after the damage equals that of the original trace. */
  readonly same: boolean;
  /** Another member has written a line about this entry of shards before. */
  readonly isRepeated: boolean;
}

export interface DamageReport {
  readonly total: number;
  readonly rejected: number;
  /** The damages that the verifier accepted. */
  readonly accepted: readonly AcceptedDamage[];
  readonly undecided: readonly Damage[];
  /** The numbers of made and detected damages by kind, with hidden ones separately. */
  readonly byKind: Readonly<Record<string, { made: number; rejected: number }>>;
}

export interface DamageOptions extends ReplayOptions {
  /** The directory of one run. */
  readonly run: string;
  /** Maximum number of damages, distributed evenly. By default, all are made. */
  readonly most?: number;
}

export interface PlannedDamage {
  readonly damage: Damage;
  /** The damaged lines of the file. */
  readonly lines: readonly Line[];
}

/** Damages every line of the run in every possible way, or in `most` of them, and verifies each result. */
export async function damageReport({ run, most, ...options }: DamageOptions): Promise<DamageReport> {
  const files = filesOf(run);
  const replay = await Replay.of(files, options);
  const accepted: AcceptedDamage[] = [];
  const undecided: Damage[] = [];
  const byKind: Record<string, { made: number; rejected: number }> = {};
  const chosen = sampleOf([...planned(files)], most);
  for (const plan of chosen) {
    const { damage } = plan;
    const damaged = damagedFiles(files, plan);
    const { kind: ofGroup, same } = replay.verdictOf(damaged);
    // A replay checks each group, but not the steps between groups.
    const isOfShards = shardEvents.has(damage.event) || damage.name.includes("Recover.share");
    const kind = ofGroup === "accepted" && isOfShards ? await wholeVerdictOf(damaged, options.specDirectory) : ofGroup;
    if (kind === "accepted") accepted.push({ ...damage, same, isRepeated: isOfShards && isRepeated(files, damage) });
    if (kind === "undecided") undecided.push(damage);
    const row = (byKind[`${damage.hidden ? "hidden " : ""}${damage.kind}`] ??= { made: 0, rejected: 0 });
    row.made++;
    if (kind === "rejected") row.rejected++;
  }
  return {
    total: chosen.length,
    rejected: chosen.length - accepted.length - undecided.length,
    accepted,
    undecided,
    byKind,
  };
}

function isRepeated(files: Files, { file, line }: Damage): boolean {
  const own = files.find(({ path }) => path === file)!.lines[line - 1]!;
  const isEarlier = (other: Line): boolean =>
    other.clock < own.clock && ["group", "event", "index"].every((field) => other[field] === own[field]);
  return files.some(({ lines }) => lines.some(isEarlier));
}

async function wholeVerdictOf(files: Files, specDirectory: string): Promise<string> {
  const directory = mkdtempSync(join(tmpdir(), "blixard-damaged-"));
  try {
    writeFiles(directory, files);
    return (await verifyTraces({ paths: [directory], specDirectory })).kind;
  } finally {
    rmSync(directory, { recursive: true });
  }
}

/** Returns `most` elements of `all`, distributed evenly. The selection is always the same. */
export function sampleOf<T>(all: readonly T[], most: number | undefined): readonly T[] {
  if (most === undefined || most >= all.length) return all;
  return Array.from({ length: most }, (_, at) => all[Math.floor((at * all.length) / most)]!);
}

/** Combines the reports of several runs. */
export function joined(reports: readonly DamageReport[]): DamageReport {
  const byKind: Record<string, { made: number; rejected: number }> = {};
  for (const [kind, { made, rejected }] of reports.flatMap((report) => Object.entries(report.byKind))) {
    const row = (byKind[kind] ??= { made: 0, rejected: 0 });
    row.made += made;
    row.rejected += rejected;
  }
  const sum = (of: (report: DamageReport) => number): number =>
    reports.reduce((total, report) => total + of(report), 0);
  const accepted = reports.flatMap((report) => report.accepted);
  const undecided = reports.flatMap((report) => report.undecided);
  return { total: sum(({ total }) => total), rejected: sum(({ rejected }) => rejected), accepted, undecided, byKind };
}

/** Formats the report as text. Accepted damages are grouped by name. */
export function damageText(report: DamageReport): string {
  const rows = Object.entries(report.byKind).map(
    ([kind, { made, rejected }]) => `  ${kind.padEnd(17)} ${rejected} of ${made}`,
  );
  const names = new Map<string, number>();
  for (const { name, same } of report.accepted) {
    const key = same ? `${name}, same state` : name;
    names.set(key, (names.get(key) ?? 0) + 1);
  }
  const accepted = [...names].sort((a, b) => b[1] - a[1]).map(([name, count]) => `  accepted: ${name} (${count})`);
  const share = ((100 * report.rejected) / Math.max(1, report.total)).toFixed(1);
  return [
    `${report.rejected} of ${report.total} damages rejected (${share} %), ${report.undecided.length} undecided`,
    ...rows,
    ...accepted,
  ].join("\n");
}

/** Yields every possible damage. */
export function* planned(files: Files): Generator<PlannedDamage> {
  for (const { path, lines } of files) {
    for (const [at, line] of lines.entries()) {
      const damage = (kind: DamageKind, hidden: boolean, detail = "", what = ""): Damage => {
        const name = `${hidden ? "hidden " : ""}${kind} ${line.event}${detail}`;
        return {
          kind,
          hidden,
          file: path,
          line: at + 1,
          event: line.event,
          name,
          what: `${path}:${at + 1} ${name} ${what}`.trimEnd(),
        };
      };
      for (const hidden of [false, true]) {
        if (at > 0) {
          yield { damage: damage("drop", hidden), lines: lines.toSpliced(at, 1) };
          yield {
            damage: damage("duplicate", hidden),
            lines: lines.toSpliced(at, 0, { ...line, clock: line.clock - (hidden ? 1 : 0) }),
          };
        }
        const next = lines[at + 1];
        if (at > 0 && next !== undefined)
          yield {
            damage: damage("swap", hidden, hidden ? ` and ${next.event}` : ""),
            lines: swapped(lines, at, hidden),
          };
      }
      for (const { field, value, line: changed } of changesOf(line, files)) {
        yield { damage: damage("field", false, `.${field}`, value), lines: lines.with(at, changed) };
      }
    }
  }
}

function swapped(lines: readonly Line[], at: number, hidden: boolean): readonly Line[] {
  const first = lines[at]!;
  const second = lines[at + 1]!;
  if (!hidden) return lines.with(at, second).with(at + 1, first);
  return lines.with(at, { ...second, clock: first.clock }).with(at + 1, { ...first, clock: second.clock });
}

/** Returns the files with the damage. If it is hidden, the lines are renumbered. */
export function damagedFiles(files: Files, { damage, lines }: PlannedDamage): Files {
  const sequence = new Map<string, number>();
  return files.map((file): RunFile => {
    const written = file.path === damage.file ? lines : file.lines;
    if (!damage.hidden) return { ...file, lines: written };
    const numbers = written.map(({ node }) => {
      const seq = (sequence.get(node) ?? 0) + 1;
      sequence.set(node, seq);
      return seq;
    });
    return { ...file, lines: written, numbers };
  });
}
