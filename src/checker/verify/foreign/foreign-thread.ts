/** Thread that checks the runs of another system for `foreign-runs.ts`. */

import { parseConfiguration } from "../../tla/parse/configuration.ts";
import { saidWhere } from "../model-source.ts";
import { refuseOtherInvariants } from "../required-invariants.ts";
import { serveTasks } from "../thread-task.ts";
import type { Verdict } from "../verdict.ts";
import { type CheckControl, checkForeignRun } from "./foreign-check.ts";
import type { ForeignNote, ForeignTask } from "./foreign-runs.ts";
import { loadForeignSpecification } from "./foreign-specification.ts";
import { type ForeignRun, skippedWarnings } from "./run-files.ts";
import { checkTlcTrace } from "./tlc-trace-check.ts";

/** Interval at which followed files are read. */
const pollMs = 100;

async function checkerFor(
  { source, isForTlc, options }: ForeignTask,
  control: CheckControl,
  print: (text: string) => void,
): Promise<(run: ForeignRun) => Promise<Verdict> | Verdict> {
  const { progress } = control;
  if (isForTlc)
    return async (run) => {
      const verdict = await checkTlcTrace(source, { file: run.files[0], states: options.states, print, progress });
      return { ...verdict, warnings: [...skippedWarnings(run), ...verdict.warnings] };
    };
  const specification = await loadForeignSpecification(source, options.interpret === true, print);
  return (run) => checkForeignRun(specification, run, options, control);
}

serveTasks(async (task: ForeignTask, notify: (note: ForeignNote) => void) => {
  const { source, runs, options, stop } = task;
  let linesBefore = 0;
  const control: CheckControl = {
    progress: (lines) => notify({ kind: "progress", lines: linesBefore + lines }),
    wait: (lines, waitingFor) => {
      notify({ kind: "progress", lines, waitingFor });
      return Atomics.wait(stop, 0, 0, pollMs) === "timed-out";
    },
  };
  const { invariants, properties } = saidWhere(source, () => parseConfiguration(source.configuration));
  refuseOtherInvariants(options.required ?? [], new Set([...invariants, ...properties]));
  const check = await checkerFor(task, control, (text) => notify({ kind: "print", text }));
  for (const run of runs) {
    const verdict = await check(run);
    linesBefore += verdict.lines;
    notify({ kind: "verdict", run: run.root, verdict });
    if (verdict.kind !== "accepted" && options.keepGoing !== true) break;
  }
});
