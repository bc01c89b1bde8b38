/** Reads the trace of a node for other machines, in a thread. */

import { UserError } from "../../base/errors.ts";
import { startThreadBeside } from "../../base/os/start-thread.ts";
import { ThreadSteps } from "../thread-steps.ts";
import type { TracePiece, TracePosition } from "./trace-pieces.ts";

export class PieceReader {
  readonly #steps: ThreadSteps<TracePosition>;

  constructor(directory: string) {
    this.#steps = new ThreadSteps(
      () => startThreadBeside(import.meta.url, "piece-thread", { workerData: directory }),
      (reason) =>
        new UserError("DISK_FAILED", `the trace in ${directory} cannot be read: ${reason}`, {
          next: "Try again: the node may have compressed or removed the file meanwhile. Otherwise check its disk.",
        }),
    );
  }

  /** Returns the lines after `from` that were written before this call. */
  read(from: TracePosition): AsyncGenerator<TracePiece> {
    return this.#steps.run(from);
  }

  /** Ends the thread. Readers get an error. */
  close(): Promise<void> {
    return this.#steps.close();
  }
}
