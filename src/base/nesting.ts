/** Finds deep nesting in a text before a recursive parser overflows the stack on it. */

/** Far above what people write. */
export const mostNesting = 100;

/** For `tooDeepLine`: brackets outside of strings, as in JSON. */
export const brackets = /"(?:[^"\\\n]|\\.)*"|([[{])|([\]}])/g;

/**
 * Returns the first line that is nested more than `mostNesting` times, or null. In `parts`, the first group opens a
 * level, and the second one closes it. Any other match is skipped, such as a string.
 */
export function tooDeepLine(text: string, parts: RegExp): number | null {
  let depth = 0;
  for (const { 1: opens, 2: closes, index } of text.matchAll(parts)) {
    if (closes !== undefined) depth = Math.max(0, depth - 1);
    if (opens !== undefined && ++depth > mostNesting) return lineAt(text, index);
  }
  return null;
}

/** Returns the number of the line that has this offset, from 1. */
export function lineAt(text: string, offset: number): number {
  let line = 1;
  for (let end = text.indexOf("\n"); end >= 0 && end < offset; end = text.indexOf("\n", end + 1)) line += 1;
  return line;
}
