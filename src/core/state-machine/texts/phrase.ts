/** Texts as data: the name of a wording and its values. Decisions return phrases. From level 2 on, rows store them. */

import type { Phrase, Value } from "../../../base/phrase.ts";

export type { Phrase, Value };

/** A phrase, or plain text: what a worker or a user wrote, or what a cluster at level 1 stored. */
export type Text = string | Phrase;

/**
 * Builds a text from its values. Phrases among the values have already been converted to text.
 * A text that names a flag is returned as a phrase of `base/flagged-text.ts`.
 */
export type Wording = (...values: never[]) => Text;

/** Compares two texts by name and values. Equal phrases can be different objects, for example after a restart. */
export function isSameText(one: Text | null, other: Text | null): boolean {
  return (
    one === other ||
    (typeof one === "object" && typeof other === "object" && JSON.stringify(one) === JSON.stringify(other))
  );
}
