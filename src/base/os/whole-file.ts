/**
 * Writes a draft and renames it, so that a reader sees the old or the new content, also after a kill. A failed write
 * deletes its draft, which could take the last free space from the log.
 */

import { randomUUID } from "node:crypto";
import { fsyncSync, renameSync, rmSync, writeSync } from "node:fs";
import { rename, rm, writeFile } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import { logUnexpected, tryOr } from "./expected-errors.ts";
import { withFileSync } from "./open-file.ts";
import { syncDirectory, syncDirectorySync } from "./own-directory.ts";

/** Whoever cleans up after a crash knows a draft by this. */
export const draftSuffix = ".new";

/**
 * What a power failure after the write leaves. `durable`: the new content. `intact`: the old or the new content,
 * because the directory is not synced. `volatile`: anything, because nothing is synced.
 */
export type Durability = "durable" | "intact" | "volatile";

/** Writes of one file that may overlap need a `draft` each. */
export async function writeWhole(
  path: string,
  content: string | Uint8Array,
  durability: Durability,
  draft = path + draftSuffix,
): Promise<void> {
  try {
    await writeFile(draft, content, { mode: 0o600, flush: durability !== "volatile" });
    await rename(draft, path);
  } catch (error) {
    await rm(draft, { force: true }).catch(logUnexpected);
    throw error;
  }
  if (durability === "durable") await syncDirectory(dirname(path));
}

/** Content that is too large for the memory is a function, which passes its pieces to `append`. */
type Content = string | Uint8Array | ((append: (bytes: Buffer) => void) => void);

/** The file is durable when this returns. */
export function writeWholeSync(path: string, content: Content, mode = 0o600): void {
  // The name is hidden, so that `verify traces/*` does not read the file. It is random, because a daemon that is just
  // ending may write the same file.
  const draft = join(dirname(path), `.${basename(path)}.${randomUUID()}${draftSuffix}`);
  const write = (descriptor: number): void => {
    const append = (bytes: Uint8Array): void => {
      for (let done = 0; done < bytes.length;) done += writeSync(descriptor, bytes, done, bytes.length - done);
    };
    if (typeof content === "function") content(append);
    else append(Buffer.from(content));
    fsyncSync(descriptor);
  };
  try {
    withFileSync(draft, "wx", write, mode);
    renameSync(draft, path);
  } catch (error) {
    tryOr(() => rmSync(draft, { force: true }), logUnexpected);
    throw error;
  }
  syncDirectorySync(dirname(path));
}
