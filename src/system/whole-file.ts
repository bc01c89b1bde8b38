import { randomUUID } from "node:crypto";
import { closeSync, fsyncSync, openSync, renameSync, rmSync, writeSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { syncDirectorySync } from "./own-directory.ts";

/**
 * Writes a file atomically: `write` passes the content to `append`, and the file appears as `path` when it is complete
 * and synced.
 */
export function writeWholeSync(path: string, write: (append: (bytes: Buffer) => void) => void): void {
  const directory = dirname(path);
  // The name is hidden, so that `verify traces/*` does not read the file. It is random, because a daemon that is just
  // ending may write the same file.
  const unfinished = join(directory, `.${basename(path)}.${randomUUID()}.new`);
  try {
    withDescriptor(openSync(unfinished, "wx", 0o600), (descriptor) => {
      write((bytes) => {
        for (let written = 0; written < bytes.length;)
          written += writeSync(descriptor, bytes, written, bytes.length - written);
      });
      fsyncSync(descriptor);
    });
    renameSync(unfinished, path);
    syncDirectorySync(directory);
  } catch (error) {
    rmSync(unfinished, { force: true });
    throw error;
  }
}

function withDescriptor(descriptor: number, act: (descriptor: number) => void): void {
  try {
    act(descriptor);
  } finally {
    closeSync(descriptor);
  }
}
