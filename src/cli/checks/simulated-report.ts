/** Reports of `simulate`. */

import { addedShardStats, batchesIn, type ShardStats } from "../../sim/shards/shard-world.ts";
import { type CheckedRun, failureOf, findingsText } from "./simulated-run.ts";

/** Returns one line for a run, followed by its findings. */
export function runText(run: CheckedRun): string {
  const { stats, seed, faults, traceHash, upgraded } = run.result;
  const marker = failureOf(run) === undefined ? "ok  " : "FAIL";
  const head = `${marker} seed ${seed}  ${stats.virtualSeconds.toFixed(0)} s  ${stats.lines} lines  ${stats.acknowledged} acknowledged`;
  return `${head}  ${stats.elections} elections  ${stats.faults} faults  trace ${traceHash.slice(0, 12)}  ${faults.join(",")}${upgraded ? "  upgraded" : ""}${findingsText(run)}`;
}

/** Sums over all runs. */
export interface RunsSummary {
  readonly runs: number;
  readonly failedSeeds: readonly number[];
  readonly virtualSeconds: number;
  readonly virtualSecondsPerSecond: number;
  readonly linesVerifiedPerSecond: number;
  readonly lines: number;
  readonly acknowledged: number;
  readonly outcomesUnknown: number;
  readonly faults: number;
  readonly faultsByKind: Readonly<Record<string, number>>;
  readonly messagesDropped: number;
  readonly messagesDuplicated: number;
  readonly messagesLate: number;
  readonly elections: number;
  readonly damageFound: number;
  /** Number of daemons that ended, without those after disk errors. */
  readonly crashes: number;
  readonly powerCuts: number;
  readonly diskCopies: number;
  readonly problems: readonly string[];
  readonly traceHashes: readonly string[];
  /** Only for clusters with shards. */
  readonly shards?: ShardStats;
}

/** Adds up the results of runs, so that the runs need not be kept. */
export class RunsCount {
  readonly #sums = {
    virtualSeconds: 0,
    lines: 0,
    acknowledged: 0,
    outcomesUnknown: 0,
    faults: 0,
    messagesDropped: 0,
    messagesDuplicated: 0,
    messagesLate: 0,
    elections: 0,
    damageFound: 0,
    crashes: 0,
    powerCuts: 0,
    diskCopies: 0,
  };
  readonly #byKind = new Map<string, number>();
  readonly #failedSeeds: number[] = [];
  readonly #problems: string[] = [];
  readonly #traceHashes: string[] = [];
  #shards: ShardStats | undefined;
  #runs = 0;
  #simulatedInMs = 0;
  #verifiedInMs = 0;

  add(run: CheckedRun): void {
    const { stats, seed, problems, traceHash } = run.result;
    const sums = this.#sums;
    this.#runs += 1;
    this.#simulatedInMs += run.simulatedInMs;
    this.#verifiedInMs += run.verifiedInMs;
    sums.virtualSeconds += stats.virtualSeconds;
    if (run.verdict !== null) sums.lines += stats.lines;
    sums.acknowledged += stats.acknowledged;
    sums.outcomesUnknown += run.history.unknown;
    sums.faults += stats.faults;
    sums.messagesDropped += stats.dropped;
    sums.messagesDuplicated += stats.duplicated;
    sums.messagesLate += stats.late;
    sums.elections += stats.elections;
    sums.damageFound += stats.damageFound;
    sums.crashes += stats.crashes;
    sums.powerCuts += stats.powerCuts;
    sums.diskCopies += stats.diskCopies;
    for (const [kind, count] of Object.entries(stats.byKind))
      this.#byKind.set(kind, (this.#byKind.get(kind) ?? 0) + count);
    if (run.result.shards !== undefined) this.#shards = addedShardStats(run.result.shards, this.#shards);
    this.#traceHashes.push(traceHash);
    const failure = failureOf(run);
    if (failure === undefined) return;
    this.#failedSeeds.push(seed);
    this.#problems.push(...(problems.length > 0 ? problems : [failure]));
  }

  summary(): RunsSummary {
    const { virtualSeconds, lines } = this.#sums;
    return {
      runs: this.#runs,
      failedSeeds: this.#failedSeeds,
      ...this.#sums,
      virtualSecondsPerSecond: virtualSeconds / (this.#simulatedInMs / 1_000),
      linesVerifiedPerSecond: lines / (this.#verifiedInMs / 1_000),
      faultsByKind: Object.fromEntries([...this.#byKind].sort((a, b) => b[1] - a[1])),
      problems: this.#problems,
      traceHashes: this.#traceHashes,
      ...(this.#shards === undefined ? {} : { shards: this.#shards }),
    };
  }
}

export function summaryText(summary: RunsSummary): string {
  const round = (value: number): string => Math.round(value).toLocaleString("en-US");
  const { runs, failedSeeds, faultsByKind } = summary;
  const bad = failedSeeds.length > 0 ? `, broken with seed ${failedSeeds.join(", ")}` : ", all accepted";
  const hours = summary.virtualSeconds / 3_600;
  const kinds = Object.entries(faultsByKind).map(([kind, count]) => `${kind} ${round(count)}`);
  return [
    [
      `${runs} ${runs === 1 ? "run" : "runs"}${bad}`,
      `${round(summary.virtualSeconds)} simulated seconds (${hours.toFixed(1)} hours) at ${round(summary.virtualSecondsPerSecond)} a second`,
      `${round(summary.lines)} lines verified at ${round(summary.linesVerifiedPerSecond)} a second`,
      `${round(summary.acknowledged)} acknowledged requests, ${round(summary.outcomesUnknown)} of unknown outcome, ${round(summary.elections)} elections`,
    ].join("; "),
    `${round(summary.faults)} faults${kinds.length === 0 ? "" : `: ${kinds.join(", ")}`}`,
    `${round(summary.diskCopies + summary.crashes)} moves and deaths: ${round(summary.diskCopies)} moves of disks, ${round(summary.crashes - summary.powerCuts)} deaths of daemons, ${round(summary.powerCuts)} power cuts`,
    `messages: ${round(summary.messagesDropped)} lost, ${round(summary.messagesDuplicated)} twice, ${round(summary.messagesLate)} late`,
    ...(summary.shards === undefined ? [] : [shardsText(summary.shards)]),
  ].join("\n");
}

export function shardsText(stats: ShardStats): string {
  const count = (name: keyof ShardStats): string => stats[name].toLocaleString("en-US");
  return [
    `${batchesIn(stats).toLocaleString("en-US")} batches over several shards: ${count("committed")} committed, ${count("refused")} refused, ${count("late")} aborted without a vote, ${count("answered")} answered before`,
    `${count("writes")} writes in one group, ${count("reads")} reads, ${count("listings")} listings, ${count("repeats")} requests repeated after their reply, ${count("lateCommands")} late commands`,
    `${count("splits")} new shards, ${count("refoundings")} foundings given up, ${count("moves")} moves of members, ${count("recoveries")} recoveries with ${count("replayed")} outcomes sent again, ${count("metaLeaders")} leaders of meta`,
  ].join("\n");
}
