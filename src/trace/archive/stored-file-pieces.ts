/** Cuts a file that a member stores into compressed pieces, for a reader on another machine. Blocks the thread. */

import { basename, join } from "node:path";
import { compressedSuffix } from "../reading/trace-bytes.ts";
import { type Content, contentAfter, contentOf, storedContent, type TracePiece } from "../transfer/trace-pieces.ts";
import { checkCopies, parseArchivedTrace } from "./archive-paths.ts";
import { completeLines } from "./complete-lines.ts";

/** Returns the complete lines of the file after the first `offset` bytes. A checkpoint is one line. */
export function* storedPieces(dataDir: string, path: string, offset: number): Generator<TracePiece, void, undefined> {
  const file = parseArchivedTrace(basename(path))?.file ?? basename(path);
  for (const content of contentFrom(dataDir, path, offset)) yield { file, removedSeq: 0, ...content };
}

function contentFrom(dataDir: string, path: string, offset: number): Iterable<Content> {
  const location = join(dataDir, path);
  // The check appends to its copies, so they may end anywhere.
  if (path.startsWith(`${checkCopies}/`)) return contentAfter(completeLines(location), offset);
  if (!path.endsWith(compressedSuffix)) return contentOf(location, offset, true);
  return offset === 0 ? storedContent(location) : contentAfter(completeLines(location), offset);
}
