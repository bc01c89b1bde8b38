/** Combines the verdicts of several runs, or of several shares of one run. */

import { groupBy } from "../../base/lists.ts";
import { OverdueGuests } from "./overdue-guests.ts";
import type { Examined, Exercised, NodeCount, SkippedLines, Verdict } from "./verdict.ts";

/** A verdict with the directory or path of its run. */
export interface RunVerdict {
  readonly run: string;
  readonly verdict: Verdict;
}

/** The counters of a run of which no line was read. */
export const nothingExamined: Examined = {
  runs: 1,
  lines: 0,
  steps: 0,
  nodes: [],
  groups: {},
  events: {},
  invariants: [],
  properties: [],
  evaluations: 0,
  widest: 1,
  warnings: [],
  seconds: 0,
};

/**
 * Returns the verdict for all runs: that of the first run that was not accepted. Its counters include all runs up to
 * this one.
 */
export function summed(runs: readonly RunVerdict[], seconds: number): Verdict {
  const at = runs.findIndex(({ verdict }) => verdict.kind !== "accepted");
  const looked = at < 0 ? runs : runs.slice(0, at + 1);
  const verdicts = looked.map(({ verdict }) => verdict);
  const sum = (of: (examined: Examined) => number): number =>
    verdicts.reduce((total, verdict) => total + of(verdict), 0);
  const last = verdicts.at(-1);
  const shardSteps = sum((verdict) => verdict.shardSteps ?? 0);
  const gaps = verdicts.flatMap((verdict) => verdict.gaps ?? []);
  const examined: Examined = {
    runs: verdicts.length,
    lines: sum(({ lines }) => lines),
    steps: sum(({ steps }) => steps),
    ...(shardSteps === 0 ? {} : { shardSteps }),
    nodes: nodesOf(verdicts),
    groups: counts(verdicts.map(({ groups }) => groups)),
    events: Object.fromEntries(
      Object.entries(counts(verdicts.map(({ events }) => events))).sort((a, b) => b[1] - a[1]),
    ),
    invariants: last?.invariants ?? [],
    properties: last?.properties ?? [],
    evaluations: sum(({ evaluations }) => evaluations),
    widest: Math.max(1, ...verdicts.map(({ widest }) => widest)),
    warnings: verdicts.flatMap(({ warnings }) => warnings),
    ...new OverdueGuests(verdicts.flatMap(({ overdue = [] }) => overdue)).field,
    ...(gaps.length > 0 && { gaps }),
    seconds,
    ...foreignOf(verdicts),
  };
  if (last !== undefined && last.kind !== "accepted")
    return { ...last, ...examined, ...("exercised" in last && { exercised: exercisedBy(verdicts) }) };
  return { kind: "accepted", ...last, ...examined, exercised: exercisedBy(verdicts) };
}

/**
 * Returns the verdict for a run whose groups were distributed: that of the share that stopped first. Each share has
 * read and counted all lines up to the point where it stopped.
 */
export function firstOf(shares: readonly Verdict[]): Verdict {
  let first = shares[0];
  for (const verdict of shares) if (first === undefined || stopsBefore(verdict, first)) first = verdict;
  if (first === undefined) throw new Error("a run is checked by a thread");
  const evaluations = shares.reduce((total, verdict) => total + verdict.evaluations, 0);
  const common = { evaluations, widest: Math.max(...shares.map(({ widest }) => widest)) };
  return "exercised" in first ? { ...first, ...common, exercised: exercisedBy(shares) } : { ...first, ...common };
}

function foreignOf(verdicts: readonly Verdict[]): Pick<Examined, "foreign"> {
  const [first, ...others] = verdicts.flatMap(({ foreign }) => foreign ?? []);
  if (first === undefined) return {};
  const all = [first, ...others];
  const untaken = first.untaken.filter((action) => others.every((other) => other.untaken.includes(action)));
  const untakenBranches = first.untakenBranches.filter(({ at }) =>
    others.every((other) => other.untakenBranches.some((branch) => branch.at === at)),
  );
  const races = [
    ...groupBy(
      all.flatMap((one) => one.races ?? []),
      ({ law }) => law,
    ).values(),
  ].flatMap((some) => some[0] ?? []);
  const constants = new Map(all.flatMap((one) => one.constants ?? []).map((one) => [`${one.name} ${one.value}`, one]));
  const skipped = (kind: keyof SkippedLines): number =>
    all.reduce((total, { mapping }) => total + (mapping?.skipped[kind] ?? 0), 0);
  return {
    foreign: {
      ...first,
      taken: [...new Set(all.flatMap(({ taken }) => taken))],
      untaken,
      untakenBranches,
      ...(races.length > 0 && { races }),
      ...("hasTriedAllOrders" in first && { hasTriedAllOrders: all.every((one) => one.hasTriedAllOrders === true) }),
      ...(constants.size > 0 && { constants: [...constants.values()] }),
      ...(first.mapping && {
        mapping: { ...first.mapping, skipped: { json: skipped("json"), text: skipped("text") } },
      }),
    },
  };
}

function exercisedBy(verdicts: readonly Verdict[]): Exercised {
  return counts(verdicts.flatMap((verdict) => (verdict.kind === "rejected" ? [] : [verdict.exercised ?? {}])));
}

function stopsBefore(verdict: Verdict, other: Verdict): boolean {
  if (verdict.kind === "accepted" || other.kind === "accepted")
    return verdict.kind !== "accepted" && other.kind === "accepted";
  if (verdict.lines !== other.lines) return verdict.lines < other.lines;
  // An error in reading the file comes after the last line that was read.
  return verdict.event !== undefined && other.event === undefined;
}

function nodesOf(verdicts: readonly Verdict[]): readonly NodeCount[] {
  const nodes = new Map<string, NodeCount>();
  for (const { node, name, lines } of verdicts.flatMap((verdict) => verdict.nodes)) {
    nodes.set(node, { node, name, lines: (nodes.get(node)?.lines ?? 0) + lines });
  }
  return [...nodes.values()];
}

function counts(tables: readonly Readonly<Record<string, number>>[]): Record<string, number> {
  const total: Record<string, number> = {};
  for (const [name, count] of tables.flatMap((table) => Object.entries(table)))
    total[name] = (total[name] ?? 0) + count;
  return total;
}
