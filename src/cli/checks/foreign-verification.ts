/** Runs `verify --spec FILE.tla`: progress, verdict and exit status for the traces of another system. */

import { counted } from "../../base/counted.ts";
import { exitStatus } from "../../base/errors.ts";
import { notify, writeLine } from "../terminal/output.ts";
import type { VerifyProgress } from "../../checker/verify/check.ts";
import { type ForeignOptions, verifyForeignRuns } from "../../checker/verify/foreign/foreign-runs.ts";
import { Interruption } from "./interruption.ts";
import {
  failureOf,
  formatOf,
  printInterrupted,
  statesOnPage,
  textOf,
  type VerificationOptions,
  Watch,
  writePage,
} from "./trace-verification.ts";

type Options = ForeignOptions & Pick<VerificationOptions, "details" | "timeout" | "format" | "json" | "html">;

/** Prints the verdict on stdout, also a rejection. Resolves to the exit status. */
export async function runForeignVerification(options: Options): Promise<number> {
  const { html, follow = false } = options;
  const format = formatOf(options);
  // A report for a build server contains every run.
  const keepGoing = options.keepGoing === true || format === "junit" || format === "github";
  const watch = new Watch(keepGoing);
  const notes = new WaitNotes(format === "json");
  const interruption = new Interruption(options.timeout);
  const result = await verifyForeignRuns(
    { ...options, keepGoing, states: html === undefined ? 0 : statesOnPage },
    {
      signal: interruption.signal,
      print: notify,
      onProgress: (progress, waitingFor) =>
        waitingFor === undefined ? watch.see(progress) : notes.see(progress, waitingFor),
    },
  ).finally(() => {
    watch.end();
    interruption.end();
  });
  if (result.unjudged !== undefined) return printInterrupted(result, interruption, watch.lines, format);
  const text = textOf(result, format, options);
  // The states before the verdict are JSON lines, so the verdict is one, too.
  await writeLine(follow && format === "json" ? JSON.stringify(JSON.parse(text)) : text);
  if (html !== undefined) writePage(html, options, result.verdict);
  if (follow && result.verdict.kind === "accepted") notify(`${interruption.reason}: all lines so far were checked`);
  return failureOf(result.verdict, options) === undefined ? exitStatus.ok : exitStatus.verificationFailed;
}

const secondsBetweenNotes = 1;

/** Says how far a check that follows files has come, whenever that has changed. */
class WaitNotes {
  readonly #isJson: boolean;
  #noted = "";
  #nextSeconds = 0;

  constructor(isJson: boolean) {
    this.#isJson = isJson;
  }

  see({ lines, seconds }: VerifyProgress, waitingFor: readonly string[]): void {
    const waits = waitingFor.length === 0 ? "" : `; waiting for the next line of ${waitingFor.join(" and ")}`;
    const text = `following: ${counted(lines, "line")} accepted${waits}`;
    if (text === this.#noted || seconds < this.#nextSeconds) return;
    this.#noted = text;
    this.#nextSeconds = seconds + secondsBetweenNotes;
    if (this.#isJson) void writeLine(JSON.stringify({ kind: "following", lines, waitingFor }));
    else notify(text);
  }
}
