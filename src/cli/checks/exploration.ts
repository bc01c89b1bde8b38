/** Runs `model`: progress, report and exit status. */

import { formatDuration } from "../../client/values/duration.ts";
import { detailOf, userErrorOf } from "../../client/session/user-error.ts";
import { notify, writeLine } from "../terminal/output.ts";
import { exitStatus } from "../../base/errors.ts";
import { modelError, modelJson, modelText } from "../../checker/verify/model/model-report.ts";
import { runModelApart } from "../../checker/verify/model/model-apart.ts";
import type { ModelProgress, ModelRunOptions } from "../../checker/verify/model/model-run.ts";
import { Interruption } from "./interruption.ts";

export interface ExploreOptions {
  readonly file: string;
  readonly configurationFile: string | undefined;
  readonly workers: number | undefined;
  readonly maxStates: number | undefined;
  readonly safetyOnly: boolean;
  /** Milliseconds; undefined: no limit. */
  readonly timeout: number | undefined;
  readonly json: boolean;
}

/** Prints the report on stdout, also if it is a counterexample. Resolves to the exit status. */
export async function explore({
  file,
  configurationFile,
  workers,
  maxStates,
  safetyOnly,
  timeout,
  json,
}: ExploreOptions): Promise<number> {
  const given = { configurationFile, workers, maxStates };
  const options = {
    file,
    safetyOnly,
    print: notify,
    onProgress: watch(),
    ...withoutUndefined(given),
  } as ModelRunOptions;
  const interruption = new Interruption(timeout);
  const report = await runModelApart(options, interruption.signal);
  interruption.end();
  const stopped = interruption.signal.aborted && !report.complete && report.violation === undefined;
  const error = stopped
    ? interruption.error(`${report.distinct} states were explored`, ", or make the instance smaller")
    : userErrorOf(modelError(report));
  const detail = error === null ? {} : { error: detailOf(error) };
  await writeLine(json ? JSON.stringify({ ...modelJson(report), ...detail }, null, 2) : modelText(report));
  if (stopped && !json) notify(interruption.error(`${report.distinct} states were explored`).message);
  return stopped ? interruption.exit : (error?.exit ?? exitStatus.ok);
}

function withoutUndefined(given: Readonly<Record<string, unknown>>): Record<string, unknown> {
  return Object.fromEntries(Object.entries(given).filter(([, value]) => value !== undefined));
}

const secondsBetweenNotes = 5;

/** Prints the progress every few seconds. */
function watch(): (progress: ModelProgress, seconds: number) => void {
  let noted = 0;
  return ({ distinct, generated, depth, waiting }, seconds) => {
    if (seconds < noted + secondsBetweenNotes) return;
    noted = seconds;
    notify(
      `${distinct} distinct, ${generated} generated, depth ${depth}, ${waiting} waiting, ${formatDuration(seconds * 1000)}`,
    );
  };
}
