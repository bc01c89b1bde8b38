import { withoutConsoleLine } from "../../texts/former-texts.ts";
import { hidden } from "./hidden-secret.ts";

/** Removes from a message what a bug report must not contain: the output of guests, and all of a URL but its host. */
export function shareableText(text: string): string {
  return withoutConsoleLine(text, hidden).replace(
    /\b(?!file:)([a-z][a-z0-9+]*:\/\/)(?:[^\s/]*@)?([^\s/?#]*)\S*/gi,
    "$1$2",
  );
}
