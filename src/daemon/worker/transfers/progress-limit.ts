/** Limits long work by time without progress. */

import { UserError } from "../../../base/errors.ts";
import { hangMs } from "../../../base/time-limits.ts";
import { ignore } from "../../../base/os/expected-errors.ts";

/** Ticks are counted instead of time, so that a daemon that was paused does not blame the work. */
const tickMs = 5_000;

/** Returns the result of `work`. If the value of `measure` stays the same, it aborts `stalled` and throws. */
export function whileAdvancing<T>(
  work: Promise<T>,
  measure: () => Promise<number>,
  stalled: AbortController,
): Promise<T> {
  return new Promise((resolve, reject) => {
    let last: number | undefined;
    let idleTicks = 0;
    let measuring: Promise<void> | null = null;
    const note = (progress: number): void => {
      if (progress !== last) idleTicks = 0;
      last = progress;
    };
    const timer = setInterval(() => {
      measuring ??= measure()
        .then(note, ignore("UserError"))
        .finally(() => (measuring = null));
      if (++idleTicks <= hangMs / tickMs) return;
      clearInterval(timer);
      const next = "Check the disks of both workers, and the network between them.";
      stalled.abort(
        new UserError("TIMEOUT", `the copy of the disk has not advanced for ${hangMs / 1_000} s`, { next }),
      );
      reject(stalled.signal.reason as Error);
    }, tickMs).unref();
    work.then(resolve, reject).finally(() => clearInterval(timer));
  });
}
