/**
 * Refuses words of the command line that are not UTF-8. Node.js replaces their bytes, so the program would get another
 * name or value than the user gave.
 */

import { isUtf8 } from "node:buffer";
import { readFileSync } from "node:fs";
import { UserError } from "../../base/errors.ts";

/** What Node.js puts in the place of bytes that are not UTF-8. A user may also type this character. */
const replacement = "\ufffd";

/**
 * Throws `INVALID_ARGUMENT` if Node.js has changed one of `argv`. `commandLine` reads the original bytes, with a zero
 * byte behind each word.
 */
export function refuseDamagedWords(
  argv: readonly string[],
  commandLine = (): Buffer => readFileSync("/proc/self/cmdline"),
): void {
  const suspects = new Set(argv.filter((word) => word.includes(replacement)));
  if (suspects.size === 0) return;
  const bytes = commandLine();
  for (let start = 0, end = bytes.indexOf(0); end >= 0; start = end + 1, end = bytes.indexOf(0, start)) {
    const word = bytes.subarray(start, end);
    if (isUtf8(word) || !suspects.has(word.toString())) continue;
    throw new UserError(
      "INVALID_ARGUMENT",
      `the argument ${JSON.stringify(word.toString().slice(0, 80))} is not UTF-8 text`,
      {
        next: "Give it in UTF-8. If it is the name of a file, rename the file, or put the command into a shell script and start that.",
      },
    );
  }
}
