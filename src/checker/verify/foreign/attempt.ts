import { TlaError } from "../../tla/specification.ts";

/** The specification cannot be evaluated for a line. The trace may be right, so this is no rejection. */
export class EvaluationError extends Error {
  override readonly name = "EvaluationError";
}

/** Returns the result of an evaluation, or its error. */
export function attempt<T>(evaluate: () => T): T | TlaError {
  try {
    return evaluate();
  } catch (error) {
    if (error instanceof TlaError) return error;
    throw error;
  }
}
