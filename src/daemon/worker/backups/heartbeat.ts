/** Streams that a client keeps open for as long as it needs something from this worker. */

import { settlesWithin } from "../../../base/time-limits.ts";
import { sleep } from "../../../base/os/expected-errors.ts";

const everyMs = 1_000;

/**
 * Yields until the client has ended the stream. The regular messages let each daemon on the way notice the end: a
 * stream without messages is not cancelled.
 */
export async function* heartbeat(signal: AbortSignal): AsyncGenerator<Record<never, never>> {
  while (!signal.aborted) {
    await sleep(everyMs, { signal, ref: false });
    yield {};
  }
}

const reportEveryMs = 500;

/** Yields `report()` regularly until `work` has ended in any way. */
export async function* reportUntil<T>(work: Promise<unknown>, report: () => T): AsyncGenerator<T> {
  while (!(await settlesWithin(reportEveryMs, work))) yield report();
}
