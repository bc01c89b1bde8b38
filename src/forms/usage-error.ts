/** Translates the errors of the parser of flags. */

import { UserError } from "../base/errors.ts";
import { systemErrorOf, userErrorOf } from "../client/session/user-error.ts";

/** Returns the error for the user, or null for a bug. `next` is the advice for input that the parser refuses. */
export function inputErrorOf(thrown: unknown, next: string): UserError | null {
  const error = userErrorOf(thrown);
  if (error === null) return usageErrorOf(thrown, next) ?? systemErrorOf(thrown);
  // oclif wraps the message of an error that the parser of a value throws.
  const message = error.message.replace(/^Parsing (--\S+) \n\t([\s\S]*)\nSee more help with --help$/, "$1: $2");
  return new UserError(error.code, message, error.place, error.phrase);
}

/** Translates an error of oclif about flags and arguments. */
function usageErrorOf(thrown: unknown, next: string): UserError | null {
  if (!(thrown instanceof Error) || !("oclif" in thrown || "parse" in thrown)) return null;
  const message = thrown.message.replace(/\n?See more help with --help$/, "").replace(/^Parsing (--\S+) \n\t/, "$1: ");
  const plain = message
    .replace(/^The following errors? occurred:\s*/, "")
    .replaceAll(/\n\s+/g, "\n")
    .trim();
  return new UserError("INVALID_ARGUMENT", plain, { next });
}
