import { type ErrorCode, type ErrorDetails, UserError } from "../../../base/errors.ts";
import type { ModelBegun, ModelProgress, ModelReport, ModelRunOptions } from "./model-run.ts";
import { startThread } from "../start-thread.ts";

export type ModelTask = Omit<ModelRunOptions, "onProgress" | "onBegin" | "print">;

/** Messages from the thread. The last one is a report or an error. */
export type ModelAnswer =
  | { readonly kind: "begun"; readonly begun: ModelBegun }
  | { readonly kind: "progress"; readonly progress: ModelProgress; readonly seconds: number }
  | { readonly kind: "print"; readonly text: string }
  | { readonly kind: "report"; readonly report: ModelReport }
  | { readonly kind: "user-error"; readonly code: ErrorCode; readonly message: string; readonly place: ErrorDetails }
  | { readonly kind: "error"; readonly error: Error };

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
  const thread = startThread("model/model-run-thread", task satisfies ModelTask);
  try {
    return await new Promise<ModelReport>((resolve, reject) => {
      const stop = (): void => {
        const seconds = (performance.now() - startedMs) / 1000;
        const found = {
          violation: undefined,
          complete: false,
          ended: false,
          unchecked: [],
          partlyChecked: begun.properties,
        };
        resolve({ ...begun, ...progress, ...found, threads: 1, seconds });
      };
      const receive = (answer: ModelAnswer): void => {
        switch (answer.kind) {
          case "begun":
            begun = answer.begun;
            return;
          case "progress":
            progress = answer.progress;
            onProgress?.(progress, answer.seconds);
            return;
          case "print":
            print?.(answer.text);
            return;
          case "report":
            resolve(answer.report);
            return;
          case "user-error":
            reject(new UserError(answer.code, answer.message, answer.place));
            return;
          case "error":
            reject(answer.error);
        }
      };
      signal.addEventListener("abort", stop, { once: true });
      if (signal.aborted) stop();
      thread.on("message", receive).on("error", reject);
      thread.on("exit", (code) => reject(new Error(`the thread that explores ended with ${code}`)));
    });
  } finally {
    await thread.terminate();
  }
}
