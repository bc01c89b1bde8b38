/**
 * `npm test` needs only Node.js, npm and the essential programs of Debian. Tests that need more are skipped without it.
 */

import { existsSync } from "node:fs";
import { join } from "node:path";
import type { TestContext } from "vitest";

/** Returns the reason to skip a test that needs these programs, or null if all of them are in the path. */
export function missingProgram(...programs: readonly string[]): string | null {
  const directories = (process.env["PATH"] ?? "").split(":");
  const missing = programs.find((program) => !directories.some((directory) => existsSync(join(directory, program))));
  return missing === undefined ? null : `${missing} is not installed`;
}

/** The files of packages that only guests may have installed. `.ci/install` unpacks them. */
export const guestPrograms = "/usr/local/lib/blixard-tests/guest";

export function missingGuestPrograms(): string | null {
  return existsSync(guestPrograms) ? null : `the programs of guests are not in ${guestPrograms}`;
}

/** Skips the running test, with the reason, unless all these programs are installed. */
export function skipWithout({ skip }: TestContext, ...programs: readonly string[]): void {
  const reason = missingProgram(...programs);
  if (reason !== null) skip(reason);
}
