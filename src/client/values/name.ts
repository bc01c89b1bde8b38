/** Checks names on the command line. The daemon checks them again. */

import { UserError } from "../../base/errors.ts";
import { splitSnapshotName } from "../../core/state-machine/model/disks/snapshot-name.ts";

const form = /^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$/;

export const isNameForm = (text: string): boolean => form.test(text);

/** Checks a name. `what` is the kind of object, for errors. Node ids have the same form. */
export function parseName(text: string, what: string): string {
  if (form.test(text)) return text;
  throw new UserError(
    "INVALID_ARGUMENT",
    `${JSON.stringify(text.slice(0, 80))} is not the name of ${/^[aeio]/.test(what) ? "an" : "a"} ${what}: ${problem(text)}`,
    {
      next: "Use 1 to 63 of a-z, 0-9 and '-', with a letter or digit at both ends.",
    },
  );
}

/** Parses a comma-separated list of names: at least one, no duplicates. */
export function parseNames(text: string, what: string): readonly string[] {
  const names = text.split(",").map((name) => parseName(name.trim(), what));
  const twice = names.find((name, at) => names.indexOf(name) !== at);
  if (twice === undefined) return names;
  throw new UserError("INVALID_ARGUMENT", `${twice} is named twice`, { next: "Name each node once." });
}

function problem(text: string): string {
  if (text === "") return "it is empty";
  if (text.length > 63) return `it is ${text.length} characters long, at most 63 are allowed`;
  const wrong = /[^a-z0-9-]/u.exec(text);
  if (wrong !== null) return `it contains ${JSON.stringify(wrong[0])}`;
  return "it must begin and end with a letter or a digit";
}

/** Parses a whole number from `least` to `most`. */
export function parseWholeNumber(text: string, what: string, least: number, most: number): number {
  const value = /^\d{1,15}$/.test(text) ? Number(text) : Number.NaN;
  if (value >= least && value <= most) return value;
  throw new UserError(
    "INVALID_ARGUMENT",
    `${JSON.stringify(text.slice(0, 40))} is not ${what}: it must be a whole number from ${least} to ${most}`,
  );
}

/** Checks only that the key is neither empty nor too long to print. The daemon checks its form. */
export function parseKey(text: string): string {
  if (text !== "" && Buffer.byteLength(text) <= 1024) return text;
  throw new UserError("INVALID_ARGUMENT", text === "" ? "the key is empty" : "the key is longer than 1024 bytes", {
    next: "Give a key like /config/limits/memory.",
  });
}

/** Returns a UUID in lower case. */
export function parseUuid(text: string, what: string): string {
  const lower = text.toLowerCase();
  if (/^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/.test(lower)) return lower;
  throw new UserError("INVALID_ARGUMENT", `${what} ${JSON.stringify(text.slice(0, 80))} is not a UUID`, {
    next: "Make one with `uuidgen`.",
  });
}

/** Parses NAME or NAME@WORKER. */
export function parseExistingSnapshot(text: string): string {
  const { name, worker } = splitSnapshotName(text);
  parseName(name, "snapshot");
  if (worker !== undefined) parseName(worker, "worker");
  return text;
}
