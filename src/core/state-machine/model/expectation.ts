/** What the sender of a request has read of its object. `decisions/access/expectation.ts` explains the mechanism. */

import { isBoolean, isIdentifier, isShape, shape } from "./check-value.ts";

/** From this level on, the log checks expectations. */
export const expectationLevel = 10;

export interface Expectation {
  /** The name is free. */
  readonly isAbsent?: boolean;
  /** The uuid of the workload that the command names. */
  readonly uuid?: string;
  /** See `state/versions.ts`. */
  readonly version?: string;
}

export const readAgainAdvice = "Nothing was changed. Read it again, and repeat the request if it still applies.";

export const isExpectation = isShape(shape({}, { isAbsent: isBoolean, uuid: isIdentifier, version: isIdentifier }));
