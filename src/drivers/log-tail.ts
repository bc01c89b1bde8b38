/** Reads the end of a file that the process of a VM writes, and could make as large as it likes. */

import { stat } from "node:fs/promises";
import { join } from "node:path";

import { isError, logUnexpected } from "../base/os/expected-errors.ts";
import { readRange } from "./guests/console-log.ts";
import type { RunDir } from "./driver.ts";

export const tailBytes = 4 * 1024 * 1024;

export interface LogTail {
  /** Begins with a whole line. Empty if the file cannot be read. */
  readonly text: string;
  /** False if earlier lines are missing. */
  readonly isWhole: boolean;
}

export async function readTail(dir: RunDir, file: "events.out" | "driver.log" | "watchdog.log"): Promise<LogTail> {
  const path = join(dir.path, file);
  try {
    const { size } = await stat(path);
    const from = Math.max(0, size - tailBytes);
    const text = (await readRange(path, from, size - from)).toString();
    return from === 0 ? { text, isWhole: true } : { text: text.slice(text.indexOf("\n") + 1), isWhole: false };
  } catch (error) {
    if (!isError(error, "absent")) logUnexpected(error);
    return { text: "", isWhole: true };
  }
}
