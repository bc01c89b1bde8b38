/**
 * Handlers for `.catch` that name the errors which they expect. `ignore` and `fallBack` never throw, and log any other
 * error. `recover` throws any other error.
 */

import { setTimeout as delay } from "node:timers/promises";
import { debuglog } from "node:util";
import type { ErrorCode } from "../errors.ts";

const noAnswer = ["UNREACHABLE", "TIMEOUT", "OUTCOME_UNKNOWN", "OVERLOADED"];
const groups = {
  absent: ["ENOENT", "ENOTDIR"],
  denied: ["EACCES", "EPERM"],
  "disk-full": ["ENOSPC", "EDQUOT", "DISK_FULL"],
  /** For files in /proc. */
  "process-ended": ["ENOENT", "ESRCH"],
  "no-answer": noAnswer,
  "no-quorum": ["NO_LEADER", "NOT_LEADER", "NOT_INITIALIZED", "NO_QUORUM", ...noAnswer],
} as const;

/** A group from above, a code of blixard or of the system, an exit status, or the name or class of an error. */
export type Expected =
  | keyof typeof groups
  | ErrorCode
  | number
  | `E${Uppercase<string>}`
  | `${string}Error`
  | (abstract new (...args: never[]) => Error);

/** Returns whether the error is of one of these kinds. */
export function isError(error: unknown, ...kinds: readonly Expected[]): boolean {
  const { code, name } = (error ?? {}) as { code?: unknown; name?: unknown };
  return kinds.some((kind) => {
    if (typeof kind === "function") return error instanceof kind;
    const names: readonly unknown[] = kind in groups ? groups[kind as keyof typeof groups] : [kind];
    return names.includes(code) || names.includes(name);
  });
}

/** Returns a handler that answers every error with `value`. */
export function fallBack<T>(value: T, ...expected: readonly Expected[]): (error: unknown) => T {
  return (error) => {
    if (!isError(error, ...expected)) logUnexpected(error);
    return value;
  };
}

/** Returns a handler that answers every error with undefined. */
export function ignore(...expected: readonly Expected[]): (error: unknown) => undefined {
  return fallBack(undefined, ...expected);
}

/** Returns a handler that answers only the expected errors with `value`. */
export function recover<T>(value: T, ...expected: readonly Expected[]): (error: unknown) => T {
  return (error) => {
    if (!isError(error, ...expected)) throw error;
    return value;
  };
}

/** Like `.catch`, for synchronous work. */
export function tryOr<T, U>(work: () => T, handler: (error: unknown) => U): T | U {
  try {
    return work();
  } catch (error) {
    return handler(error);
  }
}

/** Returns whether the work succeeds, and logs an error that is not expected. */
export function succeeds(work: Promise<unknown>, ...expected: readonly Expected[]): Promise<boolean> {
  return work.then(() => true, fallBack(false, ...expected));
}

/** The handler for a promise whose error also reaches another place, which awaits or reports it. */
export function reportedElsewhere(): undefined {}

/** Waits, and returns false at once if the signal aborts. With `ref: false`, the process may end meanwhile. */
export function sleep(ms: number, options: { signal: AbortSignal | undefined; ref?: boolean }): Promise<boolean> {
  return delay(ms, true, options).catch(fallBack(false, "AbortError"));
}

/** The output of a command is for its user, so a command logs only with NODE_DEBUG=blixard. */
let write = (text: string): void => debuglog("blixard")("%s", text);
/** The texts of the current minute. Work that is repeated must not flood the log. */
const logged = new Set<string>();
const mostPerMinute = 20;

/** Sets where this process logs unexpected errors. `to` must not throw. */
export function logUnexpectedErrors(to: (text: string) => void): void {
  write = to;
  logged.clear();
}

/** The handler for work that should not fail, but whose failure must not stop the caller. */
export function logUnexpected(error: unknown): undefined {
  const isBug = error instanceof Error && /^(?:TypeError|ReferenceError|InvariantViolation)$/.test(error.name);
  const text = String(isBug ? error.stack : error);
  if (logged.has(text) || logged.size >= mostPerMinute) return;
  if (logged.size === 0) setTimeout(() => logged.clear(), 60_000).unref();
  logged.add(text);
  write(text);
}
