import { test } from "vitest";

/**
 * For a test that runs everywhere, but covers more if the machine has something, such as a real guest in place of a
 * process. Returns whether it has. If not, a skipped test with this title and this reason stands for the missing part.
 * Call it outside of tests.
 */
export function optionalPart(title: string, missing: string | null): boolean {
  if (missing !== null) test(title, ({ skip }) => skip(missing));
  return missing === null;
}
