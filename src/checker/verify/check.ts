/** Entry point of the checker: verifies traces against the specification and returns a verdict. */

import { UserError } from "../../base/errors.ts";
import { runsByCluster } from "../../trace/reading/cluster-runs.ts";
import type { TraceLine } from "../../trace/event.ts";
import { TraceFault } from "../../trace/fault.ts";
import { MemoryLines } from "../../trace/reading/memory-lines.ts";
import { mergeLines, openRun } from "../../trace/reading/merge.ts";
import { periodOf, type TraceRun } from "../../trace/reading/trace-files.ts";
import { type Checkpoint, parseCheckpoint } from "./checkpoints/checkpoint.ts";
import { Continuation } from "./checkpoints/continuation.ts";
import { Examination } from "./explanations/examination.ts";
import { checkInThreads, isDivisible } from "./threads.ts";
import { faultVerdict, checkRun } from "./run-check.ts";
import { type RunVerdict, summed } from "./sum.ts";
import type { Verdict } from "./verdict.ts";
import type { RunCheckOptions, VerifyOptions, VerifyProgress } from "./check-options.ts";

export type { RunCheckOptions, VerifyProgress } from "./check-options.ts";

export interface VerifyResult {
  /** The combined verdict: accepted, or that of the first run that was not accepted. */
  readonly verdict: Verdict;
  /** The verdicts of the runs, in order. Without `keepGoing`, up to the first that was not accepted. */
  readonly runs: readonly RunVerdict[];
  /** If `signal` stopped the check: the runs without a verdict. `verdict` covers only the others. */
  readonly unjudged?: readonly string[];
  /** Without `keepGoing`: the runs after the one that was not accepted. */
  readonly unchecked?: readonly string[];
}

/**
 * Checks traces against the specification: every line must be a step that `Step(e)` allows, and all invariants and
 * properties must hold. Stops at the first line that is not allowed. Throws only if no verdict is possible, for example
 * if a path does not exist or the specification cannot be read.
 */
export async function verifyTraces(options: VerifyOptions): Promise<Verdict> {
  return (await verifyRuns(options)).verdict;
}

/** Does the same as `verifyTraces`, and also returns the verdict of each run. */
export async function verifyRuns(options: VerifyOptions): Promise<VerifyResult> {
  const startedMs = performance.now();
  const { paths, jobs = 1, apart = false, keepGoing = false, group, signal } = options;
  const found = runsByCluster(paths);
  const isAlone = options.continuation !== undefined || (!apart && (jobs === 1 || !isDivisible(found, options)));
  const checked = isAlone ? checkSequentially(found, options) : checkInThreads(found, options);
  const runs: RunVerdict[] = [];
  let unjudged: readonly string[] | undefined;
  try {
    for await (const run of checked) {
      runs.push(run);
      if (run.verdict.kind !== "accepted" && !keepGoing) break;
    }
  } catch (error) {
    if (signal?.aborted !== true) throw error;
    unjudged = found.slice(runs.length).map(({ root }) => root);
  }
  const verdict = summed(runs, (performance.now() - startedMs) / 1000);
  if (unjudged !== undefined) return { verdict, runs, unjudged };
  const unchecked = found.slice(runs.length).map(({ root }) => root);
  return { verdict: somethingChecked(verdict, paths.join(" "), group), runs, unchecked };
}

/** Does the same for a run whose lines are in memory, grouped by node. */
export async function verifyLines(
  traces: readonly (readonly TraceLine[])[],
  options: RunCheckOptions,
): Promise<Verdict> {
  const nodes: { node: string; name: string; lines: readonly TraceLine[] }[] = [];
  for (const lines of traces) {
    const header = lines[0];
    if (header === undefined) continue;
    nodes.push({ node: header.node, name: header.event === "Header" ? header.name : header.node, lines });
  }
  const verdict = await checkRun(
    () => ({ nodes, lines: mergeLines(nodes.map(({ node, lines }) => new MemoryLines(node, lines))) }),
    options,
  );
  return somethingChecked(verdict, "the run", options.group);
}

/** Checks one run that `runsByCluster` returned. */
export async function checkFiles(
  run: TraceRun,
  { allowTorn = false, ...given }: RunCheckOptions & { readonly allowTorn?: boolean },
): Promise<Verdict> {
  const from = given.continuation === undefined && given.fromStart !== true ? checkpointOfPeriod(run) : undefined;
  const options = from === undefined ? given : { ...given, continuation: new Continuation(from), isLast: true };
  const { continuation } = options;
  const readUpTo = (node: string): number => continuation?.readUpTo(node) ?? 0;
  const reading = { schema: true, allowTorn, allowRemoved: true, allowLoss: true, allowGrowth: true };
  return checkRun((warn) => ({ ...openRun(run, { ...reading, readUpTo, warn }), mayLoseLines: true }), options);
}

/** Returns the checkpoint that comes with the traces of a period. If its file is damaged, the check reports that. */
export function checkpointOfPeriod(run: TraceRun): Checkpoint | undefined {
  try {
    const text = periodOf(run)?.checkpoint;
    return text === undefined ? undefined : parseCheckpoint(text);
  } catch (error) {
    if (error instanceof TraceFault) return undefined;
    throw error;
  }
}

async function* checkSequentially(runs: readonly TraceRun[], options: VerifyOptions): AsyncGenerator<RunVerdict> {
  const startedMs = performance.now();
  let before = 0;
  for (const run of runs) {
    const onProgress = ({ lines }: VerifyProgress): void =>
      options.onProgress?.({ lines: before + lines, seconds: (performance.now() - startedMs) / 1000 });
    const verdict = await checkFiles(run, { ...options, onProgress });
    before += verdict.lines;
    yield { run: run.root, verdict };
  }
}

/** Turns an accepted verdict into an error if no step was checked. */
export function somethingChecked(verdict: Verdict, where: string, group: string | undefined): Verdict {
  if (verdict.kind !== "accepted" || verdict.steps > 0 || verdict.from !== undefined) return verdict;
  const what = `no step of ${group === undefined ? "any node" : `group ${group}`} is there, so nothing was checked`;
  const fault = new TraceFault(
    "TRACE_EMPTY",
    where,
    0,
    what,
    "Name the directory that holds the .jsonl files of a run.",
  );
  const { kind: _kind, exercised: _exercised, ...examined } = verdict;
  return { ...faultVerdict(fault, new Examination()), ...examined };
}

/** Returns the error with which a command ends, or undefined if the traces were accepted. */
export function errorOf(verdict: Verdict): UserError | undefined {
  if (verdict.kind === "accepted") return undefined;
  const location = verdict.line === 0 ? verdict.file : `${verdict.file}:${verdict.line}`;
  const next = verdict.next === undefined ? {} : { next: verdict.next };
  return new UserError(verdict.kind === "undecided" ? "UNDECIDED" : verdict.code, `${location}: ${verdict.what}`, next);
}
