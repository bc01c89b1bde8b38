/** Thread that checks the runs of another system for `foreign-runs.ts`. */

import { isDeepStrictEqual } from "node:util";
import { parseConfiguration } from "../../tla/parse/configuration.ts";
import { refuseUnknownNames } from "../required-invariants.ts";
import { TraceFault } from "../../../trace/fault.ts";
import { nothingExamined } from "../sum.ts";
import { faultOf } from "./foreign-finding.ts";
import { serveTasks } from "../../../base/os/thread-task.ts";
import type { Verdict } from "../verdict.ts";
import { checkForeignRun } from "./foreign-check.ts";
import { constantsIn } from "./line-reader.ts";
import type { CheckControl } from "./run-steps.ts";
import type { ForeignNote, ForeignTask } from "./foreign-runs.ts";
import { type ForeignSpecification, loadForeignSpecification } from "./foreign-specification.ts";
import { type ForeignRun, skippedWarnings } from "./run-files.ts";
import { checkTlcTrace } from "./tlc-trace-check.ts";

/** Interval at which followed files are read. */
const pollMs = 100;

function checkerFor(
  { source, isForTlc, options }: ForeignTask,
  control: CheckControl,
  print: (text: string) => void,
): (run: ForeignRun) => Promise<Verdict> {
  const { progress } = control;
  const { required, interpret = false } = options;
  if (isForTlc)
    return async (run) => {
      const verdict = await checkTlcTrace(source, {
        file: run.files[0],
        states: options.states,
        required,
        print,
        progress,
      });
      return { ...verdict, warnings: [...skippedWarnings(run), ...verdict.warnings] };
    };
  let loaded: { readonly constants: readonly unknown[]; readonly specification: ForeignSpecification } | undefined;
  return async (run) => {
    const logged = constantsIn(run.files, options.mapping);
    const constants = logged.map(({ name, value }) => [name, value]);
    if (loaded === undefined || !isDeepStrictEqual(constants, loaded.constants))
      loaded = { constants, specification: await loadForeignSpecification(source, interpret, print, logged) };
    const { specification } = loaded;
    refuseUnknownNames(required ?? [], parseConfiguration(source.configuration), specification.actions);
    return checkForeignRun(specification, run, options, control);
  };
}

serveTasks(async (task: ForeignTask, notify: (note: ForeignNote) => void) => {
  const { runs, options, stop } = task;
  let linesBefore = 0;
  const control: CheckControl = {
    progress: (lines) => notify({ kind: "progress", lines: linesBefore + lines }),
    wait: (lines, waitingFor) => {
      notify({ kind: "progress", lines, waitingFor });
      return Atomics.wait(stop, 0, 0, pollMs) === "timed-out";
    },
  };
  const check = checkerFor(task, control, (text) => notify({ kind: "print", text }));
  for (const run of runs) {
    const verdict = await check(run).catch((error: unknown) => {
      // A run that lacks a constant has no specification, and must not hide the verdicts on the other runs.
      if (error instanceof TraceFault) return faultOf(error, nothingExamined);
      throw error;
    });
    linesBefore += verdict.lines;
    notify({ kind: "verdict", run: run.root, verdict });
    if (verdict.kind !== "accepted" && options.keepGoing !== true) break;
  }
});
