/**
 * Texts that name flags of the command line, as phrases. The command line prints them whole. Every other front end
 * replaces each flag by its own name for it, and omits the advice that needs a flag for which it has none.
 */

import type { Phrase, Value } from "./phrase.ts";

/** How a front end other than the command line words flags. */
export interface FlagNames {
  /** Returns what the front end calls the thing that a flag sets; undefined if it has no such thing. */
  readonly nameOf: (flag: string) => string | undefined;
  /** Replaces a sentence that names a flag which the front end lacks. */
  readonly instead?: string | undefined;
}

const forms = ["flag", "with-flags", "with-hints", "either", "sentences", "command-line-only"] as const;
type Form = (typeof forms)[number];
const form = (...phrase: readonly [Form, ...Value[]]): Phrase => phrase;

/** `name` has no dashes before it. */
export const flag = (name: string): Phrase => form("flag", name);

/** A tag for templates whose values include a `flag`. */
export function withFlags(texts: readonly string[], ...values: readonly Value[]): Phrase {
  return form("with-flags", ...texts.flatMap((text, at) => [text, values[at] ?? ""]).filter((part) => part !== ""));
}

/** "FACT; HINT; HINT". The fact is always shown. */
export const withHints = (fact: Value, ...hints: readonly Value[]): Phrase => form("with-hints", fact, ...hints);

/** The sentence "FIRST, or OTHER." It is omitted as a whole if the first choice is. */
export const either = (first: Value, ...others: readonly Value[]): Phrase => form("either", first, ...others);

export function sentences(...all: readonly Value[]): Phrase {
  return form("sentences", ...all.flatMap((one) => (isForm(one, "sentences") ? one.slice(1) : [one])));
}

/** A sentence that is useless in other front ends, although it names no flag. */
export const commandLineOnly = (sentence: string): Phrase => form("command-line-only", sentence);

export function isFlagged([name]: Phrase): boolean {
  return forms.includes(name as Form);
}

function isForm(value: Value | undefined, name: Form): value is Phrase {
  return Array.isArray(value) && value[0] === name;
}

/** Without `names`, returns the text for the command line. `wordOther` words the phrases of other kinds inside. */
export function flaggedText(text: Value, names?: FlagNames, wordOther: (other: Phrase) => string = String): string {
  if (typeof text !== "object" || text === null) return String(text ?? "");
  const word = (part: Value): string => flaggedText(part, names, wordOther);
  const [name, first = null, ...others] = text;
  const usable = (): string[] => [first, ...others.filter((part) => !lacksFlag(part, names))].map(word);
  switch (name as Form) {
    case "flag":
      return names?.nameOf(String(first)) ?? `--${String(first)}`;
    case "with-flags":
    case "command-line-only":
      return [first, ...others].map(word).join("");
    case "with-hints":
      return usable().join("; ");
    case "either":
      return `${usable().join(", or ")}.`;
    case "sentences": {
      const texts = [first, ...others].map((sentence) => word(ownSentence(sentence, names)));
      return [...new Set(texts)].filter(Boolean).join(" ");
    }
    default:
      return wordOther(text);
  }
}

function ownSentence(sentence: Value, names: FlagNames | undefined): Value {
  if (names !== undefined && isForm(sentence, "command-line-only")) return "";
  if (!lacksFlag(sentence, names)) return sentence;
  return names?.instead ?? (isForm(sentence, "either") && !lacksFlag(sentence[1] ?? "", names) ? sentence : "");
}

function lacksFlag(text: Value, names: FlagNames | undefined): boolean {
  if (names === undefined || typeof text !== "object" || text === null) return false;
  return text[0] === "flag" ? names.nameOf(String(text[1])) === undefined : text.some((part) => lacksFlag(part, names));
}
