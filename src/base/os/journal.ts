/** The journal of systemd, which stores what services write on stderr. */

import { fstatSync } from "node:fs";

/**
 * Returns true if stderr goes directly to the journal. systemd sets `JOURNAL_STREAM` to the device and the inode of the
 * stream that it has opened; a process whose stderr was redirected has another one.
 */
export function isJournal({ JOURNAL_STREAM: stream }: NodeJS.ProcessEnv = process.env, descriptor = 2): boolean {
  if (!stream) return false;
  const { dev, ino } = fstatSync(descriptor, { bigint: true });
  return stream === `${dev}:${ino}`;
}

/** Prints the text of an error on stderr. In the journal of systemd, each of its lines has the priority of an error. */
export function printError(text: string): void {
  process.stderr.write(`${isJournal() ? text.replaceAll(/^/gm, "<3>") : text}\n`);
}
