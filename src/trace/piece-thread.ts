/** Thread that reads pieces of the trace of a node; see `piece-reader.ts`. */

import { constants, setPriority } from "node:os";
import { parentPort, workerData } from "node:worker_threads";
import type { PieceAnswer, PieceRequest } from "./piece-reader.ts";
import { type TracePiece, tracePieces } from "./trace-pieces.ts";

// On Linux the priority applies to the calling thread. On other systems it would apply to the whole daemon.
try {
  if (process.platform === "linux") setPriority(constants.priority.PRIORITY_BELOW_NORMAL);
} catch {
  // The daemon has a lower priority already.
}

const directory = workerData as string;
const readings = new Map<number, Generator<TracePiece, void, undefined>>();

parentPort?.on("message", (request: PieceRequest) => {
  const { id } = request;
  if (request.kind === "close") {
    readings.get(id)?.return();
    readings.delete(id);
    return;
  }
  if (!readings.has(id)) readings.set(id, tracePieces(directory, request.from));
  // The rule is about windows. A message to a thread has no target origin.
  // oxlint-disable-next-line unicorn/require-post-message-target-origin
  parentPort?.postMessage(nextOf(id));
});

function nextOf(id: number): PieceAnswer {
  try {
    return { id, piece: readings.get(id)?.next().value ?? null };
  } catch (error) {
    return { id, failure: (error as Error).message };
  }
}
