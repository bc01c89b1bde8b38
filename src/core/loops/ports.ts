/**
 * What the shells need from their process. The daemon passes the clocks, timers and promises of Node.js. The simulator
 * passes its own, which run on virtual time.
 */

import type { LogEffect } from "../worker/record-effect.ts";

/** Returns milliseconds. */
export type Clock = () => number;

/** Cancels a timer. */
export type Cancel = () => void;

export interface Timers {
  readonly after: (ms: number, work: () => void) => Cancel;
  /** The first call may come sooner than `periodMs`. */
  readonly every: (periodMs: number, work: () => void) => Cancel;
  /** Runs `work` at the end of this turn of the event loop, after all input that has arrived. */
  readonly nextTurn: (work: () => void) => void;
  /** Runs `work` when the present event is handled and its messages are sent, before the next event. */
  readonly afterSending: (work: () => void) => void;
}

/** A result that comes later, such as a promise. One of the two functions is called, but not before `then` returns. */
export interface Pending<Value> {
  then(done: (value: Value) => void, failed: (error: unknown) => void): unknown;
}

/** The log for operators. */
export type ShellLog = Readonly<
  Record<LogEffect["level"], (message: string, fields: Readonly<Record<string, unknown>>) => void>
>;
