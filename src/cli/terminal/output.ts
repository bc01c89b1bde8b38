/** Output of commands: answers on stdout, diagnostics on stderr. */

import { exitStatus } from "../../base/errors.ts";
import type { Answer } from "./answer.ts";
import { paintFor } from "./paint.ts";
import { printable, shortened } from "../../client/values/printable.ts";

/** Prints the answer of a command, for a program or for a person. */
export async function print(answer: Answer, json: boolean): Promise<void> {
  for (const note of answer.notes ?? []) notify(note);
  if (json) {
    await writeLine(JSON.stringify(answer.json, null, 2));
    return;
  }
  const text = answer.text(await paintFor(process.stdout, process.env));
  if (text !== null) await writeLine(text);
}

/** Carriage return, and erase to the end of the line (ECMA-48: EL). */
const eraseLine = "\r\u001b[K";
let hasTransientLine = false;

/** Prints a diagnostic line. A transient one is for terminals: the next line replaces it. */
export function notify(line: string, isTransient = false): void {
  // A line that wraps cannot be erased.
  const text = isTransient ? shortened(line, (process.stderr.columns || Infinity) - 1) : `${printable(line)}\n`;
  process.stderr.write(hasTransientLine ? eraseLine + text : text);
  hasTransientLine = isTransient && line !== "";
}

/** Resolves when the line has been written. */
export function writeLine(line: string): Promise<void> {
  return write(`${line}\n`);
}

let watched = false;

/** Ends the command without an error if its reader has exited, as in `| head`. */
function watchReader(): void {
  if (watched) return;
  watched = true;
  process.stdout.on("error", (error: NodeJS.ErrnoException) => {
    if (error.code !== "EPIPE") throw error;
    process.exit(exitStatus.ok);
  });
}

/** Writes bytes or text unchanged. */
export function write(data: string | Uint8Array): Promise<void> {
  watchReader();
  return new Promise((resolve, reject) => {
    process.stdout.write(data, (error) => {
      if (error === null || error === undefined) resolve();
      else reject(error);
    });
  });
}
