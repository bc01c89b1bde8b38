/**
 * The trace of a node in memory, with the same fields as a trace on disk. A crash loses the lines that were not
 * flushed.
 */

import { createHash } from "node:crypto";
import { groupInEpoch } from "../../trace/writing/epoch-trace.ts";
import type { TraceEvent, TraceLine } from "../../trace/event.ts";
import type { TraceWriter } from "../../trace/writing/writer-contract.ts";

/** Fields for the header of each incarnation. */
export interface TraceOwner {
  readonly node: string;
  readonly name: string;
  readonly cluster: string;
}

/** Number of characters to hash at once, which costs little more than hashing one line. */
const hashedAtOnce = 16_384;

export class MemoryTrace {
  /** Lines that survive a crash, without those that `drain` has returned. */
  lines: TraceLine[] = [];
  /** The number of all lines, including drained ones. */
  written = 0;
  /** The epoch of the cluster, for the lines of the next incarnation. */
  epoch = 1;
  readonly #owner: TraceOwner;
  readonly #linesPerFile: number;
  readonly #hash = createHash("sha256");
  #unhashed = "";
  #last: TraceLine | undefined;

  /** After `linesPerFile` lines a node traces its whole state, as it does in each file on disk. */
  constructor(owner: TraceOwner, linesPerFile = 500) {
    this.#linesPerFile = linesPerFile;
    this.#owner = owner;
  }

  #keep(line: TraceLine): void {
    this.lines.push(line);
    this.written += 1;
    this.#last = line;
    this.#unhashed += `${JSON.stringify(line)}\n`;
    if (this.#unhashed.length > hashedAtOnce) this.#hashAll();
  }

  #hashAll(): void {
    this.#hash.update(this.#unhashed);
    this.#unhashed = "";
  }

  /** Returns the lines so far and removes them. */
  drain(): readonly TraceLine[] {
    const { lines } = this;
    this.lines = [];
    return lines;
  }

  /** The hash of all lines, including drained ones. */
  get hash(): string {
    this.#hashAll();
    return this.#hash.copy().digest("hex");
  }

  /** Begins a new incarnation. `seq` and `clock` continue from the last line. */
  open(incarnation: number, timeMs: number, changeEvent: (event: TraceEvent) => TraceEvent): TraceWriter {
    const { node, name, cluster } = this.#owner;
    const { epoch } = this;
    const linesPerFile = this.#linesPerFile;
    const last = this.#last;
    let clock = (last?.clock ?? 0) + 1;
    let seq = (last?.seq ?? 0) + 1;
    this.#keep({
      group: "node",
      node,
      incarnation,
      seq,
      clock,
      event: "Header",
      schema: 1,
      name,
      cluster,
      version: "simulated",
      timeMs,
    });
    let waiting: { group: string; clock: number; event: TraceEvent }[] = [];
    const keep = (line: TraceLine): void => this.#keep(line);
    return {
      get clock() {
        return clock;
      },
      get files() {
        return 1 + Math.floor(seq / linesPerFile);
      },
      observe(other) {
        if (other > clock) clock = other;
      },
      append(group, event) {
        clock += 1;
        waiting.push({ group: groupInEpoch(group, epoch), clock, event: changeEvent(event) });
      },
      flush() {
        for (const line of waiting) {
          seq += 1;
          keep({ group: line.group, node, incarnation, seq, clock: line.clock, ...line.event });
        }
        waiting = [];
      },
      close() {
        waiting = [];
      },
    };
  }
}

/** Merges the lines of all nodes by (clock, node). In this order, every message is sent before it is received. */
export function mergedLines(traces: readonly (readonly TraceLine[])[]): TraceLine[] {
  return traces
    .flat()
    .sort((a, b) => a.clock - b.clock || (a.node < b.node ? -1 : a.node > b.node ? 1 : a.seq - b.seq));
}

/** Returns a hash that is equal for equal traces of all nodes. */
export function traceHash(hashes: readonly string[]): string {
  return createHash("sha256").update(hashes.join("\n")).digest("hex").slice(0, 32);
}
