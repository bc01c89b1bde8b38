/**
 * What the shells need from their process. The daemon passes the clocks, timers and promises of Node.js. The simulator
 * passes its own, which run on virtual time.
 */

import type { Envelope, Reply } from "../machine/model/commands.ts";
import type { NodeId } from "../raft/message.ts";
import type { LogEffect } from "../worker/record-effect.ts";
import type { Attempt } from "./attempts.ts";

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

/** Requests through the log. `submit` and `linearize` fail with a `UserError` if there is no final answer in time. */
export interface LogRequests {
  readonly appliedIndex: number;
  /** Gives the reply to a command. If the command was accepted, it first waits until this node has applied it. */
  submit(envelope: Envelope, timeoutMs: number): Pending<Reply>;
  /** Waits until this node has applied everything that was committed before the call. */
  linearize(timeoutMs: number): Pending<void>;
  /** Whether the leader has confirmed the renewal. */
  renewLease(node: NodeId, epoch: number, timeoutMs: number): Pending<boolean>;
  /** Makes one attempt at this node, which should be the leader. */
  attemptHere(
    question: { readonly kind: "submit"; readonly envelope: Envelope } | { readonly kind: "read-index" },
    timeoutMs: number,
  ): Pending<Attempt>;
  /** Waits for the next change of the leader or of the applied index, at most `ms`. */
  nextChange(ms: number): Pending<void>;
}

/** The log for operators. */
export type ShellLog = Readonly<
  Record<LogEffect["level"], (message: string, fields: Readonly<Record<string, unknown>>) => void>
>;
