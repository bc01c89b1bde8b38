/** The output of work on backups: diagnostics on stderr, and the answers of its programs to a daemon on stdout. */

import { printable } from "../client/values/printable.ts";

export function notify(line: string): void {
  process.stderr.write(`${printable(line)}\n`);
}

/** Resolves when the line has been written. A program whose daemon has gone ends with the end of its stdin. */
export function sendJson(value: unknown): Promise<void> {
  if (process.stdout.listenerCount("error") === 0) process.stdout.on("error", () => undefined);
  return new Promise((resolve) => process.stdout.write(`${JSON.stringify(value)}\n`, () => resolve()));
}
