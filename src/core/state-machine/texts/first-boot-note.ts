/** The warning of all front ends that cloud-init does not apply a changed setting to an existing guest. */

import { received, says } from "./phrase-match.ts";
import type { Text } from "./phrase.ts";
import { phrase, textOf } from "./wording.ts";

/**
 * Returns the notes of a plan with the warning for `settings` in place of the daemon's. The daemon's plan lacks a new
 * password, which it cannot compare, and removed settings, which `apply` keeps.
 */
export function withFirstBootNote(
  { notes = [], phrasedNotes = [] }: { notes?: readonly string[]; phrasedNotes?: readonly Text[] },
  title: string,
  settings: readonly string[],
): readonly string[] {
  if (settings.length === 0) return notes;
  const others = notes.filter((note, at) => !says(received(note, phrasedNotes[at]), "first-boot-only"));
  return [textOf(phrase("first-boot-only", title, ...settings)), ...others];
}
