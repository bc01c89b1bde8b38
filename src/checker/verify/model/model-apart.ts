import type { ModelBegun, ModelProgress, ModelReport, ModelRunOptions } from "./model-run.ts";
import { runTask } from "../../../base/os/thread-task.ts";
import { startThread } from "../start-thread.ts";

export type ModelTask = Omit<ModelRunOptions, "onProgress" | "onBegin" | "print">;

export type ModelNote =
  | { readonly kind: "begun"; readonly begun: ModelBegun }
  | { readonly kind: "progress"; readonly progress: ModelProgress; readonly seconds: number }
  | { readonly kind: "print"; readonly text: string };

/**
 * Does the same as `runModel` in a separate thread, so that `signal` can stop it even if the evaluation of a single
 * expression does not end. The report then contains the progress so far.
 */
export async function runModelApart(
  { onProgress, print, ...task }: ModelRunOptions,
  signal: AbortSignal,
): Promise<ModelReport> {
  const startedMs = performance.now();
  let begun: ModelBegun = { module: task.file, invariants: [], properties: [], warnings: [] };
  let progress: ModelProgress = { generated: 0, distinct: 0, depth: 0, waiting: 0 };
  const receive = (note: ModelNote): void => {
    if (note.kind === "print") return print?.(note.text);
    if (note.kind === "begun") return void (begun = note.begun);
    progress = note.progress;
    onProgress?.(progress, note.seconds);
  };
  const thread = startThread("model/model-run-thread");
  try {
    return await runTask<ModelNote, ModelReport>(thread, task satisfies ModelTask, receive, signal);
  } catch (error) {
    if (!signal.aborted || error !== signal.reason) throw error;
    const seconds = (performance.now() - startedMs) / 1000;
    const found = { violation: undefined, complete: false, ended: false, unchecked: [] };
    return { ...begun, ...progress, ...found, partlyChecked: begun.properties, threads: 1, seconds };
  } finally {
    await thread.terminate();
  }
}
