import { parseJson } from "../../base/json.ts";
import { TraceFault } from "../fault.ts";
import { beginningBytes } from "./file-forms.ts";
import { TraceBytes } from "./trace-bytes.ts";

const chunkBytes = 256 * 1024;
const maximumLineBytes = 16 * 1024 * 1024;
const newline = 0x0a;
const carriageReturn = 0x0d;

/** A way in which editors, mail and version control change a text file without changing its content. */
export type TextChange = "byte-order-mark" | "crlf" | "cr" | "empty-line" | "no-last-newline";

/**
 * Reads the complete lines of a file of JSON lines, compressed or not, one by one. A `TextChange` changes no line. Only
 * one chunk of the file is in memory.
 */
export class LineFile {
  /** Number of the line that `next` returned last, from 1. Empty lines count, as in an editor. */
  number = 0;
  /** The first change that was found in the bytes that were read so far. */
  change: TextChange | undefined;
  /** The first bytes of the file, after the first call of `next`. They are kept because the file may be a pipe. */
  beginning = Buffer.alloc(0);
  /**
   * Number of bytes after the last newline, known when `next` has returned undefined. If it is above 0, the last line
   * was cut off.
   */
  tornBytes = 0;
  readonly #file: TraceBytes;
  #isOpen = true;
  #bytes = Buffer.allocUnsafe(chunkBytes);
  /** Number of bytes at the beginning of `#bytes` that belong to an incomplete line. */
  #carried = 0;
  #text = "";
  #at = 0;
  #returned = 0;
  readonly #grows: boolean;
  /** How many bytes may still be read. */
  #left: number;

  /** A file that `grows` stays open at its end: `next` returns undefined until there is another complete line. */
  constructor(path: string, grows = false, mostBytes = Infinity) {
    this.#file = new TraceBytes(path);
    this.#grows = grows;
    this.#left = mostBytes;
  }

  get path(): string {
    return this.#file.path;
  }

  /** True if `next` has returned exactly one line. */
  get isAtFirstLine(): boolean {
    return this.#returned === 1;
  }

  /**
   * Returns the next complete line without its newline. At the end of the file, returns undefined, and closes the file
   * unless it grows.
   */
  next(): string | undefined {
    while (this.#at < this.#text.length || this.#fill()) {
      const end = this.#text.indexOf("\n", this.#at);
      const line = this.#text.slice(this.#at, end);
      this.#at = end + 1;
      this.number++;
      if (line.trim() !== "") {
        this.#returned++;
        return line;
      }
      this.change ??= "empty-line";
    }
    return undefined;
  }

  /**
   * Returns whether `line`, the last result of `next`, and all lines after it contain NUL bytes, which a power cut
   * leaves in place of data. They count as a line that was cut off then. Otherwise the file is damaged, and of no
   * further use.
   */
  endsInZeros(line: string): boolean {
    if (!line.includes("\0")) return false;
    const { number } = this;
    let bytes = 0;
    let rest: string | undefined = line;
    for (; rest?.includes("\0") === true; rest = this.next()) bytes += Buffer.byteLength(rest) + 1;
    this.number = rest === undefined ? number - 1 : number;
    if (rest === undefined) this.tornBytes += bytes;
    return rest === undefined;
  }

  close(): void {
    this.#file.close();
    this.#isOpen = false;
  }

  /** Reads until `#text` contains at least one complete line. Returns false at the end of the file. */
  #fill(): boolean {
    if (!this.#isOpen) return false;
    for (;;) {
      const read = this.#read();
      if (read === 0) return this.#takeRest();
      const filled = this.#carried + read;
      const last = lastLineEnd(this.#bytes.subarray(0, filled));
      if (last >= 0) {
        this.#setText(this.#bytes.toString("utf8", 0, last + 1));
        this.#bytes.copyWithin(0, last + 1, filled);
        this.#carried = filled - last - 1;
        return true;
      }
      this.#carried = filled;
      if (filled === this.#bytes.length) this.#grow();
    }
  }

  /** Returns true if the bytes after the last line end are a complete line, too. */
  #takeRest(): boolean {
    this.tornBytes = this.#carried;
    if (this.#grows) return false;
    this.close();
    const rest = this.#bytes.toString("utf8", 0, this.#carried);
    if (rest === "" || !isWhole(rest.trim())) return false;
    this.tornBytes = 0;
    this.#setText(`${rest}\n`);
    this.change ??= rest.trim() === "" ? "empty-line" : "no-last-newline";
    return true;
  }

  #setText(read: string): void {
    let text = read;
    if (this.number === 0 && text.startsWith("\ufeff")) {
      this.change ??= "byte-order-mark";
      text = text.slice(1);
    }
    if (text.includes("\r")) {
      this.change ??= text.includes("\r\n") ? "crlf" : "cr";
      text = text.replaceAll(/\r\n?/g, "\n");
    }
    this.#text = text;
    this.#at = 0;
  }

  #read(): number {
    const read = Math.min(this.#left, this.#readChunk());
    this.#left -= read;
    return read;
  }

  #readChunk(): number {
    if (this.beginning.length > 0)
      return this.#file.read(this.#bytes, this.#carried, this.#bytes.length - this.#carried);
    this.beginning = Buffer.from(this.#file.fill(this.#bytes.subarray(0, beginningBytes)));
    return this.beginning.length;
  }

  #grow(): void {
    if (this.#bytes.length >= maximumLineBytes) {
      this.close();
      throw new TraceFault(
        "TRACE_INVALID",
        this.path,
        this.number + 1,
        `the line is longer than ${maximumLineBytes} bytes`,
      );
    }
    const larger = Buffer.allocUnsafe(this.#bytes.length * 2);
    this.#bytes.copy(larger, 0, 0, this.#carried);
    this.#bytes = larger;
  }
}

/** A carriage return in the last byte ends no line yet, because a newline may follow. */
function lastLineEnd(bytes: Buffer): number {
  const last = bytes.lastIndexOf(newline);
  return last >= 0 ? last : bytes.subarray(0, -1).lastIndexOf(carriageReturn);
}

/** Returns true for an empty text and for a JSON object. No part of a line that was cut off is such an object. */
function isWhole(text: string): boolean {
  return text.startsWith("{") ? parseJson(text) !== undefined : text === "";
}

/** Yields the complete lines of a file. It closes the file also if the caller stops early. */
export function* fileLines(path: string): Generator<string, void, undefined> {
  const file = new LineFile(path);
  try {
    for (let text = file.next(); text !== undefined; text = file.next()) yield text;
  } finally {
    file.close();
  }
}
