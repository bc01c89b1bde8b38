/** Large sparse files, and what reading them costs. */

import { execFileSync } from "node:child_process";
import { closeSync, ftruncateSync, mkdirSync, mkdtempSync, openSync, readFileSync, readSync } from "node:fs";
import { rmSync, writeFileSync, writeSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { onTestFinished, vi } from "vitest";

export const mib = 2 ** 20;

export function scratchDirectory(): string {
  const path = mkdtempSync(join(tmpdir(), "blixard-sparse-"));
  onTestFinished(() => rmSync(path, { recursive: true }));
  return path;
}

/** Makes a file that has each text at the beginning of the MiB with this number, and holes elsewhere. */
export function makeSparse(path: string, sizeMib: number, texts: Readonly<Record<number, string>>): string {
  const file = openSync(path, "w");
  ftruncateSync(file, sizeMib * mib);
  for (const [chunkIndex, text] of Object.entries(texts)) writeSync(file, text, Number(chunkIndex) * mib);
  closeSync(file);
  return path;
}

/** Returns the texts at the beginning of these MiB, without the empty ones. */
export function textsAt(path: string, chunkIndexes: readonly number[]): Readonly<Record<number, string>> {
  const file = openSync(path, "r");
  const found = chunkIndexes.map((chunkIndex) => {
    const buffer = Buffer.alloc(64);
    readSync(file, buffer, 0, buffer.length, chunkIndex * mib);
    return [chunkIndex, buffer.toString().replaceAll("\0", "")] as const;
  });
  closeSync(file);
  return Object.fromEntries(found.filter(([, text]) => text !== ""));
}

/** Returns a function that counts the searches for holes from now on. The real Perl still runs. */
export function countSearches(): () => number {
  const directory = join(scratchDirectory(), "bin");
  const perl = execFileSync("sh", ["-c", "command -v perl"], { encoding: "utf8" }).trim();
  const log = join(directory, "log");
  mkdirSync(directory);
  writeFileSync(log, "");
  writeFileSync(join(directory, "perl"), `#!/bin/sh\necho >>${log}\nexec ${perl} "$@"\n`, { mode: 0o755 });
  vi.stubEnv("PATH", `${directory}:${process.env["PATH"]}`);
  onTestFinished(() => void vi.unstubAllEnvs());
  return () => readFileSync(log).length;
}
