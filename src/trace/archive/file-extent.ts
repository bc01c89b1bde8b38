/** Finds out which lines a copy of a trace file really has, by reading all of it. Blocks the thread. */

import type { TraceLine } from "../event.ts";
import { TraceFault } from "../fault.ts";
import { parseLine } from "../reading/parse-line.ts";
import { completeLines } from "./complete-lines.ts";

const newline = 0x0a;

export interface FileExtent {
  readonly node: string;
  readonly name: string;
  readonly firstSeq: number;
  readonly firstClock: number;
  /** The number and the clock of the last complete line. */
  readonly lastSeq: number;
  readonly lastClock: number;
  /** False if the file ends inside a line, or inside a compressed piece. */
  readonly isWhole: boolean;
  /** True if the last line is the closing line of the node. */
  readonly isClosed: boolean;
}

/** Passes the lines to `see`, many at a time. Throws `TraceFault` if the file is damaged, or is no trace. */
export function extentOf(path: string, see: (lines: Buffer) => void = () => {}): FileExtent {
  const pieces = completeLines(path);
  let header: TraceLine | undefined;
  let last: Buffer = Buffer.alloc(0);
  try {
    for (let next = pieces.next(); ; next = pieces.next()) {
      if (next.done === true) {
        if (header?.event !== "Header") throw new TraceFault("TRACE_INVALID", path, 1, "the file has no header");
        const text = last.toString("utf8", last.subarray(0, -1).lastIndexOf(newline) + 1);
        const { seq: lastSeq, clock: lastClock, event } = parseLine(text, path, 0, false);
        const { node, name, seq: firstSeq, clock: firstClock } = header;
        return {
          node,
          name,
          firstSeq,
          firstClock,
          lastSeq,
          lastClock,
          isWhole: next.value,
          isClosed: event === "CloseTrace",
        };
      }
      last = next.value;
      header ??= parseLine(last.toString("utf8", 0, last.indexOf(newline)), path, 1, false);
      see(last);
    }
  } finally {
    pieces.return(false);
  }
}
