/** Timers and pending results for the shells of a simulated node. They end with its process. */

import type { Cancel, Pending, Timers } from "../../core/loops/ports.ts";
import type { NodeClock } from "./node-clock.ts";
import type { ProcessWorld, SimulatedProcess } from "./simulated-process.ts";

type Process = SimulatedProcess<ProcessWorld>;

/** Events that arrive within this time belong to one turn of the event loop. */
const turnMs = 0.1;
/** A timer is late by up to this time, so that nodes that start together do not stay in step. */
const lateMs = 1;

export function virtualTimers(node: Process & { readonly clock: NodeClock }): Timers {
  const after = (ms: number, work: () => void): Cancel => {
    let isCancelled = false;
    node.later(node.clock.trueMs(ms) + node.chance.between(0, lateMs), () => void (isCancelled || work()));
    return () => void (isCancelled = true);
  };
  return {
    after,
    every(periodMs, work) {
      let isCancelled = false;
      node.every(node.chance.between(0, periodMs), periodMs, () => void (isCancelled || work()));
      return () => void (isCancelled = true);
    },
    nextTurn: (work) => node.later(turnMs, work),
    afterSending: (work) => node.soon(work),
  };
}

/**
 * Starts an operation, like `new Promise`. Only its first outcome counts. The caller must call `then` during the
 * present event.
 */
export function pending<Value>(
  node: Process,
  start: (done: (value: Value) => void, failed: (error: unknown) => void) => void,
): Pending<Value> {
  const outcome = new Outcome<Value>(node);
  start(outcome.done, outcome.failed);
  return outcome;
}

class Outcome<Value> implements Pending<Value> {
  readonly #node: Process;
  #isOpen = true;
  #onDone: ((value: Value) => void) | null = null;
  #onFailed: ((error: unknown) => void) | null = null;

  constructor(node: Process) {
    this.#node = node;
  }

  readonly done = (value: Value): void => this.#end(() => this.#onDone?.(value));
  readonly failed = (error: unknown): void => this.#end(() => this.#onFailed?.(error));

  // oxlint-disable-next-line unicorn/no-thenable -- the shells take promises and these objects alike
  then(done: (value: Value) => void, failed: (error: unknown) => void): void {
    this.#onDone = done;
    this.#onFailed = failed;
  }

  #end(report: () => void): void {
    if (this.#isOpen) this.#node.soon(report);
    this.#isOpen = false;
  }
}
