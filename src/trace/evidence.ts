/**
 * Evidence files: a merged trace in which each record has a hash of itself and all previous ones. So no record can be
 * changed, removed or cut off without changing the last hash. Anyone who received this hash through a separate channel
 * can check that the file is the original.
 *
 *     {"prevHash":"…","hash":"…","kind":"head","body":{"form":"blixard-evidence-1","redacted":false,…}}
 *     {"prevHash":"…","hash":"…","kind":"line","body":{…a line of the trace…}}      for each line, in causal order
 *     {"prevHash":"…","hash":"…","kind":"end","body":{"lines":486}}
 *
 * `hash` is the SHA-256, in hexadecimal, of the concatenation of `prevHash`, `kind` and the text of `body` as it is in
 * the line. The first `prevHash` is 64 zeros.
 */

import { createHash } from "node:crypto";
import { closeSync, openSync, rmSync, writeSync } from "node:fs";
import type { TraceLine } from "./event.ts";
import { changedExport, copyAgain, otherThanExport, otherThanRecord } from "./export-changes.ts";
import { TraceFault } from "./fault.ts";
import { isSelected } from "./group-names.ts";
import { LineFile } from "./line-file.ts";
import { NodeOrder } from "./node-order.ts";
import { redaction } from "./redaction.ts";
import { lineProblem } from "./schema.ts";

const evidenceForm = "blixard-evidence-1";
const noHash = "0".repeat(64);
const bytesAtOnce = 1 << 16;

export interface EvidenceOptions {
  readonly group?: string | undefined;
  readonly redact: boolean;
}

export interface Evidence {
  readonly lines: number;
  /** The last hash, which covers the whole file. */
  readonly hash: string;
  readonly redacted: boolean;
}

type Kind = "head" | "line" | "end";

const hashOf = (prevHash: string, kind: string, body: string): string =>
  createHash("sha256").update(prevHash).update(kind).update(body).digest("hex");

/** Writes the merged `lines` to a new file. After an error, the file does not exist. */
export function writeEvidence(
  path: string,
  lines: Iterable<{ readonly line: TraceLine }>,
  { group, redact }: EvidenceOptions,
): Evidence {
  const descriptor = openSync(path, "wx", 0o600);
  const rename = redact ? redaction() : (line: TraceLine): TraceLine => line;
  let hash = noHash;
  let waiting = "";
  let count = 0;
  const write = (kind: Kind, body: unknown): void => {
    const text = JSON.stringify(body);
    const prevHash = hash;
    hash = hashOf(prevHash, kind, text);
    waiting += `{"prevHash":"${prevHash}","hash":"${hash}","kind":"${kind}","body":${text}}\n`;
    if (waiting.length >= bytesAtOnce) flush();
  };
  const flush = (): void => {
    const bytes = Buffer.from(waiting, "utf8");
    for (let written = 0; written < bytes.length;) written += writeSync(descriptor, bytes, written);
    waiting = "";
  };
  try {
    write("head", { form: evidenceForm, redacted: redact, group: group ?? null });
    for (const { line } of lines) {
      if (line.event !== "Header" && !isSelected(line.group, group)) continue;
      write("line", rename(line));
      count++;
    }
    write("end", { lines: count });
    flush();
  } catch (error) {
    rmSync(path);
    throw error;
  } finally {
    closeSync(descriptor);
  }
  return { lines: count, hash, redacted: redact };
}

const recordPattern = /^\{"prevHash":"([0-9a-f]{64})","hash":"([0-9a-f]{64})","kind":"(head|line|end)","body":(.*)\}$/;

/**
 * Checks all hashes, each line against the schema, the order of each node's lines, and the number of lines. Passes each
 * line to `onLine` immediately, so the caller must discard the results if this function throws.
 */
export function checkEvidence(path: string, onLine: (line: TraceLine) => void = () => {}): Evidence {
  const file = new LineFile(path);
  try {
    return new EvidenceReader(file, onLine).read();
  } finally {
    file.close();
  }
}

class EvidenceReader {
  readonly #file: LineFile;
  readonly #onLine: (line: TraceLine) => void;
  readonly #orders = new Map<string, NodeOrder>();
  #hash = noHash;
  #lines = 0;
  #whole = true;

  constructor(file: LineFile, onLine: (line: TraceLine) => void) {
    this.#file = file;
    this.#onLine = onLine;
  }

  read(): Evidence {
    const head = this.#next("head") as {
      readonly form?: unknown;
      readonly redacted?: unknown;
      readonly group?: unknown;
    };
    if (head.form !== evidenceForm)
      throw this.#fault(`the form is ${JSON.stringify(head.form)}, and ${evidenceForm} is known`);
    this.#whole = head.group === null;
    for (;;) {
      const body = this.#next("line", "end");
      if (!isLine(body)) return this.#end(body as { readonly lines?: unknown }, head.redacted === true);
      this.#add(body);
    }
  }

  #end({ lines }: { readonly lines?: unknown }, redacted: boolean): Evidence {
    if (lines !== this.#lines)
      throw this.#fault(`it tells of ${JSON.stringify(lines)} lines, and ${this.#lines} are there`);
    if (this.#nextText() !== undefined || this.#file.tornBytes > 0) throw this.#fault("something follows the end");
    return { lines: this.#lines, hash: this.#hash, redacted };
  }

  #add(line: TraceLine): void {
    const problem = lineProblem(line);
    if (problem !== null) throw this.#fault(problem);
    this.#lines++;
    // If the file contains only one group, the sequence numbers have gaps.
    if (this.#whole) {
      let order = this.#orders.get(line.node);
      if (order === undefined) this.#orders.set(line.node, (order = new NodeOrder(line.node)));
      order.check(line, this.#file.path, this.#file.number, line.event === "Header");
    }
    this.#onLine(line);
  }

  #next(...kinds: readonly Kind[]): unknown {
    const text = this.#nextText();
    if (text === undefined)
      throw new TraceFault(
        "TRACE_TORN_TAIL",
        this.#file.path,
        this.#file.number + 1,
        "the file ends before its end record: something was cut off",
      );
    const [, prevHash = "", hash = "", kind = "", body = ""] = recordPattern.exec(text) ?? [];
    if (kind === "") throw this.#fault(otherThanRecord(text), copyAgain);
    if (!kinds.some((wanted) => wanted === kind)) throw this.#fault(`a record of kind ${kind} cannot stand here`);
    if (prevHash !== this.#hash)
      throw this.#fault("it does not follow the record before: one was taken out, put in or moved");
    if (hash !== hashOf(prevHash, kind, body)) throw this.#fault("the hash is not that of the record: it was changed");
    this.#hash = hash;
    try {
      return JSON.parse(body);
    } catch (error) {
      throw this.#fault(`this is no JSON: ${(error as Error).message}`);
    }
  }

  /** Traces may be saved in any form. An export must have exactly the bytes that were written. */
  #nextText(): string | undefined {
    const file = this.#file;
    const isFirst = file.number === 0;
    const text = file.next();
    const fault = (isFirst ? otherThanExport(file) : undefined) ?? changedExport(file);
    if (fault !== undefined) throw fault;
    return text;
  }

  #fault(what: string, next?: string): TraceFault {
    return new TraceFault("TRACE_INVALID", this.#file.path, this.#file.number, what, next);
  }
}

function isLine(body: unknown): body is TraceLine {
  return typeof body === "object" && body !== null && "event" in body;
}
