/**
 * Words errors for the front ends other than the command line. Daemons send the text for the command line, because
 * older releases print it verbatim, and beside it a phrase in which each flag is a value (`base/flagged-text.ts`).
 */

import { type ErrorCode, UserError } from "../../base/errors.ts";
import { flaggedText, type FlagNames, sentences } from "../../base/flagged-text.ts";
import { flagsInAdvice, flagsInMessage } from "../../core/state-machine/texts/former-texts.ts";
import { inOwnWords, received, withOwnFlags } from "../../core/state-machine/texts/phrase-match.ts";
import type { Phrase, Text } from "../../core/state-machine/texts/phrase.ts";
import { type OwnWordings, textOf } from "../../core/state-machine/texts/wording.ts";

export type NameOfFlag = FlagNames["nameOf"];

export interface MessageWording {
  readonly nameOf?: NameOfFlag;
  /** If given, messages are worded as by `inOwnWords`. Otherwise they keep the daemon's words, apart from flags. */
  readonly phrases?: OwnWordings;
}

export interface Wording extends MessageWording {
  /** Replaces the sentences for the command line in errors with these codes. */
  readonly advice?: Readonly<Partial<Record<ErrorCode, string>>>;
  /** Fallback advice, used if all of an error's advice was dropped. */
  readonly otherwise: string;
}

/** These flags configure a daemon, whose file has settings of the same names. */
const nodeSettings = ["advertise", "disk-ports", "election-timeout", "isolate-guests", "open"];

function flagNames({ nameOf }: MessageWording): FlagNames {
  const nameOfSetting = (flag: string) => (nodeSettings.includes(flag) ? `the node setting \`${flag}\`` : undefined);
  return { nameOf: (flag) => nameOf?.(flag) ?? nameOfSetting(flag) };
}

/** Words a message or a note. `phrase` is the one that was sent beside a plain text. */
export function ownText(given: Text, wording: MessageWording = {}, phrase?: Phrase): string {
  const { phrases } = wording;
  const names = flagNames(wording);
  const text = textOf(given);
  const said = typeof given === "string" ? received(text, phrase) : given;
  if (typeof said === "string")
    return flaggedText(flagsInMessage(phrases === undefined ? text : inOwnWords(text, phrase, phrases)), names);
  return phrases === undefined ? withOwnFlags(text, said, names) : inOwnWords(text, said, phrases, names);
}

export function withOwnAdvice({ code, message, place, phrase }: UserError, wording: Wording): UserError {
  const text = ownText(message, wording, phrase);
  if (place.next === undefined) return new UserError(code, text, place, phrase);
  const advice = sentences(place.nextPhrase ?? flagsInAdvice(place.next));
  const next = flaggedText(advice, { ...flagNames(wording), instead: wording.advice?.[code] }) || wording.otherwise;
  return new UserError(code, text, { ...place, next }, phrase);
}

/** For programs, which know the flag `accept-data-loss` as the field `acceptDataLoss`. */
export function namesOfFields(fields: readonly string[]): NameOfFlag {
  return (flag) => {
    const field = flag.replaceAll(/-([a-z])/g, (_, letter: string) => letter.toUpperCase());
    return fields.includes(field) ? `\`${field}\`` : undefined;
  };
}
