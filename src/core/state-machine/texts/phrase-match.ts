/** Matches received texts by their phrase, and lets a front end replace the daemon's wording. */

import type { FlagNames } from "../../../base/flagged-text.ts";
import { readPhrase } from "../../../base/phrase.ts";
import { matchText } from "./former-texts.ts";
import type { Phrase, Text, Value } from "./phrase.ts";
import { isKnown, type OwnWordings, textOf, type WordingName } from "./wording.ts";
import { standardWordings } from "./standard-wording.ts";

/** Returns the phrase that was sent with a text, or the text itself if this release does not know the phrase. */
export function received(text: string, field: Phrase | string | undefined): Text {
  const phrase = readPhrase(field);
  return phrase !== undefined && isKnown(phrase) ? phrase : text;
}

/** Finds a phrase with one of the names, at any depth. Returns its text, then its values as texts; "" is null. */
export function matchPhrase(text: Value, ...names: readonly WordingName[]): readonly string[] | undefined {
  if (typeof text === "string") return names.map((name) => matchText(text, name)).find(Boolean);
  if (typeof text === "number" || text === null) return undefined;
  const [name, ...values] = text;
  if (names.includes(name as WordingName))
    return [text, ...values].map((value) => (typeof value === "number" ? String(value) : textOf(value ?? "")));
  // Do not search plain strings, because a user may have written them.
  return values.map((value) => (typeof value === "string" ? undefined : matchPhrase(value, ...names))).find(Boolean);
}

export function says(text: Text, ...names: readonly WordingName[]): boolean {
  return matchPhrase(text, ...names) !== undefined;
}

/** Words a text anew if `own` has a wording for its phrase, or for one inside. The rest gets the standard words. */
export function inOwnWords(
  text: string,
  field: Phrase | string | undefined,
  own: OwnWordings,
  names?: FlagNames,
): string {
  const said = received(text, field);
  for (const name of Object.keys(own) as WordingName[]) {
    const [part, ...values] = matchPhrase(said, name) ?? [];
    if (part === undefined) continue;
    if (typeof said !== "string") return textOf(said, Infinity, { ...standardWordings, ...own }, names);
    return text.replace(part, () => textOf([name, ...values], Infinity, own));
  }
  return withPart(text, said, standardWordings, names);
}

/**
 * Words a phrase as `standard-wording.ts` does. `text` may have more than the phrase, or only a phrase inside it.
 * A text without a phrase stays as it is, because a user may have written it.
 */
export function inStandardWords(text: string, field: Phrase | string | undefined): string {
  return withPart(text, received(text, field), standardWordings);
}

/** Like `inStandardWords`, but changes only the flags, and the advice that needs them. */
export function withOwnFlags(text: string, said: Phrase, names: FlagNames): string {
  return withPart(text, said, {}, names);
}

function withPart(text: string, part: Value, own: OwnWordings, names?: FlagNames): string {
  if (typeof part !== "object" || part === null) return text;
  const sent = textOf(part);
  if (text.includes(sent)) return text.replace(sent, () => textOf(part, Infinity, own, names));
  return part.reduce<string>((changed, inner) => withPart(changed, inner, own, names), text);
}
