/** Runs the process that delivers a notification. The secrets of the target reach it by stdin. */

import { execFile } from "node:child_process";
import type { Delivery } from "../../notify/delivery.ts";
import type { Outcome } from "../../notify/outcome.ts";

const longestMs = 45_000;
const textLimit = 300;

export function deliverBy([program = "", ...args]: readonly string[], delivery: Delivery): Promise<Outcome> {
  return new Promise((resolve) => {
    const child = execFile(program, args, { timeout: longestMs, killSignal: "SIGKILL" }, (error, stdout) => {
      if (error === null) return resolve(outcomeIn(stdout));
      const failure = error.killed ? `no answer within ${longestMs / 1_000} s` : `its process ended with ${error.code}`;
      resolve({ failure });
    });
    child.stdin?.on("error", () => undefined).end(JSON.stringify(delivery));
  });
}

/** The text may come from a server, and the log refuses halves of characters. */
function outcomeIn(printed: string): Outcome {
  try {
    const outcome = JSON.parse(printed) as Outcome;
    if (outcome.failure === null) return outcome;
    return { ...outcome, failure: Buffer.from(outcome.failure.slice(0, textLimit)).toString() };
  } catch {
    return { failure: "its process gave no answer" };
  }
}
