/** Decides when a target gets its next message. A storm of incidents becomes few messages. */

import { backoffMs } from "../../../base/backoff.ts";

/** A message waits so long for further changes, but at most for `longestGatherMs`. */
const quietMs = 5_000;
const longestGatherMs = 30_000;
const retryPause = { firstMs: 1_000, lastMs: 300_000 };

export class MessagePace {
  #gathering: { readonly sinceMs: number; readonly lastMs: number; readonly lastIndex: number } | null = null;
  #notBeforeMs = -Infinity;
  #failures = 0;

  /** `lastIndex` is that of the latest change which the target lacks; undefined if there is none. */
  isDue(lastIndex: number | undefined, everyMs: number, nowMs: number): boolean {
    if (lastIndex === undefined) {
      this.#gathering = null;
      return false;
    }
    const { sinceMs = nowMs, lastIndex: known, lastMs = nowMs } = this.#gathering ?? {};
    this.#gathering = { sinceMs, lastIndex, lastMs: known === lastIndex ? lastMs : nowMs };
    const isQuiet = nowMs - this.#gathering.lastMs >= Math.min(quietMs, everyMs);
    return nowMs >= this.#notBeforeMs && (isQuiet || nowMs - sinceMs >= longestGatherMs);
  }

  /** Must be called when an attempt has ended. */
  note(isDelivered: boolean, everyMs: number, nowMs: number): void {
    this.#failures = isDelivered ? 0 : this.#failures + 1;
    this.#notBeforeMs = nowMs + (isDelivered ? everyMs : backoffMs(retryPause, this.#failures));
    if (isDelivered) this.#gathering = null;
  }
}
