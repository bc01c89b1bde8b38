/** Chained hashes of the lines of a node, which identify the lines that were checked before a checkpoint. */

import { createHash } from "node:crypto";
import { TraceFault } from "../../../trace/fault.ts";
import type { PlacedLine } from "../../../trace/reading/reader.ts";

/** A position in the trace of a node. */
export interface TracePosition {
  /** Number of the last line before this position. */
  readonly seq: number;
  readonly clock: number;
  /** Older checkpoints lack it. */
  readonly incarnation?: number;
  /** SHA-256 of the previous hash and this line; for the first line the previous hash is empty. */
  readonly hash: string;
  /** The file that contains the line: the number of its first line, and the hash before it. */
  readonly file: { readonly seq: number; readonly hash: string };
}

const beginning: TracePosition = { seq: 0, clock: 0, hash: "", file: { seq: 1, hash: "" } };

export class LineChain {
  /** Where the check continues. */
  readonly #start: TracePosition;
  #seq = 0;
  #clock = 0;
  #incarnation = 0;
  #hash = "";
  #file = beginning.file;

  constructor(start: TracePosition = beginning) {
    this.#start = start;
  }

  get position(): TracePosition {
    if (this.#seq < this.#start.seq) return this.#start;
    return { seq: this.#seq, clock: this.#clock, incarnation: this.#incarnation, hash: this.#hash, file: this.#file };
  }

  /** Adds the next line. Returns true if it was checked before. Throws `TraceFault` if checked lines have changed. */
  add({ line, text = JSON.stringify(line), file, number }: PlacedLine): boolean {
    const { seq, hash } = this.#start;
    if (line.event === "Header") this.#begin(line.seq);
    this.#hash = createHash("sha256").update(this.#hash).update(text).digest("hex");
    this.#seq = line.seq;
    this.#clock = line.clock;
    this.#incarnation = line.incarnation;
    if (line.seq === seq && this.#hash !== hash) {
      const what = "the file does not contain the lines that were checked before the checkpoint";
      throw new TraceFault(
        "TRACE_INVALID",
        file,
        number,
        what,
        "Look for a file that was changed, or use --from-start.",
      );
    }
    return line.seq <= seq;
  }

  /** Continues with the file whose first line has the number `seq`. */
  #begin(seq: number): void {
    const start = this.#start;
    // Earlier files may be missing, so take the hash before this file from the checkpoint.
    if (this.#seq <= start.seq && seq === start.seq + 1) this.#hash = start.hash;
    else if (this.#seq === 0 ? seq > 1 : this.#seq < start.seq && seq === start.file.seq) this.#hash = start.file.hash;
    this.#file = { seq, hash: this.#hash };
  }
}
