/** The output of work on backups: diagnostics on stderr, and the answers of its programs to a daemon on stdout. */

import { printable } from "../values/printable.ts";
import { withAdvice } from "../../base/errors.ts";
import { withOwnAdvice, type Wording } from "../session/own-advice.ts";
import { systemErrorOf, userErrorOf } from "../session/user-error.ts";

export function notify(line: string): void {
  process.stderr.write(`${printable(line)}\n`);
}

/** Passes an unexpected error to the log of the daemon. */
export function sendToLog(unexpected: string): void {
  process.stderr.write(`${JSON.stringify({ unexpected })}\n`);
}

/** Resolves when the line is written. Ignores write errors: if the daemon is gone, EOF on stdin ends the program. */
export function sendJson(value: unknown): Promise<void> {
  if (process.stdout.listenerCount("error") === 0) process.stdout.on("error", () => undefined);
  return new Promise((resolve) => process.stdout.write(`${JSON.stringify(value)}\n`, () => resolve()));
}

const wording: Wording = {
  advice: {
    UNREACHABLE: "Check the daemon of this worker with `blixard cluster health`.",
    TIMEOUT: "The daemon of this worker is busy or hangs; see `blixard cluster health`.",
  },
  otherwise: "See `blixard backup list`.",
};

/** Formats an error of work that a daemon has started. Advice about flags is dropped, as nobody can pass them. */
export function failureText(thrown: unknown): string {
  const error = userErrorOf(thrown) ?? systemErrorOf(thrown);
  return withAdvice(error === null ? thrown : withOwnAdvice(error, wording));
}
