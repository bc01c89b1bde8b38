/**
 * Node.js ends the process if it collects a file that is still open. Work that is given up, such as a call to a disk
 * that hangs, may leave one. The file is closed by then and nothing is lost, so that must not end a daemon or a backup.
 */

import { writeSync } from "node:fs";
import { inspect } from "node:util";
import { logUnexpected } from "./expected-errors.ts";

const isLostFile = (error: unknown): boolean =>
  error instanceof Error && error.message.startsWith("A FileHandle object was closed during garbage collection");

/** Logs such files from now on. Any other uncaught error still ends the process at once. */
export function surviveLostFiles(): void {
  process.on("uncaughtException", (error) => {
    if (isLostFile(error)) return logUnexpected(error);
    try {
      writeSync(2, `${inspect(error)}\n`);
    } finally {
      process.exit(1);
    }
  });
}
