/**
 * Removes the names of foreign workloads from the answers and refusals that a user of projects gets. The state of the
 * user's own VM can name them: a port is taken by one, or the VM was preempted by one.
 *
 * A phrase loses these values, and its text is made anew. Older entries have only texts, so `former-texts.ts` also
 * searches each text for their wordings.
 */

import { UserError } from "../../../base/errors.ts";
import { parseJson } from "../../../base/json.ts";
import { anotherVm } from "../../../base/workload-name.ts";
import { MissingVm } from "./missing-vm.ts";
import type { ProjectScope } from "./project-scope.ts";
import { type Phrase, phraseField, readPhrase } from "../../../base/phrase.ts";
import { hideWorkloads } from "../../../core/state-machine/texts/former-texts.ts";
import { isSameText } from "../../../core/state-machine/texts/phrase.ts";
import {
  isKnown,
  otherWorkloads,
  standardText,
  textOf,
  type WordingName,
} from "../../../core/state-machine/texts/wording.ts";

type Scope = Pick<ProjectScope, "hasName" | "isForeign">;

const unknownText = "the text is hidden, because this node cannot tell which workloads it names";
/** Tells without parsing that a text of JSON has no field with names. */
const namingField = /"preempt|"stays"|[pP]hrase"/;

/** Fields with the settings of a VM. They have the user's own text, which must return as it was sent. */
const settings: ReadonlySet<string> = new Set([
  "spec",
  "settings",
  "nextSettings",
  "description",
  "cloudInit",
  "sshKeys",
  "healthCheck",
  "differences",
  "further",
]);

export class ForeignNames {
  readonly #scope: Scope;
  readonly #asked: readonly unknown[];

  /** The names in `asked` stay: the user has sent them, and must learn that one is taken. */
  constructor(scope: Scope, asked: readonly unknown[]) {
    this.#scope = scope;
    this.#asked = asked;
  }

  fromText(text: string): string {
    return hideWorkloads(text, (name, isCertain) =>
      isCertain ? !this.#scope.hasName(name) : this.#scope.isForeign(name) && !this.#asked.includes(name),
    );
  }

  #fromPhrase([name, ...values]: Phrase): Phrase {
    const position = otherWorkloads[name as WordingName];
    const shown = values.map((value, at) => {
      if (position === "all" || position === at + 1) return this.#scope.hasName(String(value)) ? value : anotherVm;
      return typeof value === "object" && value !== null ? this.#fromPhrase(value) : value;
    });
    return [name, ...shown];
  }

  /** Redacts a text together with its structured phrase. In case of doubt, it drops the phrase. */
  #fromPair(
    text: string,
    field: unknown,
    word = textOf,
  ): { readonly text: string; readonly phrase: Phrase | undefined } {
    if (!field) return { text: this.fromText(text), phrase: undefined };
    const whole = readPhrase(field);
    if (whole === undefined || !isKnown(whole)) return { text: unknownText, phrase: undefined };
    const phrase = this.#fromPhrase(whole);
    const worded = word(phrase);
    // A value may be a plain text that names a workload, such as the report of a worker.
    const isClean = this.fromText(worded) === worded;
    return { text: this.fromText(isSameText(phrase, whole) ? text : worded), phrase: isClean ? phrase : undefined };
  }

  fromError(error: unknown): unknown {
    // A `MissingVm` repeats what the user has sent. A removed name would show that the VM exists.
    if (!(error instanceof UserError) || error instanceof MissingVm) return error;
    const { next } = error.place;
    const details = next === undefined ? error.place : { ...error.place, next: this.fromText(next) };
    const { text, phrase } = this.#fromPair(error.message, error.phrase);
    return new UserError(error.code, text, details, phrase);
  }

  /** Works at any depth, and also in fields that contain JSON. */
  fromMessage<Message>(message: Message): Message {
    return this.#fromValue(message) as Message;
  }

  #fromValue(value: unknown): unknown {
    if (typeof value === "string") return this.#fromString(value);
    if (typeof value !== "object" || value === null || ArrayBuffer.isView(value)) return value;
    if (Array.isArray(value)) return value.map((item) => this.#fromValue(item));
    const shown = Object.fromEntries(Object.entries(value).map(([key, field]) => [key, this.#fromField(key, field)]));
    for (const [key, field] of Object.entries(value)) {
      if (!field || !/^phrase$|Phrases?$/.test(key)) continue;
      const beside = key === "phrase" ? ("text" in shown ? "text" : "message") : key.replace(/Phrases?$/, "");
      // Keep the wording of events and refusals, because older clients parse them.
      const word = key === "phrase" ? textOf : standardText;
      // If a rule has removed the text, drop its phrase too.
      const pair = shown[beside] ? this.#fromPair(String(shown[beside]), field, word) : undefined;
      if (pair !== undefined) shown[beside] = pair.text;
      shown[key] = typeof field === "string" ? phraseField(pair?.phrase) : pair?.phrase;
    }
    return shown;
  }

  #fromField(key: string, field: unknown): unknown {
    if (settings.has(key)) return field;
    if (key === "preempts" && Array.isArray(field))
      return (field as readonly { readonly vm: string }[]).filter(({ vm }) => this.#scope.hasName(vm));
    // Hide why a VM has not returned after a drain: the log has this reason only as plain text.
    if (key === "stays" && typeof field === "object") return { ...field, reason: unknownText };
    if (key === "preemptedBy" && typeof field === "string") return this.#scope.hasName(field) ? field : anotherVm;
    return this.#fromValue(field);
  }

  #fromString(text: string): string {
    const plain = this.fromText(text);
    if (!/^[{[]/.test(text) || (plain === text && !namingField.test(text))) return plain;
    const parsed = parseJson(text);
    return parsed === undefined ? plain : JSON.stringify(this.#fromValue(parsed));
  }
}
