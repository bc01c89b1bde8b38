/** Limits for one connection of an unauthenticated peer (`limits.ts`). A violation closes it with `Http2Error`. */

import { Allowance } from "../serving/allowance.ts";
import type { Limits } from "../serving/limits.ts";
import { Http2Error, errorCode } from "./frames.ts";

export class StrangerRules {
  readonly #limits: Limits;
  readonly #resets: Allowance;
  #lingeredS = 0;
  #relayedBytes = 0;

  constructor(limits: Limits) {
    this.#limits = limits;
    this.#resets = new Allowance(limits.resets, limits.resetsPerSecond);
  }

  callBegan(): void {
    this.#lingeredS = 0;
    this.#relayedBytes = 0;
  }

  /** A client could otherwise cause work without end by cancelling its calls (CVE-2023-44487, CVE-2025-8671). */
  countReset(): void {
    if (!this.#resets.use(performance.now())) throw new Http2Error(errorCode.calm, "too many streams were reset");
  }

  /** Counts request bytes that are relayed to grpc-js, whose own limit is too high for unauthenticated peers. */
  countRelayed(bytes: number): void {
    this.#relayedBytes += bytes;
    if (this.#relayedBytes > this.#limits.strangerRequestBytes)
      throw new Http2Error(errorCode.calm, "the request is too large");
  }

  /**
   * Called once a second. Returns true if the client has begun no call for too long, or does not complete its request.
   * `isServed`: the server works on a complete request.
   */
  isLingering(isServed: boolean): boolean {
    this.#lingeredS = isServed ? 0 : this.#lingeredS + 1;
    return this.#lingeredS > this.#limits.strangerTimeoutS;
  }
}
