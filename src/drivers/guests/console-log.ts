/**
 * The console output of a guest. Only the VM process writes this file; here it is read, searched and limited in size.
 */

import { copyFile, stat, truncate } from "node:fs/promises";
import { join } from "node:path";

import { fallBack } from "../../base/os/expected-errors.ts";
import { withFile } from "../../base/os/open-file.ts";
import type { RunDir } from "../driver.ts";

/** The guest prints this line when it has booted. A running process alone does not prove that. */
export const readyLine = "blixard-guest: ready";

/** Largest number of bytes that one read returns. */
const readLimitBytes = 1024 * 1024;

export interface ConsoleText {
  /** Raw output of the guest. It may begin or end within a character. */
  readonly bytes: Buffer;
  /** The same as text for display; incomplete characters become U+FFFD. */
  readonly text: string;
  /** Position after the returned bytes: pass it as `from` to continue. */
  readonly end: number;
}

/** Path of the console output of the current or last run. */
export function consolePath(dir: RunDir): string {
  return join(dir.path, "console.log");
}

/**
 * Reads the console: the last `tail` lines, or the output from byte `from` on, or the end; at most 1 MiB in each call.
 * If the VM was never started, the result is empty. The text comes from the guest, so a caller that prints it must
 * handle escape sequences.
 */
export async function readConsole(
  dir: RunDir,
  options: { readonly tail?: number; readonly from?: number } = {},
): Promise<ConsoleText> {
  const size = await consoleSize(dir);
  // If the file is shorter than `from`, a new one was begun: read it from its beginning.
  const from = options.from === undefined || options.from > size ? null : options.from;
  const start = from ?? Math.max(0, options.from === undefined ? size - readLimitBytes : 0);
  const read = await readRange(consolePath(dir), start, Math.min(size - start, readLimitBytes));
  const bytes = options.tail === undefined ? read : lastLines(read, options.tail);
  return { bytes, text: bytes.toString("utf8"), end: start + read.length };
}

/** Returns a function that checks whether the ready line was printed. Each call reads only new output. */
export function readyWatch(dir: RunDir, ready = readyLine): () => Promise<boolean> {
  // The ready line of another image may be a prompt without an end of line, such as `db login: `. The built-in guest
  // prints a whole line.
  return consoleWatch(
    dir,
    (line, isWhole) => (isWhole || ready !== readyLine) && withoutControls(line).startsWith(ready),
  );
}

/** Returns a function that checks whether the guest asks for a user name. Each call reads only new output. */
export function loginWatch(dir: RunDir): () => Promise<boolean> {
  return consoleWatch(dir, (line, isWhole) => !isWhole && /\blogin: ?$/.test(line));
}

/** Removes leading escape sequences and control characters: a login prompt may clear the screen first. */
function withoutControls(line: string): string {
  // oxlint-disable-next-line no-control-regex
  return line.replace(/^(?:\x1b(?:\[[0-9;?]*[A-Za-z]|[A-Zc=>])|[\x00-\x1a])+/, "");
}

/**
 * Returns a function that checks whether a matching line was printed. Each call reads only new output. If the last line
 * is incomplete, `fits` is called with `isWhole` false, and again when more of the line was printed.
 */
export function consoleWatch(dir: RunDir, fits: (line: string, isWhole: boolean) => boolean): () => Promise<boolean> {
  let from = 0;
  let unfinished = "";
  let seen = false;
  return async () => {
    while (!seen) {
      const { text, end } = await readConsole(dir, { from });
      if (text === "") break;
      from = end;
      const lines = (unfinished + text).split("\n");
      unfinished = lines.pop() ?? "";
      seen = lines.some((line) => fits(line, true)) || fits(unfinished, false);
      unfinished = unfinished.slice(-readLimitBytes);
    }
    return seen;
  };
}

/**
 * Limits the size of the console file, so that a guest cannot fill the disk of the host. Beyond `limitBytes` the text
 * moves to console.previous.log. The VM opens the file with O_APPEND, so it continues at the new end. Output between
 * copy and truncation is lost.
 */
export async function trimConsole(dir: RunDir, limitBytes: number): Promise<void> {
  if ((await consoleSize(dir)) <= limitBytes) return;
  await copyFile(consolePath(dir), join(dir.path, "console.previous.log"));
  await truncate(consolePath(dir), 0);
}

/** Returns the last line that is not empty, for messages. It is shortened and contains no control characters. */
export async function lastConsoleLine(dir: RunDir): Promise<string | null> {
  const { text } = await readConsole(dir, { tail: 5 });
  return (
    text
      .split("\n")
      .map(plainLine)
      .findLast((line) => line !== "") ?? null
  );
}

/** Beginning of the last message of a Linux kernel that panics. */
const panicWords = "Kernel panic - not syncing";

/** Returns the line with the reason of a kernel panic in the guest; null if there was none. */
export async function panicLine(dir: RunDir): Promise<string | null> {
  const { text } = await readConsole(dir, { tail: 200 });
  const line = text.split("\n").findLast((one) => one.includes(panicWords));
  return line === undefined ? null : plainLine(line.slice(line.indexOf(panicWords)));
}

/** Prepares a line for messages: shortens it and removes control characters, which could affect a terminal. */
export function plainLine(line: string): string {
  // oxlint-disable-next-line no-control-regex
  return Array.from(line.replace(/[\x00-\x1f\x7f-\x9f]/g, " ").trim())
    .slice(0, 200)
    .join("");
}

function lastLines(bytes: Buffer, count: number): Buffer {
  if (count <= 0) return Buffer.alloc(0);
  let end = bytes.at(-1) === newline ? bytes.length - 1 : bytes.length; // a final newline ends the last line
  for (let left = count; ; left--) {
    const at = end === 0 ? -1 : bytes.lastIndexOf(newline, end - 1);
    if (left === 1 || at < 0) return bytes.subarray(at + 1);
    end = at;
  }
}

const newline = 0x0a;

async function consoleSize(dir: RunDir): Promise<number> {
  return stat(consolePath(dir)).then((it) => it.size, fallBack(0, "absent"));
}

/** Reads up to `length` bytes of a file, beginning at `start`. */
export async function readRange(path: string, start: number, length: number): Promise<Buffer> {
  if (length <= 0) return Buffer.alloc(0);
  return withFile(path, "r", async (file) => {
    const { buffer, bytesRead } = await file.read(Buffer.alloc(length), 0, length, start);
    return buffer.subarray(0, bytesRead);
  });
}

/** Returns the end of a VM's console: valid text of at most `characters`. */
export async function endOfConsole(dir: RunDir, characters: number): Promise<string> {
  const { text } = await readConsole(dir);
  return text.slice(-characters).replace(/^[\udc00-\udfff]/, "");
}
