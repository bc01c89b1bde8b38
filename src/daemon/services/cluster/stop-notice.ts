/**
 * Announcement that this node is about to stop. Meanwhile, other nodes that want to stop do not count on it for the
 * quorum.
 */

import type { Clock } from "../../../core/loops/ports.ts";

/**
 * The announcement expires after this time, since the command that made it may have ended before it stopped the node.
 */
const inForceMs = 30_000;

export class StopNotice {
  readonly #clock: Clock;
  #endMs = -Infinity;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get isInForce(): boolean {
    return this.#clock() < this.#endMs;
  }

  announce(): void {
    this.#endMs = this.#clock() + inForceMs;
  }

  withdraw(): void {
    this.#endMs = -Infinity;
  }
}
