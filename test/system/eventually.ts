/** Functions that wait for conditions. These tests do not wait for fixed times. */

import { spawnSync } from "node:child_process";

/**
 * The interval between two checks grows, so that a condition is noticed quickly, and a long wait does not slow the
 * machine down.
 */
const firstPauseMs = 20;
const longestPauseMs = 160;

/**
 * Repeats `condition` until it returns a value other than false, null or undefined, and returns that. An error counts
 * as "not yet". At the deadline, it fails with `what` and the last error.
 */
export async function eventually<T>(
  condition: () => Promise<T | false | null | undefined> | T | false | null | undefined,
  deadlineMs: number,
  what: string,
): Promise<T> {
  const start = performance.now();
  let reason = "";
  for (let pauseMs = firstPauseMs; ; pauseMs = Math.min(pauseMs * 1.2, longestPauseMs)) {
    try {
      const value = await condition();
      if (value !== false && value !== null && value !== undefined) return value;
      reason = "";
    } catch (error) {
      reason = `: ${error instanceof Error ? error.message : String(error)}`;
    }
    if (performance.now() - start > deadlineMs) throw new Error(`not within ${deadlineMs} ms: ${what}${reason}`);
    await new Promise((resolve) => setTimeout(resolve, pauseMs));
  }
}

/** Returns the value of `work`. Fails with `what` if it takes too long. */
export async function within<T>(work: Promise<T>, deadlineMs: number, what: string): Promise<T> {
  let timer: NodeJS.Timeout | undefined;
  const late = new Promise<never>((_resolve, reject) => {
    timer = setTimeout(() => reject(new Error(`not within ${deadlineMs} ms: ${what}`)), deadlineMs);
  });
  return Promise.race([work, late]).finally(() => clearTimeout(timer));
}

/** On an idle machine, an empty program starts faster than this. */
const idleStartMs = 60;
let slowestStartMs = idleStartMs;
let measuredAt = Number.NEGATIVE_INFINITY;

/**
 * Converts a duration on an idle machine to one on this machine. The factor is the ratio of the slowest start of an
 * empty program so far to that on an idle machine. It is measured at most once a second.
 */
export function atThisPace(ms: number): number {
  const start = performance.now();
  if (start - measuredAt >= 1_000) {
    spawnSync(process.execPath, ["-e", "0"]);
    measuredAt = performance.now();
    slowestStartMs = Math.max(slowestStartMs, measuredAt - start);
  }
  return (ms * slowestStartMs) / idleStartMs;
}
