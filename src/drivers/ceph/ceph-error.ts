import { constants } from "node:os";

import { UserError } from "../../base/errors.ts";

/** After `no-answer`, the request may still take effect. After the other two, it has not. */
export type CephFailure = "refused" | "no-answer" | "not-installed";

export type Errno = keyof typeof constants.errno;

export class CephError extends UserError {
  readonly failure: CephFailure;
  /** The reason for a refusal, such as ENOENT, EEXIST, EBUSY or EACCES. */
  readonly errno: Errno | null;

  constructor(failure: CephFailure, errno: Errno | null, message: string, next: string) {
    super("POOL_UNAVAILABLE", message, { next });
    this.failure = failure;
    this.errno = errno;
  }
}

export function isRefusal(error: unknown, ...reasons: readonly Errno[]): error is CephError {
  return error instanceof CephError && error.errno !== null && reasons.includes(error.errno);
}

/** Returns a handler for `catch` that turns these refusals into undefined. */
export function ifRefused(...reasons: readonly Errno[]): (error: unknown) => undefined {
  return (error) => {
    if (!isRefusal(error, ...reasons)) throw error;
  };
}

/** A `catch` handler that ignores ENOENT, unless the pool itself is missing: it may only have been renamed. */
export function ifAbsent(error: unknown): undefined {
  if (!isRefusal(error, "ENOENT") || error.message.includes("opening pool")) throw error;
}

/** Ceph's programs exit with the number of the error. */
export function errnoOfStatus(status: number): Errno | null {
  const names = Object.keys(constants.errno) as Errno[];
  return names.find((name) => constants.errno[name] === status) ?? null;
}
