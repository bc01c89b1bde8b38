/** Reads the body of a request, with limits for its size and its speed. */

import type { IncomingMessage } from "node:http";
import { UserError } from "../../base/errors.ts";
import { within } from "../../base/time-limits.ts";

/** Initial time limit for a body. Received bytes extend it, so only a stalled or very slow request times out. */
const firstTimeoutMs = 10_000;
const longestTimeoutMs = 60_000;
const leastBytesPerMs = 8;
/** Bytes that are read beyond the limit, so that a client that is still sending gets the refusal and not a reset. */
const surplusBytes = 1024 * 1024;

/** Throws at once if the request announces far more than `mostBytes`. */
export function bodyOf(request: IncomingMessage, mostBytes: number): AsyncIterable<Buffer> {
  const announced = Number(request.headers["content-length"] ?? 0);
  if (announced > mostBytes + surplusBytes) throw tooLarge(mostBytes);
  return chunksOf(request, mostBytes, announced > mostBytes);
}

async function* chunksOf(request: IncomingMessage, mostBytes: number, isTooLarge: boolean): AsyncGenerator<Buffer> {
  // Not `for await`, which would destroy the connection before the refusal is sent.
  const chunks = request[Symbol.asyncIterator]() as AsyncIterator<Buffer>;
  let bytes = 0;
  let timeoutMs = firstTimeoutMs;
  while (bytes <= mostBytes + surplusBytes) {
    const beganMs = performance.now();
    const next = await within(Math.max(0, timeoutMs), chunks.next(), null);
    if (next === null)
      throw new UserError("SLOW_READER", "the request came too slowly", { next: "Check the network, and try again." });
    if (next.done === true) break;
    const earnedMs = next.value.length / leastBytesPerMs;
    timeoutMs = Math.min(longestTimeoutMs, timeoutMs - (performance.now() - beganMs) + earnedMs);
    bytes += next.value.length;
    if (bytes <= mostBytes && !isTooLarge) yield next.value;
  }
  if (bytes > mostBytes) throw tooLarge(mostBytes);
}

function tooLarge(mostBytes: number): UserError {
  return new UserError("MESSAGE_TOO_LARGE", `a request may have ${mostBytes} bytes`);
}
