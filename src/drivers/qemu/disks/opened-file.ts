/**
 * QEMU opens the file of its volume again by name, for a resize or a replica. That succeeds also if an admin has put
 * another file there, and the guest would go on with that content. So the file is compared with the open one.
 */

import type { BigIntStats } from "node:fs";
import { readdir, readlink, stat } from "node:fs/promises";
import { basename } from "node:path";

import { UserError } from "../../../base/errors.ts";
import { isError, logUnexpected } from "../../../base/os/expected-errors.ts";
import type { RunDir } from "../../driver.ts";
import { volumeName, volumePath } from "../../run-directory.ts";
import { commandLine } from "../../vm-process.ts";
import type { AskQemu } from "../qmp-commands.ts";

export class OpenedFile {
  readonly #dir: RunDir;
  readonly #pid: number;

  constructor(dir: RunDir, pid: number) {
    this.#dir = dir;
    this.#pid = pid;
  }

  /** Throws if the name of the volume means another file than the one that the guest uses. */
  async require(): Promise<void> {
    if (await this.#isReplaced())
      throw new UserError("DISK_FAILED", this.#replacedText, {
        next: `Move the former file back. If it is deleted, copy it from /proc/${this.#pid}/fd before the VM ends.`,
      });
  }

  /** Wraps `ask` so that it refuses to reopen the volume if its file was replaced. */
  guard(ask: AskQemu): AskQemu {
    return async (command, args, ...rest) => {
      const opens = command === "blockdev-add" && JSON.stringify(args).includes(`"${volumeName(this.#dir)}"`);
      if (opens && (await this.#isReplaced())) return { kind: "refused", text: this.#replacedText };
      return ask(command, args, ...rest);
    };
  }

  get #replacedText(): string {
    return `the disk ${volumePath(this.#dir)} was replaced while its guest runs, which still uses the former file`;
  }

  /** Other checks report a file that is missing or unreadable, and a process that has ended. */
  async #isReplaced(): Promise<boolean> {
    if (!commandLine(this.#pid).includes("-blockdev")) return false;
    try {
      const path = volumePath(this.#dir);
      const named = await stat(path, { bigint: true });
      const opened = await this.#openFiles(basename(path));
      return !opened.some(({ dev, ino }) => dev === named.dev && ino === named.ino);
    } catch (error) {
      if (!isError(error, "process-ended", "POOL_UNAVAILABLE")) logUnexpected(error);
      return false;
    }
  }

  /** The link of a descriptor follows a rename, and gets a suffix when its file is deleted. */
  async #openFiles(name: string): Promise<readonly BigIntStats[]> {
    const directory = `/proc/${this.#pid}/fd`;
    const found = (await readdir(directory)).map(async (descriptor) => {
      const link = `${directory}/${descriptor}`;
      try {
        return basename(await readlink(link)) === name ? [await stat(link, { bigint: true })] : [];
      } catch (error) {
        if ((error as NodeJS.ErrnoException).code !== "ENOENT") throw error;
        return []; // it was closed meanwhile
      }
    });
    return (await Promise.all(found)).flat();
  }
}
