/** Translates the errors of the parser of flags. */

import { stripVTControlCharacters } from "node:util";
import { UserError } from "../../base/errors.ts";
import { systemErrorOf, userErrorOf } from "../session/user-error.ts";
import { phrase, phrasedError, textOf } from "../../core/state-machine/texts/wording.ts";

/** Returns the error for the user, or null for a bug. `next` is the advice for input that the parser refuses. */
export function inputErrorOf(thrown: unknown, next: string): UserError | null {
  const error = userErrorOf(thrown);
  if (error === null) return usageErrorOf(thrown, next) ?? systemErrorOf(thrown);
  // oclif wraps the message of an error that the parser of a value throws.
  const [, flag, problem = ""] = /^Parsing --(\S+) \n\t([\s\S]*)\nSee more help with --help$/.exec(error.message) ?? [];
  if (flag === undefined) return error;
  const isWhole = error.phrase !== undefined && textOf(error.phrase) === problem;
  return phrasedError(error.code, phrase("flag-invalid", flag, isWhole ? error.phrase : problem), error.place);
}

/** Translates an error of oclif about flags and arguments. */
function usageErrorOf(thrown: unknown, next: string): UserError | null {
  if (!(thrown instanceof Error) || !("oclif" in thrown || "parse" in thrown)) return null;
  const message = thrown.message.replace(/\n?See more help with --help$/, "").replace(/^Parsing (--\S+) \n\t/, "$1: ");
  const plain = (listedProblems(message) ?? message)
    .replaceAll(/\n\s+/g, "\n")
    .replaceAll(/^Missing required flag (\S+)$/gm, "the flag --$1 is missing")
    .trim();
  return new UserError("INVALID_ARGUMENT", plain, { next });
}

/** Returns the missing and conflicting flags that oclif lists, one in a line. Null for its other errors. */
export function listedProblems(message: string): string | null {
  const [, list] = /^The following errors? occurred:\s*(.*?)(?:\nSee more help with --help)?$/s.exec(message) ?? [];
  // At a terminal, oclif dims the list.
  return list === undefined ? null : stripVTControlCharacters(list).replaceAll(/\n\s+/g, "\n");
}
