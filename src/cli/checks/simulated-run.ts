/** One simulated run with all checks: the specification, linearizability, and those of the simulator itself. */

import type { SimulationOptions, SimulationResult } from "../../sim/simulation.ts";
import { runWithoutLines, streamLines } from "../../sim/line-stream.ts";
import type { StorageMode } from "../../sim/scenario.ts";
import { simulate } from "../../sim/simulate.ts";
import { simulateShards, type ShardOptions } from "../../sim/simulate-shards.ts";
import { simulateWithSql } from "../../sim/sql-disks.ts";
import { verifyLines } from "../../checker/verify/check.ts";
import { checkLinearizability } from "../../checker/verify/history/linearizability.ts";
import { linearizabilityText } from "../../checker/verify/history/linear-report.ts";
import type { LinearizabilityVerdict } from "../../checker/verify/history/linear-verdict.ts";
import { verdictText } from "../../checker/verify/report/report.ts";
import { checkRun } from "../../checker/verify/run-check.ts";
import type { Verdict } from "../../checker/verify/verdict.ts";
import { historyOf } from "./simulated-history.ts";

export interface CheckedRun {
  readonly result: SimulationResult;
  /** Null if the traces were not verified. */
  readonly verdict: Verdict | null;
  readonly history: LinearizabilityVerdict;
  readonly simulatedInMs: number;
  readonly verifiedInMs: number;
}

export interface CheckOptions {
  readonly specDirectory: string;
  readonly storage: StorageMode;
  /** Whether to verify the traces, which takes most of the time. True by default. */
  readonly verifies?: boolean;
  /** Adds the unmet expectations of a scenario to the result. */
  readonly expect?: (result: SimulationResult) => SimulationResult;
}

/** Longer runs are checked while they run, because their traces do not fit in memory. In virtual seconds. */
const secondsInMemory = 3_600;
const windowMs = 30_000;

/**
 * Runs a simulation and checks it. A long run is simulated twice: first alone, then with the checker, which reads the
 * same trace.
 */
export async function checkedRun(options: SimulationOptions, check: CheckOptions): Promise<CheckedRun> {
  const began = performance.now();
  const long = check.storage === "memory" && options.seconds > secondsInMemory;
  const run =
    check.storage === "sqlite"
      ? await simulateWithSql(options)
      : long
        ? runWithoutLines({ ...options, windowMs })
        : simulate(options);
  const simulated = performance.now();
  const result = check.expect?.(run) ?? run;
  const checked = long
    ? await verifyAgain(options, result, check)
    : { result, verdict: await verifyResult(result, check) };
  const history = checkLinearizability(historyOf(result.requests));
  return { ...checked, history, simulatedInMs: simulated - began, verifiedInMs: performance.now() - simulated };
}

/** Runs a cluster with shards. The simulation checks what the clients see, because recoveries may lose writes. */
export async function checkedShardRun(options: ShardOptions, check: CheckOptions): Promise<CheckedRun> {
  const began = performance.now();
  const result = simulateShards({ ...options, hasTraces: check.verifies !== false });
  const simulated = performance.now();
  const verdict = await verifyResult(result, check);
  const history = checkLinearizability(historyOf(result.requests));
  return { result, verdict, history, simulatedInMs: simulated - began, verifiedInMs: performance.now() - simulated };
}

async function verifyResult(
  result: SimulationResult,
  { specDirectory, verifies }: CheckOptions,
): Promise<Verdict | null> {
  if (verifies === false) return null;
  return verifyLines(
    result.lines.map(({ lines }) => lines),
    { specDirectory },
  );
}

async function verifyAgain(
  options: SimulationOptions,
  result: SimulationResult,
  { specDirectory }: CheckOptions,
): Promise<Pick<CheckedRun, "result" | "verdict">> {
  const stream = streamLines({ ...options, windowMs });
  const verdict = await checkRun(() => ({ nodes: result.lines, lines: stream.lines }), { specDirectory });
  const again = stream.result();
  if (again === undefined || again.traceHash === result.traceHash) return { result, verdict };
  const problem = `the same seed gave two traces: ${result.traceHash} and ${again.traceHash}`;
  return { result: { ...result, problems: [...result.problems, problem] }, verdict };
}

/** Returns the kind of failure without numbers, so that two runs can be compared. Undefined if the run passed. */
export function failureOf({ result, verdict, history }: CheckedRun): string | undefined {
  const [problem] = result.problems;
  if (verdict?.kind === "undecided") return "undecided by the specification";
  if (verdict?.kind === "rejected") return verdict.law ?? verdict.event?.event ?? verdict.code;
  if (problem !== undefined)
    return `problem: ${problem
      .replace(/\[.*/s, "")
      .replace(/[0-9.]+/g, "#")
      .slice(0, 120)}`;
  return history.kind === "linearizable" ? undefined : `history: ${history.kind}`;
}

/** Returns the complete findings, each after a blank line. */
export function findingsText({ result, verdict, history }: CheckedRun): string {
  const parts = result.problems.map((problem) => `       ${problem}`);
  if (verdict !== null && verdict.kind !== "accepted") parts.push(verdictText(verdict));
  if (history.kind !== "linearizable") parts.push(linearizabilityText(history));
  return parts.map((part) => `\n${part}`).join("");
}
