/** Thread that checks runs for `threads.ts`. */

import { parentPort } from "node:worker_threads";
import { UserError } from "../../base/errors.ts";
import { checkFiles } from "./check.ts";
import type { ThreadAnswer, ThreadTask } from "./threads.ts";

// The rule is about windows. A message to a thread has no target origin.
// oxlint-disable-next-line unicorn/require-post-message-target-origin
const answer = (message: ThreadAnswer): void => parentPort?.postMessage(message);

parentPort?.on("message", async ({ run, options }: ThreadTask) => {
  try {
    const onProgress = ({ lines }: { readonly lines: number }): void => answer({ kind: "progress", lines });
    answer({ kind: "verdict", verdict: await checkFiles(run, { ...options, onProgress }) });
  } catch (error) {
    if (error instanceof UserError)
      answer({ kind: "user-error", code: error.code, message: error.message, place: error.place });
    else answer({ kind: "error", error: error as Error });
  }
});
