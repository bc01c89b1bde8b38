import type { TraceLine } from "../event.ts";
import { TraceFault } from "../fault.ts";

/**
 * Checks the order of a node's lines. Each file must begin with a header and contain lines of this node and of one
 * incarnation, which never decreases. `seq` must count from 1 without gaps, also across files. `clock` must increase.
 * No line follows `CloseTrace`.
 */
export class NodeOrder {
  readonly #node: string;
  #incarnation = 0;
  #seq: number;
  #clock = 0;
  /** The name in the last header. */
  #name = "";
  #isClosed = false;

  /** `seq` is the number of the line before the first one. */
  constructor(node: string, seq = 0) {
    this.#node = node;
    this.#seq = seq;
  }

  /**
   * Checks the next line, which has the given `number` in `file`. Throws `TraceFault` if it cannot follow the previous
   * one. `begins` is true if a header must be here.
   */
  check(line: TraceLine, file: string, number: number, begins = number === 1): void {
    const refuse = (what: string): never => {
      throw new TraceFault("TRACE_INVALID", file, number, what);
    };
    const header = line.event === "Header";
    if (line.node !== this.#node) refuse(`the line is of node ${line.node}, the file is of node ${this.#node}`);
    if (header !== begins)
      refuse(header ? "a Header may only be the first line" : `the first line must be a Header, this is ${line.event}`);
    if (header !== (line.group === "node")) refuse(`a ${line.event} line cannot be of group ${line.group}`);
    if (header && line.incarnation >= this.#incarnation) this.#incarnation = line.incarnation;
    if (line.incarnation !== this.#incarnation)
      refuse(`the line is of incarnation ${line.incarnation}, after lines of incarnation ${this.#incarnation}`);
    if (this.#isClosed)
      refuse(`this ${line.event} follows the closing line, after which a removed node must do nothing`);
    if (header) this.#name = line.name;
    if (line.seq !== this.#seq + 1) throw this.#gap(line.seq, file, number);
    if (line.clock <= this.#clock) refuse(`the clock must grow, but ${line.clock} follows ${this.#clock}`);
    this.#seq = line.seq;
    this.#clock = line.clock;
    this.#isClosed = line.event === "CloseTrace";
  }

  /**
   * Accepts a header after lost lines, as after a power cut, and returns the number of the first lost line. Such a
   * header begins the next incarnation after a torn file, or reuses the number of a line that survived in a copy.
   */
  passLoss({ incarnation, seq }: TraceLine, isTorn: boolean): number | undefined {
    if (this.#incarnation === 0 || incarnation <= this.#incarnation) return undefined;
    const isNext = seq === this.#seq + 1 || incarnation === this.#incarnation + 1;
    if (seq > this.#seq && !(isTorn && isNext)) return undefined;
    const lostFromSeq = Math.min(seq, this.#seq + 1);
    this.#seq = seq - 1;
    this.#clock = 0;
    return lostFromSeq;
  }

  /** Lets the next line follow line `toSeq`, if all lines before `fromSeq` were there. */
  skip(fromSeq: number, toSeq: number): void {
    if (fromSeq <= this.#seq + 1 && this.#seq < toSeq) this.#seq = toSeq;
  }

  #gap(found: number, file: string, number: number): TraceFault {
    const expected = this.#seq + 1;
    const what =
      found > expected
        ? `${found - expected} of the node's lines are missing: expected seq ${expected}, found ${found}`
        : `lines are repeated or out of order: expected seq ${expected}, found ${found}`;
    return new TraceFault(
      "TRACE_GAP",
      file,
      number,
      `${what} in the trace of ${this.#name || this.#node}`,
      "Check that every file of the node is there, and each only once.",
    );
  }
}
