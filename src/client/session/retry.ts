/**
 * Repeats a request until it is answered or its time limit has passed (rows P6, R4). The kind of request determines
 * which errors allow another attempt. The final error says whether any attempt may have been applied.
 */

import { backoffMs } from "../../base/backoff.ts";
import { type ErrorCode, UserError } from "../../base/errors.ts";
import { responseReserveMs } from "../../base/time-limits.ts";
import type { Clock } from "./clock.ts";
import { formatDuration } from "../values/duration.ts";
import { requireUserError } from "./user-error.ts";

/**
 * `read`: changes nothing. `write`: has a request id, so it is applied once, however often it is sent. `once`: has no
 * id, so it is repeated only if it certainly had no effect.
 */
export type RequestKind = "read" | "write" | "once";

export interface RetryOptions {
  readonly kind: RequestKind;
  readonly timeoutMs: number;
  readonly clock: Clock;
  /** The daemon has answered earlier requests, so if it cannot be reached, it may be restarting. */
  readonly wasReached?: boolean;
  /** Called once for each new reason for a wait. */
  readonly onWait?: (error: UserError) => void;
}

/** The request was not carried out, and a later attempt may succeed. */
const notDone: ReadonlySet<ErrorCode> = new Set(["NO_LEADER", "NOT_LEADER", "OVERLOADED", "CHANGE_PENDING"]);
/** The request may have been carried out. */
const unknown: ReadonlySet<ErrorCode> = new Set(["OUTCOME_UNKNOWN", "NO_QUORUM", "TIMEOUT"]);

const retryPause = { firstMs: 50, lastMs: 1_000 };

/**
 * Calls `attempt` with the milliseconds left. The `UserError` that it throws covers all attempts: it says whether any
 * of them may have been applied.
 */
export async function withRetries<T>(attempt: (timeoutMs: number) => Promise<T>, options: RetryOptions): Promise<T> {
  const { kind, timeoutMs, clock, wasReached = false, onWait = () => {} } = options;
  const endMs = clock.now() + timeoutMs;
  let mayBeDone = false;
  let lastCode: ErrorCode | null = null;
  for (let tries = 0; ; tries += 1) {
    try {
      return await attempt(Math.max(1, endMs - clock.now()));
    } catch (thrown) {
      const error = requireUserError(thrown);
      mayBeDone ||= kind === "write" && unknown.has(error.code);
      const longestMs = backoffMs(retryPause, tries);
      // A daemon gives up `responseReserveMs` before the deadline. A retry after that would only hide its error.
      const timeIsUp = clock.now() + Math.max(longestMs, responseReserveMs(timeoutMs)) >= endMs;
      if (timeIsUp || !mayRepeat(kind, error, wasReached || tries > 0))
        throw verdict(error, mayBeDone, timeIsUp, timeoutMs);
      if (error.code !== lastCode) onWait(error);
      lastCode = error.code;
      await clock.sleep(longestMs);
    }
  }
}

function mayRepeat(kind: RequestKind, error: UserError, wasReached: boolean): boolean {
  if (notDone.has(error.code)) return true;
  if (kind === "once") return false;
  if (unknown.has(error.code)) return true;
  // At the first attempt no daemon listens there, so the command fails at once. After that, the daemon may be
  // restarting.
  return error.code === "UNREACHABLE" && wasReached;
}

function verdict(error: UserError, mayBeDone: boolean, timeIsUp: boolean, timeoutMs: number): UserError {
  const open = mayBeDone && (timeIsUp || error.code === "SESSION_EXPIRED");
  if (!open) return error;
  if (error.code === "NO_QUORUM") return error;
  const message = `outcome unknown: no answer within ${formatDuration(timeoutMs)}; the change may or may not have been made (${error.message})`;
  return new UserError("OUTCOME_UNKNOWN", message, {
    ...error.place,
    next: "Check the present state before you repeat the command.",
  });
}
