/** Reads a copy of a trace file that may end inside a line, or inside a compressed piece. Blocks the thread. */

import { TraceFault } from "../fault.ts";
import { missingEnd } from "../reading/gunzip.ts";
import { TraceBytes } from "../reading/trace-bytes.ts";

const pieceBytes = 256 * 1024;
const newline = 0x0a;

/**
 * Returns the content in pieces that end with a line, and at last whether this was all of the file. Throws `TraceFault`
 * for any damage other than a missing end.
 */
export function* completeLines(path: string): Generator<Buffer, boolean, undefined> {
  const file = new TraceBytes(path);
  let rest: Buffer = Buffer.alloc(0);
  try {
    for (;;) {
      const { bytes, isCutOff } = nextBytes(file);
      const all = Buffer.concat([rest, bytes]);
      const end = all.lastIndexOf(newline) + 1;
      rest = all.subarray(end);
      if (end > 0) yield all.subarray(0, end);
      if (isCutOff || bytes.length === 0) return !isCutOff && rest.length === 0;
    }
  } finally {
    file.close();
  }
}

function nextBytes(file: TraceBytes): { readonly bytes: Buffer; readonly isCutOff: boolean } {
  const buffer = Buffer.allocUnsafe(pieceBytes);
  let filled = 0;
  try {
    for (let read = -1; read !== 0 && filled < pieceBytes; filled += read)
      read = file.read(buffer, filled, pieceBytes - filled);
    return { bytes: buffer.subarray(0, filled), isCutOff: false };
  } catch (error) {
    if (!(error instanceof TraceFault) || !error.what.endsWith(missingEnd)) throw error;
    return { bytes: buffer.subarray(0, filled), isCutOff: true };
  }
}
