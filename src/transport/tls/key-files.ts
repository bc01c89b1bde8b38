/** Files with the keys of a node, or of a user of the command line. Only their owner can read them. */

import { constants } from "node:fs";
import { open, rm } from "node:fs/promises";
import { join } from "node:path";
import { UserError } from "../../base/errors.ts";
import { makeOwnDirectory, syncDirectory } from "../../base/os/own-directory.ts";
import { draftSuffix, writeWhole } from "../../base/os/whole-file.ts";

/** Larger files are no keys or certificates. */
const mostBytes = 64 * 1024;

export class KeyFiles<Name extends string> {
  readonly #directory: string;

  constructor(directory: string) {
    this.#directory = directory;
  }

  /** Returns the content of a file, or null if it does not exist. Throws `UserError` if other users may read it. */
  async read(name: Name): Promise<string | null> {
    const path = join(this.#directory, name);
    const refuse = (why: string): never => {
      throw new UserError("INVALID_CONFIG", `the key file ${path} ${why}`, {
        next: "Make it a file with mode 0600 that belongs to the user of this program.",
      });
    };
    const handle = await open(path, constants.O_RDONLY | constants.O_NOFOLLOW).catch((error: unknown) => {
      const { code } = error as NodeJS.ErrnoException;
      return code === "ENOENT" || code === "ENOTDIR" ? null : refuse(`cannot be read (${code})`);
    });
    if (handle === null) return null;
    try {
      const { mode, uid, size } = await handle.stat();
      const user = process.geteuid?.() ?? uid;
      if ((mode & constants.S_IFMT) !== constants.S_IFREG || size > mostBytes) refuse("is not a file with a key");
      if ((mode & 0o077) !== 0) refuse("may be read by other users");
      if (uid !== user && uid !== 0) refuse("belongs to another user");
      return await handle.readFile("utf8");
    } finally {
      await handle.close();
    }
  }

  /** Replaces files. They are durable when the promise resolves. */
  async write(files: Partial<Record<Name, string>>): Promise<void> {
    makeOwnDirectory(this.#directory);
    await Promise.all(Object.entries<string>(files as Record<string, string>).map((file) => this.#replace(...file)));
    await syncDirectory(this.#directory);
  }

  /** Removes a file durably. */
  async remove(name: Name): Promise<void> {
    await rm(join(this.#directory, name), { force: true });
    await syncDirectory(this.#directory);
  }

  async #replace(name: string, content: string): Promise<void> {
    const path = join(this.#directory, name);
    // A crash may have left a temporary file with different permissions.
    await rm(path + draftSuffix, { force: true });
    await writeWhole(path, content, "intact");
  }
}
