/**
 * A file that a command writes. It gets its name when it is complete and durable, so an interrupted command leaves no
 * file that looks complete.
 */

import { randomUUID } from "node:crypto";
import { type FileHandle, link, open, rename, rm, stat } from "node:fs/promises";
import { dirname } from "node:path";
import { UserError } from "../../base/errors.ts";
import { either, flag, withFlags } from "../../base/flagged-text.ts";
import { succeeds } from "../../base/os/expected-errors.ts";
import { syncDirectory } from "../../base/os/own-directory.ts";

export class NewFile {
  readonly path: string;
  /** Name of the file while it is written. Each command has its own, since several may write to the same path. */
  readonly partialPath: string;
  readonly handle: FileHandle;
  readonly #replace: boolean;

  private constructor(path: string, partialPath: string, handle: FileHandle, replace: boolean) {
    this.path = path;
    this.partialPath = partialPath;
    this.handle = handle;
    this.#replace = replace;
  }

  /** Only the user can read the file. Throws `ALREADY_EXISTS` for a file that exists, unless `replace` is set. */
  static async create(path: string, replace: boolean): Promise<NewFile> {
    if (!replace) await refuseExisting(path);
    const partialPath = `${path}.${randomUUID().slice(0, 8)}.partial`;
    return new NewFile(path, partialPath, await open(partialPath, "wx", 0o600), replace);
  }

  /** Returns the name that an incomplete file would get; null for any other file. */
  static nameOfPartial(name: string): string | null {
    return /^(.+)\.[\da-f]{8}\.partial$/.exec(name)?.[1] ?? null;
  }

  /** Gives the complete file its name. Call `handle.sync` before. */
  async publish(): Promise<void> {
    if (this.#replace || !(await this.#link())) await rename(this.partialPath, this.path);
    await syncDirectory(dirname(this.path));
  }

  /** Deletes the file unless it is published. */
  async close(): Promise<void> {
    await this.handle.close();
    await rm(this.partialPath, { force: true });
  }

  /** Unlike a rename, a link never replaces a file. Returns false if the file system has no links. */
  async #link(): Promise<boolean> {
    try {
      await link(this.partialPath, this.path);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === "EEXIST") throw alreadyExists(this.path);
      return false;
    }
    await rm(this.partialPath);
    return true;
  }
}

/** Throws if the file exists. */
export async function refuseExisting(path: string): Promise<void> {
  if (await succeeds(stat(path), "absent")) throw alreadyExists(path);
}

function alreadyExists(path: string): UserError {
  return new UserError("ALREADY_EXISTS", `${path} exists already`, {
    next: either("Name another file", withFlags`give ${flag("replace")}`),
  });
}
