/**
 * Follows the console of a VM across restarts. Each start of the VM begins a new file, so the output of two starts is
 * never confused.
 */

import { stat } from "node:fs/promises";
import { join } from "node:path";
import { fallBack } from "../../base/os/expected-errors.ts";
import { consolePath, readConsole, readRange } from "./console-log.ts";
import type { RunDir } from "../driver.ts";

export class FollowedConsole {
  readonly #dir: RunDir;
  readonly #tail: number | undefined;
  #file: number | null = null;
  #end: number | null = null;

  /** `tail` is the number of lines that the first read returns. Default: all. */
  constructor(dir: RunDir, tail?: number) {
    this.#dir = dir;
    this.#tail = tail;
  }

  /** Returns the output since the last read; empty if there is none. It may end within a character. */
  async read(): Promise<Buffer> {
    const file = await fileNumber(consolePath(this.#dir));
    const isFirst = this.#end === null;
    // There is no file between two starts. The rest of the previous output is returned together with that of the next
    // start.
    if (file === null && !isFirst) return Buffer.alloc(0);
    const isNew = this.#file !== null && file !== this.#file;
    const rest = isNew ? await this.#restOfFormer() : Buffer.alloc(0);
    const options = isFirst
      ? this.#tail === undefined
        ? {}
        : { tail: this.#tail }
      : { from: isNew ? 0 : (this.#end ?? 0) };
    const { bytes, end } = await readConsole(this.#dir, options);
    this.#file = file ?? this.#file;
    this.#end = end;
    return rest.length === 0 ? bytes : Buffer.concat([rest, bytes]);
  }

  /** Returns what the previous run printed after the last read. Its file was renamed. */
  async #restOfFormer(): Promise<Buffer> {
    const path = join(this.#dir.path, "console.previous.log");
    if ((await fileNumber(path)) !== this.#file) return Buffer.alloc(0);
    const { size } = await stat(path);
    return readRange(path, this.#end ?? size, size - (this.#end ?? size));
  }
}

/** Returns the inode number, which does not change when a file is renamed; null if the file does not exist. */
async function fileNumber(path: string): Promise<number | null> {
  return stat(path).then(({ ino }) => ino, fallBack(null, "absent"));
}
