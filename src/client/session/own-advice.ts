/**
 * Daemons write advice for the command line, because older CLI releases print it verbatim, and frozen levels store some
 * of it. Other front ends rename or drop the flags in that advice here, whatever its wording is. To reword a whole
 * phrase, see `inOwnWords`.
 */

import { type ErrorCode, UserError, firstClusterAdvice } from "../../base/errors.ts";

/** Returns what a front end calls the thing that a flag sets; undefined if it has no such thing. */
export type NameOfFlag = (flag: string) => string | undefined;

export interface Wording {
  readonly nameOf?: NameOfFlag;
  /** Replaces the sentences for the command line in errors with these codes. */
  readonly advice?: Readonly<Partial<Record<ErrorCode, string>>>;
  /** Fallback advice, used if all of an error's advice was dropped. */
  readonly otherwise: string;
}

/** Quoted text and whole commands keep their flags, because they can be typed as they are. */
const quotedOrFlag =
  /`[^`]*`|"[^"]*"|(?:(?<=: )blixard|apt-get|apt-cache|useradd) [^.;]*|(?<![\w-])--([a-z][a-z\d-]*)/g;
/** These flags configure a daemon, whose file has settings of the same names. */
const nodeSettings = ["advertise", "disk-ports", "election-timeout", "isolate-guests", "open"];

function renamed(text: string, nameOf?: NameOfFlag): string {
  return text.replaceAll(quotedOrFlag, (found, flag: string | undefined) => {
    if (flag === undefined) return found;
    return nameOf?.(flag) ?? (nodeSettings.includes(flag) ? `the node setting \`${flag}\`` : found);
  });
}

function isForCommandLine(text: string): boolean {
  return [...text.matchAll(quotedOrFlag)].some(([, flag]) => flag !== undefined);
}

/** Renames the flags in a message or note, and drops each clause after a semicolon that still contains a flag. */
export function ownText(text: string, nameOf?: NameOfFlag): string {
  const [fact, ...advice] = renamed(text, nameOf).split("; ");
  return [fact, ...advice.filter((clause) => !isForCommandLine(clause))].join("; ");
}

/** Drops the alternatives that need a flag: "Choose another port, or restore with a flag." keeps the first. */
function otherChoices(sentence: string): string {
  const [first = "", ...others] = sentence.replace(/\.$/, "").split(/(?=, or |; )/);
  return isForCommandLine(first) ? "" : `${[first, ...others.filter((one) => !isForCommandLine(one))].join("")}.`;
}

export function withOwnAdvice(
  { code, message, place, phrase }: UserError,
  { nameOf, advice, otherwise }: Wording,
): UserError {
  if (place.next === undefined) return new UserError(code, ownText(message, nameOf), place, phrase);
  const sentences = renamed(place.next, nameOf)
    .split(/(?<=\.) (?=[A-Z`])/)
    .filter((sentence) => sentence !== firstClusterAdvice)
    .map((sentence) => (isForCommandLine(sentence) ? (advice?.[code] ?? otherChoices(sentence)) : sentence));
  const next = [...new Set(sentences)].filter(Boolean).join(" ") || otherwise;
  return new UserError(code, ownText(message, nameOf), { ...place, next }, phrase);
}

/** For programs, which know the flag `accept-data-loss` as the field `acceptDataLoss`. */
export function namesOfFields(fields: readonly string[]): NameOfFlag {
  return (flag) => {
    const field = flag.replaceAll(/-([a-z])/g, (_, letter: string) => letter.toUpperCase());
    return fields.includes(field) ? `\`${field}\`` : undefined;
  };
}
