/**
 * A text as data. Errors, events and advice carry it beside their text; `core/state-machine/texts` has the wordings.
 */

export type Value = string | number | null | Phrase;

/**
 * A phrase such as `["vm-missing", "web"]`: the name of the wording, then its values. A list among the values is a
 * phrase as well.
 */
export interface Phrase extends ReadonlyArray<Value> {
  readonly 0: string;
}

/** Returns the field of a message: JSON, or "" for anything but a phrase. */
export function phraseField(text: Value | undefined): string {
  return Array.isArray(text) ? JSON.stringify(text) : "";
}

/** Reads a phrase, or its JSON. Returns undefined for anything else. */
export function readPhrase(field: unknown): Phrase | undefined {
  try {
    const value: unknown = typeof field === "string" && field !== "" ? JSON.parse(field) : field;
    return isPhrase(value) ? value : undefined;
  } catch {
    // It is no JSON, or nested too deeply.
    return undefined;
  }
}

function isPhrase(value: unknown): value is Phrase {
  const isValue = (one: unknown) => one === null || typeof one === "string" || typeof one === "number" || isPhrase(one);
  return Array.isArray(value) && typeof value[0] === "string" && value.every(isValue);
}
