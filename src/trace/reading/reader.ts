import type { TraceLine } from "../event.ts";
import { TraceFault } from "../fault.ts";
import { LineFile } from "./line-file.ts";
import { NodeOrder } from "./node-order.ts";
import { parseLine } from "./parse-line.ts";
import { type NodeTrace, tornTail } from "./trace-files.ts";
import type { TraceGap } from "../transfer/trace-period.ts";

/** A line with its position. */
export interface PlacedLine {
  readonly line: TraceLine;
  readonly file: string;
  /** Number of the line in its file, from 1. */
  readonly number: number;
  /** The text of the line, if it was read from a file. */
  readonly text?: string;
  /** For a header before which the files show that its node has lost lines: the number of the first of them. */
  readonly lostFromSeq?: number;
}

export interface ReaderOptions {
  /** Whether to check each line against the schema. */
  readonly schema: boolean;
  /** Whether to ignore a last line that was cut off, with a warning. */
  readonly allowTorn: boolean;
  readonly warn: (text: string) => void;
  /** Whether a node may have removed its first lines. Default: no. */
  readonly allowRemoved?: boolean;
  /** Whether a node may have lost lines before a restart; see `NodeOrder.passLoss`. Default: no. */
  readonly allowLoss?: boolean;
  /** Clock after which lines are ignored. Default: none. */
  readonly lastClock?: number;
  /** By path: the size at which a file ends, although its node may append to it. */
  readonly ends?: ReadonlyMap<string, number>;
  /** Lines that are known to be missing between files. They need `allowRemoved`. Default: none. */
  readonly gaps?: readonly TraceGap[];
}

/** Returns the lines of one node in the order in which it wrote them. */
export interface LineSource {
  /** Returns the next line, or undefined at the end. */
  next(): PlacedLine | undefined;
  close(): void;
}

/** Reads the lines of one node from its files, and checks their order; see `NodeOrder`. */
export class NodeReader implements LineSource {
  readonly #trace: NodeTrace;
  readonly #options: ReaderOptions;
  #file: LineFile | undefined;
  readonly #order: NodeOrder;
  #nextFile = 0;
  #clock = 0;
  /** The error of the previous file, if its last line was cut off. The next header may explain it. */
  #torn: TraceFault | undefined;

  constructor(trace: NodeTrace, options: ReaderOptions) {
    this.#trace = trace;
    this.#options = options;
    this.#order = new NodeOrder(
      trace.node,
      options.allowRemoved === true ? Math.max(trace.removedLines, trace.startsAfter) : trace.startsAfter,
    );
  }

  next(): PlacedLine | undefined {
    const { schema, lastClock = Infinity } = this.#options;
    // The lines after this clock may still be being written.
    while (this.#clock < lastClock) {
      const file = this.#file;
      if (file === undefined) {
        if (this.#open()) continue;
        this.#reportTorn();
        return undefined;
      }
      const text = file.next();
      if (text === undefined || file.endsInZeros(text)) {
        this.#finish(file);
        continue;
      }
      const line = parseLine(text, file.path, file.number, schema);
      const lostFromSeq = file.isAtFirstLine ? this.#begin(line) : undefined;
      this.#order.check(line, file.path, file.number, file.isAtFirstLine);
      this.#clock = line.clock;
      const placed = { line, file: file.path, number: file.number, text };
      if (line.clock <= lastClock) return lostFromSeq === undefined ? placed : { ...placed, lostFromSeq };
    }
    return undefined;
  }

  close(): void {
    this.#file?.close();
    this.#file = undefined;
    this.#nextFile = this.#trace.files.length;
  }

  /** Takes the first line of a file. Returns its `lostFromSeq`. */
  #begin(header: TraceLine): number | undefined {
    const isTorn = this.#torn !== undefined || this.#trace.files[this.#nextFile - 1]?.followsTorn === true;
    const lostFromSeq = this.#options.allowLoss === true ? this.#order.passLoss(header, isTorn) : undefined;
    if (lostFromSeq !== undefined) this.#torn = undefined;
    this.#reportTorn();
    this.#passGap(header.seq);
    return lostFromSeq;
  }

  /** `seq` is the number of the first line of a file. */
  #passGap(seq: number): void {
    const { gaps = [], allowRemoved = false } = this.#options;
    const gap = gaps.find(({ node, toSeq }) => node === this.#trace.node && toSeq === seq - 1);
    if (gap !== undefined && allowRemoved) this.#order.skip(gap.fromSeq, seq - 1);
  }

  #open(): boolean {
    const next = this.#trace.files[this.#nextFile];
    if (next === undefined) return false;
    this.#nextFile++;
    this.#file = openFile(next.path, this.#options.ends?.get(next.path));
    return true;
  }

  #finish(file: LineFile): void {
    this.#file = undefined;
    if (file.tornBytes > 0) this.#torn = tornTail(file.path, file.number + 1, file.tornBytes);
  }

  #reportTorn(): void {
    const fault = this.#torn;
    this.#torn = undefined;
    if (fault === undefined) return;
    if (!this.#options.allowTorn) throw fault;
    this.#options.warn(fault.message);
  }
}

function openFile(path: string, mostBytes: number | undefined): LineFile {
  try {
    return new LineFile(path, false, mostBytes);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "ENOENT") throw error;
    const what = "the file was removed while the trace was being read";
    throw new TraceFault(
      "TRACE_GAP",
      path,
      0,
      what,
      "Run the command again: the node may have removed its oldest file.",
    );
  }
}
