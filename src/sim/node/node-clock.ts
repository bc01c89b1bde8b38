/** The clocks of one node. They run at their own rate, and the wall clock may jump. */

import type { Scheduler } from "../world/scheduler.ts";
import { epochMs } from "../world/world.ts";

export class NodeClock {
  readonly #scheduler: Scheduler;
  #offsetMs: number;
  #rate = 1;
  #wallMs = 0;

  constructor(scheduler: Scheduler, offsetMs: number) {
    this.#scheduler = scheduler;
    this.#offsetMs = offsetMs;
  }

  /** Returns the monotonic time. */
  localMs(): number {
    return this.#offsetMs + this.#rate * this.#scheduler.nowMs;
  }

  wallMs(): number {
    return Math.round(epochMs + this.#wallMs + this.localMs());
  }

  /** Returns the virtual time in which these clocks advance by `ms`. */
  trueMs(ms: number): number {
    return ms / this.#rate;
  }

  /** Changes the rate of the clocks, and lets the wall clock jump. */
  setRate(rate: number, wallJumpMs: number): void {
    this.#offsetMs = this.localMs() - rate * this.#scheduler.nowMs;
    this.#rate = rate;
    this.#wallMs += wallJumpMs;
  }
}
