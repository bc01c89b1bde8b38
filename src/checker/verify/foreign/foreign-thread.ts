/** Thread that checks the runs of another system for `foreign-runs.ts`. */

import { parentPort, workerData } from "node:worker_threads";
import { present } from "../../../base/assert.ts";
import { UserError } from "../../../base/errors.ts";
import { parseConfiguration } from "../../tla/parse/configuration.ts";
import { saidWhere } from "../model-source.ts";
import { refuseOtherInvariants } from "../required-invariants.ts";
import type { Verdict } from "../verdict.ts";
import { type CheckControl, checkForeignRun } from "./foreign-check.ts";
import type { ForeignAnswer, ForeignTask } from "./foreign-runs.ts";
import { loadForeignSpecification } from "./foreign-specification.ts";
import { type ForeignRun, skippedWarnings } from "./run-files.ts";
import { checkTlcTrace } from "./tlc-trace-check.ts";

/** Interval at which followed files are read. */
const pollMs = 100;

const port = present(parentPort, "runs as a thread");
// The rule is about windows. A message to a thread has no target origin.
// oxlint-disable-next-line unicorn/require-post-message-target-origin
const answer = (message: ForeignAnswer): void => port.postMessage(message);
const print = (text: string): void => answer({ kind: "print", text });

const { source, runs, isForTlc, options, stop } = workerData as ForeignTask;
let linesBefore = 0;

const control: CheckControl = {
  progress: (lines) => answer({ kind: "progress", lines: linesBefore + lines }),
  wait: (lines, waitingFor) => {
    answer({ kind: "progress", lines, waitingFor });
    return Atomics.wait(stop, 0, 0, pollMs) === "timed-out";
  },
};

async function checker(): Promise<(run: ForeignRun) => Promise<Verdict> | Verdict> {
  const { progress } = control;
  if (isForTlc)
    return async (run) => {
      const verdict = await checkTlcTrace(source, { file: run.files[0], states: options.states, print, progress });
      return { ...verdict, warnings: [...skippedWarnings(run), ...verdict.warnings] };
    };
  const specification = await loadForeignSpecification(source, options.interpret === true, print);
  return (run) => checkForeignRun(specification, run, options, control);
}

try {
  const { invariants, properties } = saidWhere(source, () => parseConfiguration(source.configuration));
  refuseOtherInvariants(options.required ?? [], new Set([...invariants, ...properties]));
  const check = await checker();
  for (const run of runs) {
    const verdict = await check(run);
    linesBefore += verdict.lines;
    answer({ kind: "verdict", run: run.root, verdict });
    if (verdict.kind !== "accepted" && options.keepGoing !== true) break;
  }
  answer({ kind: "end" });
} catch (error) {
  if (error instanceof UserError)
    answer({ kind: "user-error", code: error.code, message: error.message, place: error.place });
  else answer({ kind: "error", error: error as Error });
}
