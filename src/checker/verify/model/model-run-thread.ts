/** Thread that explores a model for `model-apart.ts`. */

import { parentPort, workerData } from "node:worker_threads";
import { present } from "../../../base/assert.ts";
import { UserError } from "../../../base/errors.ts";
import type { ModelAnswer, ModelTask } from "./model-apart.ts";
import { runModel } from "./model-run.ts";

const port = present(parentPort, "runs as a thread");
// The rule is about windows. A message to a thread has no target origin.
// oxlint-disable-next-line unicorn/require-post-message-target-origin
const answer = (message: ModelAnswer): void => port.postMessage(message);

try {
  const report = await runModel({
    ...(workerData as ModelTask),
    onBegin: (begun) => answer({ kind: "begun", begun }),
    onProgress: (progress, seconds) => answer({ kind: "progress", progress, seconds }),
    print: (text) => answer({ kind: "print", text }),
  });
  answer({ kind: "report", report });
} catch (error) {
  if (error instanceof UserError)
    answer({ kind: "user-error", code: error.code, message: error.message, place: error.place });
  else answer({ kind: "error", error: error as Error });
}
