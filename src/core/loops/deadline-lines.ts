/**
 * Makes the lines about the deadlines of watchdogs (`spec/Readings.tla`), from the requests that go to the driver.
 *
 * The specification only asks how far a deadline lies after the request for the renewal. A line for each renewal would
 * repeat the same distance every two seconds. So a deadline gets a line if it lies further than all earlier ones under
 * the same terms: the check of that line covers every deadline without one. A line each minute shows the clock of an
 * idle worker (`checker/verify/open-requests.ts`).
 */

import type { LeaseRecord } from "../state-machine/model/records.ts";
import type { TracedClusterStep } from "../../trace/event.ts";

const lineEveryMs = 60_000;

export class DeadlineLines {
  #askedMs = 0;
  #last: { readonly leaseMs: number; readonly askedMs: number; readonly longestMs: number } | undefined;

  /** When the last granted renewal was sent. */
  get askedMs(): number {
    return this.#askedMs;
  }

  /** The leader has granted the renewal that was sent at `askedMs`. */
  noteGrant(askedMs: number): void {
    this.#askedMs = Math.max(this.#askedMs, Math.ceil(askedMs));
  }

  /** Returns the line for this deadline, or undefined if an earlier one covers it. */
  lineFor(deadlineMs: number, { leaseMs }: Pick<LeaseRecord, "leaseMs">): TracedClusterStep | undefined {
    const askedMs = this.#askedMs;
    const untilMs = Math.min(Math.floor(deadlineMs), Number.MAX_SAFE_INTEGER);
    const last = this.#last?.leaseMs === leaseMs ? this.#last : undefined;
    if (last !== undefined && untilMs - askedMs <= last.longestMs && askedMs < last.askedMs + lineEveryMs)
      return undefined;
    this.#last = { leaseMs, askedMs, longestMs: Math.max(untilMs - askedMs, last?.longestMs ?? -Infinity) };
    return { event: "SetDeadline", askedMs, untilMs };
  }
}
