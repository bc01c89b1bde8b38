/** Syntax of names and identifiers. They are checked wherever they enter: command line, requests, log and snapshots. */

import { UserError } from "../../../base/errors.ts";
import { fullName, shortName, type WorkloadKind } from "../../../base/workload-name.ts";

/**
 * A name that matches `^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$`, as checked by `isName`. Full names of workloads have the
 * prefix of their kind (`workload-name.ts`) and are checked by `isWorkloadName`.
 */
export type Name = string & { readonly brand: "Name" };

/** UUID of a node. It is never reused. */
export type NodeId = string;

const namePattern = /^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$/;
const identifierPattern = /^[A-Za-z0-9][A-Za-z0-9._:-]{0,63}$/;

/** Returns whether `text` is a valid name of a VM, a worker or an image. */
export function isName(text: unknown): text is Name {
  return typeof text === "string" && namePattern.test(text);
}

/**
 * Returns `text` as a name, or throws `UserError INVALID_ARGUMENT`. `what` describes it in the error, such as "name of
 * the VM".
 */
export function parseName(text: unknown, what = "name"): Name {
  if (isName(text)) return text;
  throw new UserError("INVALID_ARGUMENT", `${what} ${nameProblem(text) ?? "is not a name"}`, {
    next: "Use 1 to 63 of a-z, 0-9 and '-', with a letter or digit at both ends.",
  });
}

/** Returns the full name of a workload from the name that the user entered. Throws like `parseName`. */
export function parseWorkload(kind: WorkloadKind, text: unknown): Name {
  return fullName(kind, parseName(text, `${kind === "vm" ? "VM" : kind} name`)) as Name;
}

/** Returns what is wrong with `text` as the full name of a workload, or null. */
export function workloadNameProblem(text: unknown): string | null {
  return typeof text === "string" ? nameProblem(shortName(text)) : "must be text";
}

/** Returns what is wrong with `text` as a name, or null. The result follows the word for it. */
export function nameProblem(text: unknown): string | null {
  if (isName(text)) return null;
  if (typeof text !== "string") return "must be text";
  if (text === "") return "is empty";
  if (text.length > 63) return `is ${text.length} characters long, at most 63 are allowed`;
  const wrong = /[^a-z0-9-]/u.exec(text);
  if (wrong !== null) return `holds ${JSON.stringify(wrong[0])}; only a-z, 0-9 and '-' are allowed`;
  return "must begin and end with a letter or a digit";
}

/** Returns what is wrong with `text` as an id (of a node, a session, a VM or a token), or null. */
export function identifierProblem(text: unknown): string | null {
  if (typeof text !== "string") return "must be text";
  return identifierPattern.test(text)
    ? null
    : "must be 1 to 64 of A-Z, a-z, 0-9, '.', '_', ':' and '-', and begin with a letter or digit";
}
