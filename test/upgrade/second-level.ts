/**
 * The golden log of level 2: the logs of the first release, applied by a cluster that begins at level 2 or is raised to
 * it in the middle. `second-level.jsonl.br` has one line for each log. The steps are in `dafe35a.jsonl.br`; only rows
 * that differ from those are stored.
 *
 * Run as a program, this file writes the golden log with the current code. Level 2 was released with blixard 0.2.0, so
 * the log must not change.
 */

import { pathToFileURL } from "node:url";
import { apply } from "../../src/core/state-machine/apply.ts";
import type { Command } from "../../src/core/state-machine/model/commands.ts";
import { applyLeader, applyMembers, applyRecovery } from "../../src/core/state-machine/state/group-events.ts";
import { digest, emptyState, rowsOf, stateFromRows } from "../../src/core/state-machine/state/state.ts";
import {
  GoldenPlayer,
  goldenLogOf,
  isAccepted,
  readLines,
  writeLines,
  type At,
  type GoldenLine,
  type Machine,
  type Outcome,
  type RowLine,
  type Step,
} from "./golden-log.ts";

/** The results of one log at level 2. */
export interface SecondLevelLog {
  /** For each step, the rows that differ from level 1. The value is null if a row is not written. */
  readonly rows: readonly (readonly RowLine[])[];
  /** The digest of the final state. */
  readonly digest: string;
  /** The same digest if the cluster begins at level 1 and is raised in the middle of the log. */
  readonly raised: string;
}

export const secondLevelLog = goldenLogOf("second-level");

export const machine: Machine = {
  apply,
  applyMembers,
  applyLeader,
  applyRecovery,
  emptyState,
  stateFromRows,
  rowsOf,
  digest,
};

/** Returns a player whose program supports at most level 2. */
export function secondLevelPlayer({ apply, ...others }: Machine = machine): GoldenPlayer {
  return new GoldenPlayer({ ...others, apply: (state, entry) => apply(state, entry, 2) });
}

/**
 * Returns the logs of the first release, without those of thousands of entries, which take long and contain few texts.
 */
export function firstLogs(): readonly (readonly GoldenLine[])[] {
  const logs: GoldenLine[][] = [];
  for (const line of readLines<GoldenLine>(goldenLogOf("dafe35a"))) {
    if (line.step === "log") logs.push([]);
    logs.at(-1)?.push(line);
  }
  return logs.filter((log) => log.every((line) => line.step !== "series" || line.times < 2_000));
}

/** Returns the log of a cluster that begins at `level`. Entries before its first command are at level 1. */
export function atLevel(log: readonly GoldenLine[], level: number): readonly GoldenLine[] {
  const init = /("kind":"cluster-init","clusterId":"[^"]*")\}/;
  const first = log.findIndex(
    (line) => line.step === "command" && "text" in line && init.test(line.text) && isAccepted(line),
  );
  return first === -1
    ? []
    : log
        .slice(first)
        .map((line, index) =>
          index === 0 && "text" in line ? { ...line, text: line.text.replace(init, `$1,"level":${level}}`) } : line,
        );
}

/**
 * Replaces the command in the middle of the log by a raise. It is not inserted, because later commands contain the
 * indexes of earlier ones.
 */
export function raisedInMiddle(log: readonly Step[], level: number): readonly Step[] {
  const middle = log.findIndex(({ step }, index) => step === "command" && index >= log.length / 2 && index > 2);
  return log.map((line, index) =>
    index === middle && line.step === "command" ? commandStep(line, { kind: "cluster-level", level }) : line,
  );
}

function commandStep({ index, timeMs }: At, command: Command): Step {
  return {
    step: "command",
    index,
    timeMs,
    text: JSON.stringify({ client: `level-${index}`, sequence: 1, acknowledged: 1, command }),
  };
}

/** Returns the rows of a step that differ from those in `line`, which are those of level 1. */
export function changedRows(line: GoldenLine, { rows = [] }: Outcome): readonly RowLine[] {
  const before = new Map(line.rows?.map(([table, key, value]) => [`${table} ${key}`, value]));
  const written = new Set(rows.map(([table, key]) => `${table} ${key}`));
  const missing = (line.rows ?? []).filter(([table, key]) => !written.has(`${table} ${key}`));
  return [
    ...rows.filter(([table, key, value]) => before.get(`${table} ${key}`) !== value),
    ...missing.map(([table, key]): RowLine => [table, key, null]),
  ];
}

function play(log: readonly GoldenLine[]): SecondLevelLog {
  const player = secondLevelPlayer();
  const raised = secondLevelPlayer();
  const rows = atLevel(log, 2).map((line) => changedRows(line, player.play(line)));
  for (const step of raisedInMiddle(log, 2)) raised.play(step);
  return { rows, digest: digest(player.state), raised: digest(raised.state) };
}

if (import.meta.url === pathToFileURL(process.argv[1] ?? "").href) writeLines(secondLevelLog, firstLogs().map(play));
