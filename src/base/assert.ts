/**
 * Error for a violated invariant. This is always a bug of blixard. The node stops, because no code handles such a
 * state.
 */
export class InvariantViolation extends Error {
  override readonly name = "InvariantViolation";
}

/** Throws `InvariantViolation` when `condition` is false. `invariant` states what should have been true. */
export function assert(condition: boolean, invariant: string): asserts condition {
  if (!condition) throw new InvariantViolation(invariant);
}

/**
 * Ends an exhaustive `switch`. The compiler proves that every case is handled; at run time this throws
 * `InvariantViolation`.
 */
export function unreachable(value: never): never {
  throw new InvariantViolation(`no case for ${JSON.stringify(value)}`);
}

/** Returns `value`, or throws `InvariantViolation` if it is undefined or null. */
export function present<T>(value: T | undefined | null, invariant: string): T {
  assert(value !== undefined && value !== null, invariant);
  return value;
}
