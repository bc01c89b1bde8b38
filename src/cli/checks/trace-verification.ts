/** Runs `verify`: progress, verdict and exit status. */

import { randomUUID } from "node:crypto";
import { writeFileSync } from "node:fs";
import { availableParallelism } from "node:os";
import { resolve } from "node:path";
import { detailOf, userErrorOf } from "../../client/session/user-error.ts";
import { formatDuration } from "../../client/values/duration.ts";
import { notify, writeLine } from "../terminal/output.ts";
import { printable } from "../../client/values/printable.ts";
import { UserError, exitStatus } from "../../base/errors.ts";
import { onlyRun, runsByCluster } from "../../trace/reading/cluster-runs.ts";
import { TraceFault } from "../../trace/fault.ts";
import { openRun } from "../../trace/reading/merge.ts";
import type { PlacedLine } from "../../trace/reading/reader.ts";
import { plainName } from "../../trace/reading/trace-bytes.ts";
import { findRuns, runBytes } from "../../trace/reading/trace-files.ts";
import {
  type VerifyProgress,
  type VerifyResult,
  checkpointOfPeriod,
  errorOf,
  verifyRuns,
} from "../../checker/verify/check.ts";
import { latestCheckpoint, writeCheckpoint } from "../../checker/verify/checkpoints/checkpoint.ts";
import { Continuation } from "../../checker/verify/checkpoints/continuation.ts";
import { refuseUnknownInvariants, unmetRequirements } from "../../checker/verify/required-invariants.ts";
import { findingPage } from "../../checker/verify/report/page.ts";
import { githubAnnotations } from "../../checker/verify/report/report-github.ts";
import { junitXml } from "../../checker/verify/report/report-junit.ts";
import { partialText, runsText, verdictJson, verdictText } from "../../checker/verify/report/report.ts";
import { referenceTo, type Verdict } from "../../checker/verify/verdict.ts";
import { Interruption } from "./interruption.ts";
import type { VerifyOptions } from "../../checker/verify/check-options.ts";

const verdictFormats = ["text", "json", "junit", "github"] as const;
export type VerdictFormat = (typeof verdictFormats)[number];

export interface ReportOptions {
  /** The text of an accepted verdict has all invariants, counts and runs. */
  readonly details?: boolean;
  /** Invariants that the traces must exercise and confirm. */
  readonly required?: readonly string[];
}

export interface VerificationOptions extends ReportOptions {
  readonly paths: readonly string[];
  readonly specDirectory: string;
  /** The specification comes from the user, so its evaluation may not end. It runs in a thread that can be stopped. */
  readonly apart?: boolean;
  readonly allowTorn: boolean;
  /** Use the interpreter alone, and no generated code. */
  readonly interpret?: boolean;
  readonly group?: string | undefined;
  readonly bound?: number | undefined;
  /** Number of threads. Undefined: it depends on the size of the traces. */
  readonly jobs?: number | undefined;
  readonly keepGoing: boolean;
  /** Time limit in milliseconds. Undefined: none. */
  readonly timeout?: number | undefined;
  readonly format?: VerdictFormat | undefined;
  readonly json: boolean;
  /** Path for the HTML page about the finding. */
  readonly html?: string | undefined;
  /** Directory of checkpoints: the check begins at the latest one and writes the next. */
  readonly checkpoint?: string | undefined;
  /** Nodes whose traces are lost, by name or id. */
  readonly lost?: readonly string[] | undefined;
  /** Begin with the first line in spite of checkpoints. */
  readonly fromStart?: boolean;
}

/** Number of states on the page. */
export const statesOnPage = 200;
/** Minimum size of traces that justifies another thread, because V8 compiles the checker again in each thread. */
const bytesForEachThread = 32 << 20;

/** Prints the verdict on stdout, also a rejection. Resolves to the exit status. */
export async function runTraceVerification(options: VerificationOptions): Promise<number> {
  const { paths, specDirectory, allowTorn, group, bound, timeout, html } = options;
  const format = formatOf(options);
  refuseUnknownInvariants(options.required ?? [], specDirectory);
  // A report for a build server contains every run.
  const keepGoing = options.keepGoing || format === "junit" || format === "github";
  const watch = new Watch(keepGoing);
  const interruption = new Interruption(timeout);
  const continuation = continuationOf(options);
  const bytes = findRuns(paths).reduce((total, run) => total + runBytes(run), 0);
  const verified = await verifyRuns({
    paths,
    specDirectory,
    allowTorn,
    jobs: options.jobs ?? worthwhileJobs(bytes),
    keepGoing,
    apart: options.apart ?? false,
    interpret: options.interpret ?? false,
    fromStart: options.fromStart ?? false,
    signal: interruption.signal,
    onProgress: (progress) => watch.see(progress),
    ...(group === undefined ? {} : { group }),
    ...(bound === undefined ? {} : { bound }),
    ...(html === undefined ? {} : { states: statesOnPage }),
    ...(continuation === undefined ? {} : { continuation }),
    ...(options.lost === undefined ? {} : { lost: options.lost }),
  } satisfies VerifyOptions);
  const result = withCheckpoint(verified, continuation, options);
  watch.end();
  interruption.end();
  if (result.unjudged !== undefined) return printInterrupted(result, interruption, watch.lines, format);
  await writeLine(textOf(result, format, options));
  if (html !== undefined) writePage(html, options, result.verdict);
  return failureOf(result.verdict, options) === undefined ? exitStatus.ok : exitStatus.verificationFailed;
}

function continuationOf({ paths, checkpoint, fromStart = false }: VerificationOptions): Continuation | undefined {
  if (checkpoint === undefined) return undefined;
  const run = onlyRun(paths, "a checkpoint is of one run of one cluster");
  return new Continuation(fromStart ? undefined : (latestCheckpoint(checkpoint) ?? (run && checkpointOfPeriod(run))));
}

/**
 * Writes the next checkpoint if all lines were accepted, also if only a part of them could be checked, because a node
 * has removed the others: the next check continues there.
 */
function withCheckpoint(
  result: VerifyResult,
  continuation: Continuation | undefined,
  { checkpoint = "" }: VerificationOptions,
): VerifyResult {
  const { verdict } = result;
  if (continuation?.next === undefined || verdict.kind === "rejected") return result;
  const written = referenceTo(writeCheckpoint(checkpoint, continuation.next));
  if (verdict.kind === "accepted") return { ...result, verdict: { ...verdict, checkpoint: written } };
  notify(`checkpoint ${written.number} is written: the next check continues there`);
  return result;
}

/** Prints the verdicts found so far. A rejection among them is final. */
export async function printInterrupted(
  result: VerifyResult,
  interruption: Interruption,
  lines: number,
  format: VerdictFormat,
): Promise<number> {
  const { verdict, runs, unjudged = [] } = result;
  const rejected = verdict.kind !== "accepted";
  const runsLeft = `${unjudged.length} of ${runs.length + unjudged.length} runs`;
  const error = interruption.error(`no verdict on ${runsLeft}; ${lines} lines were checked`);
  const exit = rejected ? exitStatus.verificationFailed : interruption.exit;
  if (format === "json") {
    const found = JSON.parse(verdictJson(verdict, runs)) as object;
    const kind = rejected ? verdict.kind : "stopped";
    await writeLine(JSON.stringify({ ...found, ok: false, kind, unjudged, error: detailOf(error) }, null, 2));
    return exit;
  }
  if (rejected || format === "junit") await writeLine(textOf(result, format, {}));
  if (format !== "junit") await writeLine(lineByLine(partialText(runs, unjudged)));
  notify(error.message);
  return exit;
}

export function formatOf({ format, json }: Pick<VerificationOptions, "format" | "json">): VerdictFormat {
  if (json && format !== undefined && format !== "json") {
    throw new UserError("INVALID_ARGUMENT", `--json and --format ${format} cannot be combined`, {
      next: "Give one of them.",
    });
  }
  return json ? "json" : (format ?? "text");
}

function worthwhileJobs(bytes: number): number {
  return Math.max(1, Math.min(availableParallelism(), Math.floor(bytes / bytesForEachThread)));
}

export function textOf(result: VerifyResult, format: VerdictFormat, options: ReportOptions): string {
  const { required } = options;
  switch (format) {
    case "text":
      return lineByLine(plainText(result, options));
    case "json":
      return withError(result, options);
    case "junit":
      return junitXml(result, required);
    case "github": {
      const annotations = githubAnnotations(result, process.cwd(), required);
      return lineByLine([annotations, withoutCommands(plainText(result, options))].join("\n"));
    }
  }
}

function plainText(
  { verdict, runs, unchecked }: VerifyResult,
  { details = false, required = [] }: ReportOptions,
): string {
  const parts = [
    verdictText(verdict, details),
    details || verdict.kind !== "accepted" ? runsText(runs, unchecked) : "",
    ...unmetRequirements(verdict, required).map(
      ({ title, error }) => `${title} (${error.code}): ${error.message}.\n  ${error.place.next}`,
    ),
  ];
  return parts.filter((part) => part !== "").join("\n\n");
}

/** Returns the error with which the command ends, or undefined if the verdict is all that was asked for. */
export function failureOf(verdict: Verdict, { required = [] }: ReportOptions): UserError | undefined {
  return errorOf(verdict) ?? unmetRequirements(verdict, required)[0]?.error;
}

/**
 * Puts the text between lines that make GitHub Actions ignore commands. A path or value in the report may contain a
 * line like `::warning::`.
 */
function withoutCommands(text: string): string {
  const token = randomUUID();
  return `::stop-commands::${token}\n${text}\n::${token}::`;
}

/** Escapes control characters except line breaks, because texts from a trace may contain any character. */
function lineByLine(text: string): string {
  return text.split("\n").map(printable).join("\n");
}

/** The verdict as JSON, with the error in the form that all commands use. */
function withError({ verdict, runs }: VerifyResult, options: ReportOptions): string {
  const json = verdictJson(verdict, runs);
  const error = userErrorOf(failureOf(verdict, options));
  return error === null ? json : JSON.stringify({ ...JSON.parse(json), ok: false, error: detailOf(error) }, null, 2);
}

export function writePage(path: string, { paths }: Pick<VerificationOptions, "paths">, verdict: Verdict): void {
  if (verdict.kind === "accepted") {
    notify(`all lines were accepted, so ${path} is not written`);
    return;
  }
  writeFileSync(path, findingPage(verdict, verdict.foreign === undefined ? linesOfRun(paths, verdict.file) : []));
  notify(`${resolve(path)} shows the lines around it`);
}

/** Returns the lines of the run that has this file, or none if the finding is that the run cannot be opened. */
function linesOfRun(paths: readonly string[], path: string): Iterable<PlacedLine> {
  const run = runsByCluster(paths).find(({ files }) => files.some((file) => plainName(file) === plainName(path)));
  if (run === undefined) return [];
  try {
    return openRun(run, { schema: false, allowTorn: true, allowRemoved: true, allowLoss: true, warn: () => {} }).lines;
  } catch (error) {
    if (error instanceof TraceFault) return [];
    throw error;
  }
}

const secondsBetweenNotes = 5;
const secondsBetweenUpdates = 0.2;

/** Shows the progress, at a terminal in one line that is overwritten. */
export class Watch {
  readonly #afterwards: string;
  readonly #live = process.stderr.isTTY === true;
  #noted = 0;

  /** Number of lines read so far. */
  lines = 0;

  constructor(keepGoing: boolean) {
    this.#afterwards = keepGoing ? "" : ", all accepted so far";
  }

  see({ lines, seconds }: VerifyProgress): void {
    this.lines = lines;
    if (seconds < this.#noted + (this.#live ? secondsBetweenUpdates : secondsBetweenNotes)) return;
    this.#noted = seconds;
    const text = `${lines} lines in ${formatDuration(seconds * 1000)}, ${Math.round(lines / seconds)} a second${this.#afterwards}`;
    if (this.#live) process.stderr.write(`\r\u001b[K${text}`);
    else notify(text);
  }

  /** Clears the overwritten line. */
  end(): void {
    if (this.#live && this.#noted > 0) process.stderr.write("\r\u001b[K");
  }
}
