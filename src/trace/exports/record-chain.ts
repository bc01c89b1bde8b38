/**
 * The hash chain of an export. Each record has a hash of itself and all previous ones. So no record can be changed,
 * removed or cut off without changing the last hash.
 *
 *     {"prevHash":"…","hash":"…","kind":"head","body":{…}}
 *
 * `hash` is the SHA-256, in hexadecimal, of the concatenation of `prevHash`, `kind` and the text of `body` as it is in
 * the line. The first `prevHash` is 64 zeros.
 */

import { createHash } from "node:crypto";
import { changedExport, copyAgain, otherThanExport, otherThanRecord } from "./export-changes.ts";
import { TraceFault } from "../fault.ts";
import type { LineFile } from "../reading/line-file.ts";

const noHash = "0".repeat(64);

const hashOf = (prevHash: string, kind: string, body: string): string =>
  createHash("sha256").update(prevHash).update(kind).update(body).digest("hex");

export class ChainWriter {
  /** The hash of the last record. */
  hash = noHash;

  /** Returns the line of the next record, with its line end. */
  add(kind: string, body: unknown): string {
    const text = JSON.stringify(body);
    const prevHash = this.hash;
    this.hash = hashOf(prevHash, kind, text);
    return `{"prevHash":"${prevHash}","hash":"${this.hash}","kind":"${kind}","body":${text}}\n`;
  }
}

/** With the flag `s`, a body may contain U+2028 and U+2029, which JSON does not escape. */
const recordPattern = /^\{"prevHash":"([0-9a-f]{64})","hash":"([0-9a-f]{64})","kind":"([a-z]+)","body":(.*)\}$/s;

export class ChainReader {
  readonly file: LineFile;
  /** The hash of the last record. */
  hash = noHash;
  readonly #bytes = createHash("sha256");

  constructor(file: LineFile) {
    this.file = file;
  }

  /** SHA-256 of the lines of all records so far. */
  get sha256(): string {
    return this.#bytes.copy().digest("hex");
  }

  /** Returns the next record, which must be of one of these kinds. */
  next<Kind extends string>(kinds: readonly Kind[]): { readonly kind: Kind; readonly body: unknown } {
    const text = this.nextText();
    if (text === undefined) throw this.cutOff("its end record");
    const [, prevHash = "", hash = "", found = "", body = ""] = recordPattern.exec(text) ?? [];
    if (found === "") throw this.fault(otherThanRecord(text), copyAgain);
    const kind = kinds.find((wanted) => wanted === found);
    if (kind === undefined) throw this.fault(`a record of kind ${found} cannot stand here`);
    if (prevHash !== this.hash)
      throw this.fault("it does not follow the record before: one was taken out, put in or moved");
    if (hash !== hashOf(prevHash, kind, body)) throw this.fault("the hash is not that of the record: it was changed");
    this.hash = hash;
    this.#bytes.update(`${text}\n`);
    return { kind, body: this.parse(body) };
  }

  /**
   * Returns the next line. Throws if the encoding or line ends were changed: unlike a trace, an export must keep its
   * exact bytes.
   */
  nextText(): string | undefined {
    const { file } = this;
    const isFirst = file.number === 0;
    const text = file.next();
    const fault = (isFirst ? otherThanExport(file) : undefined) ?? changedExport(file);
    if (fault !== undefined) throw fault;
    return text;
  }

  requireEnd(): void {
    if (this.nextText() !== undefined || this.file.tornBytes > 0) throw this.fault("something follows the end");
  }

  parse(text: string): unknown {
    const value = this.#parseJson(text);
    const key = repeatedKeyIn(text);
    if (key === undefined) return value;
    throw this.fault(`it has the key ${JSON.stringify(key.slice(0, 80))} twice, so programs may read different values`);
  }

  #parseJson(text: string): unknown {
    try {
      return JSON.parse(text);
    } catch (error) {
      throw this.fault(`this is not valid JSON: ${(error as Error).message}`);
    }
  }

  /** Returns the error for a file that ends before `what`. */
  cutOff(what: string): TraceFault {
    const { path, number } = this.file;
    return new TraceFault("TRACE_TORN_TAIL", path, number + 1, `the file ends before ${what}: something was cut off`);
  }

  /** Returns an error about the line that was read last. */
  fault(what: string, next?: string): TraceFault {
    return new TraceFault("TRACE_INVALID", this.file.path, this.file.number, what, next);
  }
}

/**
 * Returns a key that one object has twice, or undefined. `text` must be valid JSON. `JSON.parse` takes the last value
 * of a repeated key, and other readers take the first.
 */
export function repeatedKeyIn(text: string): string | undefined {
  const open: Set<string>[] = [];
  let lastString = "";
  for (let at = 0; at < text.length; at++) {
    const character = text[at];
    if (character === "{") open.push(new Set());
    else if (character === "}") open.pop();
    else if (character === '"') {
      const start = at;
      for (at++; text[at] !== '"'; at++) if (text[at] === "\\") at++;
      lastString = text.slice(start, at + 1);
    } else if (character === ":") {
      // One key has several spellings, such as "by" and "\u0062y".
      const key = lastString.includes("\\") ? (JSON.parse(lastString) as string) : lastString.slice(1, -1);
      const keys = open.at(-1);
      if (keys?.has(key) === true) return key;
      keys?.add(key);
    }
  }
  return undefined;
}
