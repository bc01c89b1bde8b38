import { UserError } from "../../base/errors.ts";

/** Returns the text of an error for the log: the message of a `UserError`, the stack of any other error. */
export function stackOf(error: unknown): string {
  if (error instanceof UserError) return error.message;
  return error instanceof Error ? (error.stack ?? error.message) : String(error);
}
