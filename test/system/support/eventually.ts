/** Functions that wait for conditions. These tests do not wait for fixed times. */

import { spawnSync } from "node:child_process";
import { cpus, loadavg } from "node:os";

/**
 * The interval between two checks grows, so that a condition is noticed quickly, and a long wait does not slow the
 * machine down.
 */
const firstPauseMs = 20;
const longestPauseMs = 160;

const finalErrors = new WeakSet<object>();

/**
 * Runs assertions that waiting must not repair. If they fail, each `eventually` around them fails at once with their
 * error.
 */
export function always(assertions: () => void): void {
  try {
    assertions();
  } catch (error) {
    finalErrors.add(error as object);
    throw error;
  }
}

/** Whether the error comes from `always`. Code that catches errors to try again must throw such an error on. */
export function isFinal(error: unknown): boolean {
  return finalErrors.has(error as object);
}

/**
 * Repeats `condition` until it returns a value other than false, null or undefined, and returns that. An error counts
 * as "not yet", unless it comes from `always`. At the deadline, it fails with `what` and the last error.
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
      if (isFinal(error)) throw error;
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
/** Older measurements say nothing about the present load. */
const recentMs = 60_000;
/** A single start may be fast by chance, also on a busy machine. */
const leastStarts = 3;

/** What `Pace` measures. */
export interface Gauges {
  nowMs(): number;
  /** Starts an empty program, and waits for its end. */
  startProgram(): void;
  /** The number of processes that have competed for each processor in the last minute. */
  load(): number;
}

/** How much slower than an idle machine this one has recently been. */
export class Pace {
  readonly #gauges: Gauges;
  #starts: { readonly endMs: number; readonly tookMs: number }[] = [];

  constructor(gauges: Gauges) {
    this.#gauges = gauges;
  }

  /** Returns the factor of the slowest recent start, or the load if that is higher. It is at least 1. */
  factor(): number {
    const nowMs = this.#gauges.nowMs();
    this.#starts = this.#starts.filter(({ endMs }) => nowMs - endMs < recentMs);
    if (this.#starts.every(({ endMs }) => nowMs - endMs >= 1_000)) this.#measure();
    while (this.#starts.length < leastStarts) this.#measure();
    return Math.max(1, this.#gauges.load(), ...this.#starts.map(({ tookMs }) => tookMs / idleStartMs));
  }

  #measure(): void {
    const startMs = this.#gauges.nowMs();
    this.#gauges.startProgram();
    const endMs = this.#gauges.nowMs();
    this.#starts.push({ endMs, tookMs: endMs - startMs });
  }
}

const pace = new Pace({
  nowMs: () => performance.now(),
  startProgram: () => void spawnSync(process.execPath, ["-e", "0"]),
  load: () => (loadavg()[0] ?? 0) / Math.max(1, cpus().length),
});

/** Converts a duration on an idle machine to one on this machine under its present load. Two calls may differ. */
export function atThisPace(ms: number): number {
  return ms * pace.factor();
}
