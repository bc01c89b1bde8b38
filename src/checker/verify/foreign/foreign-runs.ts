/**
 * Entry point for the traces of another system: `verify --spec FILE.tla`. The specification comes from the user, so its
 * evaluation may not end. It runs in a thread that can be stopped.
 */

import { UserError } from "../../../base/errors.ts";
import type { VerifyProgress, VerifyResult } from "../check.ts";
import { type ModelSource, readModel } from "../model-source.ts";
import { runTask } from "../../../base/os/thread-task.ts";
import { startThread } from "../start-thread.ts";
import { type RunVerdict, summed } from "../sum.ts";
import type { Verdict } from "../verdict.ts";
import type { ForeignCheckOptions } from "./run-steps.ts";
import { emptyTrace } from "./foreign-finding.ts";
import { isItf } from "./itf-trace.ts";
import { type ForeignRun, foreignRuns } from "./run-files.ts";
import { readsOwnTrace } from "./own-trace.ts";

export interface ForeignOptions extends ForeignCheckOptions {
  /** The `.tla` file. */
  readonly spec: string;
  readonly config?: string | undefined;
  readonly paths: readonly string[];
  readonly interpret?: boolean;
  readonly keepGoing?: boolean;
}

export interface ForeignListeners {
  /** Stops the check. One that follows files first checks the lines that they have. */
  readonly signal?: AbortSignal;
  /** `waitingFor` is present when a check that follows files has no line to check. */
  readonly onProgress?: (progress: VerifyProgress, waitingFor: readonly string[] | undefined) => void;
  /** Receives the output of the specification. */
  readonly print?: (text: string) => void;
}

export interface ForeignTask {
  readonly source: ModelSource;
  readonly runs: readonly ForeignRun[];
  readonly isForTlc: boolean;
  readonly options: ForeignOptions;
  /** Its only element becomes 1 when files shall no longer be followed. */
  readonly stop: Int32Array;
}

export type ForeignNote =
  | { readonly kind: "progress"; readonly lines: number; readonly waitingFor?: readonly string[] }
  | { readonly kind: "print"; readonly text: string }
  | { readonly kind: "verdict"; readonly run: string; readonly verdict: Verdict };

/** The time that a stopped check gets for the last lines of followed files. */
const lastLinesMs = 10_000;

/** Throws only if no verdict is possible: a file is missing, or the specification or a name in a line is wrong. */
export async function verifyForeignRuns(
  options: ForeignOptions,
  listeners: ForeignListeners = {},
): Promise<VerifyResult> {
  const startedMs = performance.now();
  const source = readModel(options.spec, options.config);
  const isForTlc = await readsOwnTrace(source, options.paths);
  const found = runsOf(options, isForTlc);
  const stop = new Int32Array(new SharedArrayBuffer(4));
  const { runs, isComplete } = await checkInThread({ source, runs: found, isForTlc, options, stop }, listeners);
  const verdict = summed(runs, (performance.now() - startedMs) / 1000);
  const rest = found.slice(runs.length).map(({ root }) => root);
  if (!isComplete) return { verdict, runs, unjudged: rest };
  const isSplit =
    found.length > 1 && !isMerged(options) && !isForTlc && !found.every(({ files }) => files.every(isItf));
  const next = "Each file was checked as a run of its own. If they belong to one run, give --merge-by.";
  const advised = isSplit && verdict.kind === "rejected" && verdict.code === "TRACE_REFUSED";
  return { verdict: advised ? { ...verdict, next } : verdict, runs, unchecked: rest };
}

function isMerged({ mergeBy, evidence }: ForeignOptions): boolean {
  return mergeBy !== undefined || evidence !== undefined;
}

function runsOf(options: ForeignOptions, isForTlc: boolean): readonly ForeignRun[] {
  const { spec, paths, mergeBy, evidence, mapping, follow = false } = options;
  if (isForTlc && (evidence !== undefined || mapping !== undefined))
    throw new UserError(
      "INVALID_ARGUMENT",
      `${spec} reads its trace by itself, so it gets no mapping and no other order`,
      {
        next: "Leave out the flag, or name the specification that this one extends.",
      },
    );
  if (follow && evidence !== undefined)
    throw new UserError(
      "INVALID_ARGUMENT",
      "--follow cannot search for an order, because a later line may belong anywhere",
      {
        next: "Check the files when the program has ended.",
      },
    );
  if (isForTlc && (follow || mergeBy !== undefined))
    throw new UserError(
      "INVALID_ARGUMENT",
      `${spec} reads its trace by itself, so --follow and --merge-by cannot work`,
      {
        next: "Leave out the flag, or name the specification that this one extends.",
      },
    );
  if (isForTlc && paths.length === 0) return [{ root: spec, files: [] }];
  if (paths.length === 0)
    throw new UserError("INVALID_ARGUMENT", `verify needs traces to check against ${spec}`, {
      next: "Name files of JSON lines, or directories with them.",
    });
  const runs = foreignRuns(paths, isMerged(options) || follow, mapping !== undefined);
  const itf =
    isMerged(options) || follow || mapping !== undefined ? runs.flatMap(({ files }) => files).find(isItf) : undefined;
  if (itf !== undefined)
    throw new UserError("INVALID_ARGUMENT", `${itf} is in ITF, which has one whole run in its order`, {
      next: "Check it without a mapping, --follow and the flags about order.",
    });
  // Without a file, such a specification would read its default trace.
  const empty = isForTlc ? runs.find(({ files }) => files.length === 0) : undefined;
  if (empty !== undefined) throw emptyTrace(empty.root);
  const rotated = isForTlc ? runs.find(({ isUnordered }) => isUnordered === true) : undefined;
  if (rotated !== undefined)
    throw new UserError("INVALID_ARGUMENT", `${rotated.root} was rotated, and ${spec} reads only one file`, {
      next: `Join ${rotated.files.join(", ")} into one file, the oldest first.`,
    });
  if (!follow || runs.length === 1) return runs;
  throw new UserError("INVALID_ARGUMENT", `--follow checks one run, and the paths have ${runs.length}`, {
    next: "Name one file, or with --merge-by the files or the directory of one run.",
  });
}

async function checkInThread(
  task: ForeignTask,
  { signal, onProgress, print }: ForeignListeners,
): Promise<{ readonly runs: readonly RunVerdict[]; readonly isComplete: boolean }> {
  const startedMs = performance.now();
  const runs: RunVerdict[] = [];
  const receive = (note: ForeignNote): void => {
    if (note.kind === "print") return print?.(note.text);
    if (note.kind === "verdict") return void runs.push({ run: note.run, verdict: note.verdict });
    onProgress?.({ lines: note.lines, seconds: (performance.now() - startedMs) / 1000 }, note.waitingFor);
  };
  const over = new AbortController();
  let timer: NodeJS.Timeout | undefined;
  const stop = (): void => {
    Atomics.store(task.stop, 0, 1);
    Atomics.notify(task.stop, 0);
    timer = setTimeout(() => over.abort(), task.options.follow === true ? lastLinesMs : 0).unref();
  };
  signal?.addEventListener("abort", stop, { once: true });
  if (signal?.aborted === true) stop();
  const thread = startThread("foreign/foreign-thread");
  try {
    await runTask<ForeignNote, void>(thread, task, receive, over.signal);
    return { runs, isComplete: true };
  } catch (error) {
    if (!over.signal.aborted || error !== over.signal.reason) throw error;
    return { runs, isComplete: false };
  } finally {
    clearTimeout(timer);
    await thread.terminate();
  }
}
