import { appendFileSync, existsSync, mkdirSync, readdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { gzipSync } from "node:zlib";
import { UserError } from "../../base/errors.ts";
import { uninterrupted } from "../../base/os/start-thread.ts";
import type { TraceLine } from "../event.ts";
import { compressedSuffix } from "../reading/trace-bytes.ts";

const linesAtOnce = 1000;

/**
 * Writes lines in the form in which nodes write them: with a directory for each node, and a new file for each header.
 */
export class Unpacking {
  readonly #directory: string;
  readonly #isCompressed: boolean;
  readonly #files = new Map<string, { path: string; waiting: string[] }>();

  /** Creates `directory` if it does not exist. Throws if it is not empty. */
  constructor(directory: string, { compress = false } = {}) {
    if (existsSync(directory) && readdirSync(directory).length > 0) {
      throw new UserError("ALREADY_EXISTS", `${directory} is not empty`, { next: "Name a new directory." });
    }
    this.#directory = directory;
    this.#isCompressed = compress;
  }

  add(line: TraceLine): void {
    let file = this.#files.get(line.node);
    if (file === undefined || line.event === "Header") {
      this.#flush(file);
      const own = join(this.#directory, line.node);
      mkdirSync(own, { recursive: true });
      const name = `trace-${String(line.seq).padStart(12, "0")}.jsonl${this.#isCompressed ? compressedSuffix : ""}`;
      file = { path: join(own, name), waiting: [] };
      this.#files.set(line.node, file);
    }
    file.waiting.push(`${JSON.stringify(line)}\n`);
    if (file.waiting.length === linesAtOnce) this.#flush(file);
  }

  finish(): void {
    for (const file of this.#files.values()) this.#flush(file);
  }

  /** Removes the lines that were written. */
  discard(): void {
    for (const node of this.#files.keys()) rmSync(join(this.#directory, node), { recursive: true, force: true });
  }

  #flush(file: { path: string; waiting: string[] } | undefined): void {
    if (file === undefined || file.waiting.length === 0) return;
    const text = file.waiting.join("");
    appendFileSync(file.path, this.#isCompressed ? uninterrupted(() => gzipSync(text, { level: 1 })) : text);
    file.waiting.length = 0;
  }
}
