/** Polls a state until it is reached or the time limit has passed. */

import { nextBackoffMs } from "../../base/backoff.ts";
import { UserError } from "../../base/errors.ts";
import type { Clock } from "./clock.ts";
import { formatDuration } from "../values/duration.ts";
import { userErrorOf } from "./user-error.ts";

/** The result of one check: the final value, or the present state as text for the user. */
export type CheckResult<T> =
  | { readonly done: true; readonly value: T }
  | {
      readonly done: false;
      readonly state: string;
      /** Whether a change of the text counts as progress. */
      readonly showsProgress?: boolean;
      /** Time that guests have to shut down. A limit that the user has not given grows by the largest such time. */
      readonly extraMs?: number;
    };

export interface PollOptions {
  /** "VM web to run". */
  readonly goal: string;
  readonly timeoutMs: number;
  /** Whether the time limit begins again with each progress. */
  readonly isRenewed?: boolean;
  /** Whether the time limit grows by `extraMs`. */
  readonly isExtended?: boolean;
  readonly clock: Clock;
  /** Called for each new state. */
  readonly onState: (state: string) => void;
  /** Advice for the case that the time limit passes. */
  readonly next: string;
}

const pauses = { firstMs: 50, lastMs: 500, factor: 1.5 };
/** Minimum time for the last check. With less time it would only fail. */
const leastCheckMs = 250;
/** A busy daemon may need this long for an answer. */
const shortCheckMs = 2_000;

/** Errors after which another check may succeed. */
const passing = new Set([
  "NO_LEADER",
  "NOT_LEADER",
  "NO_QUORUM",
  "TIMEOUT",
  "UNREACHABLE",
  "OVERLOADED",
  "NOT_INITIALIZED",
  "OUTCOME_UNKNOWN",
]);

/** Calls `check` with the milliseconds left until it is done. Throws `UserError TIMEOUT` with the last known state. */
export async function pollUntil<T>(
  check: (timeoutMs: number) => Promise<CheckResult<T>>,
  options: PollOptions,
): Promise<T> {
  const { goal, timeoutMs, clock, onState, next } = options;
  let endMs = clock.now() + timeoutMs;
  let state = "";
  let extraMs = 0;
  for (let pauseMs = pauses.firstMs; ; pauseMs = nextBackoffMs(pauses, pauseMs)) {
    const checkMs = Math.max(leastCheckMs, endMs + extraMs - clock.now());
    // A check that only the end of the wait has cut short says nothing new.
    const seen = await attempt(check, checkMs, checkMs < shortCheckMs && state !== "" ? state : undefined);
    if (seen.done) return seen.value;
    if (seen.state !== state) onState(seen.state);
    if (seen.state !== state && seen.showsProgress && options.isRenewed) endMs = clock.now() + timeoutMs;
    state = seen.state;
    if (options.isExtended) extraMs = Math.max(extraMs, seen.extraMs ?? 0);
    const leftMs = endMs + extraMs - clock.now();
    if (leftMs <= 0) {
      const message = `waited ${formatDuration(timeoutMs + extraMs)} for ${goal}; the last known state: ${state}`;
      throw new UserError("TIMEOUT", message, { next });
    }
    // Leave time for a last check at the end.
    await clock.sleep(Math.min(pauseMs, leftMs));
  }
}

async function attempt<T>(
  check: (timeoutMs: number) => Promise<CheckResult<T>>,
  timeoutMs: number,
  stateAtTimeout: string | undefined,
): Promise<CheckResult<T>> {
  try {
    return await check(timeoutMs);
  } catch (thrown) {
    const error = userErrorOf(thrown);
    if (error === null || !passing.has(error.code)) throw thrown;
    return { done: false, state: error.code === "TIMEOUT" ? (stateAtTimeout ?? error.message) : error.message };
  }
}
