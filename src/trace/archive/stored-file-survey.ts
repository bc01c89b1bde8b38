/** Lists and reads the trace files and checkpoints that members store. Both daemons and commands use this module. */

import { setMaxListeners } from "node:events";
import { inParallel } from "../../base/serial-queue.ts";
import { firstCopy } from "../../base/os/first-copy.ts";
import { withSilenceLimit } from "../../base/os/silence-limit.ts";
import type { TracePiece } from "../transfer/trace-pieces.ts";
import {
  type StoredCheckpoint,
  type StoredFiles,
  type StoredTrace,
  isWellFormed,
  type Offer,
  type Offers,
} from "./stored-file.ts";

/** The calls `Cluster.ListHeldFiles` and `Cluster.ReadHeldFile`. */
export interface StoredFileCalls {
  list(request: { holder: string; closedOnly: string[] }, signal: AbortSignal): AsyncIterable<StoredFiles>;
  read(request: { holder: string; path: string; offset: number }, signal: AbortSignal): AsyncIterable<TracePiece>;
}

export interface Survey extends Offers {
  /** By id: why a member has not answered. */
  readonly silent: ReadonlyMap<string, string>;
}

const requestsAtOnce = 16;

export class StoredFileSurvey {
  readonly #calls: StoredFileCalls;
  readonly #silenceMs: number;
  readonly #signal: AbortSignal;

  /** A member that sends nothing for `silenceMs` counts as silent. `signal` ends all calls, which throw its reason. */
  constructor(calls: StoredFileCalls, silenceMs: number, signal: AbortSignal) {
    this.#calls = calls;
    this.#silenceMs = silenceMs;
    this.#signal = signal;
    // Each call in progress adds a listener to `signal`.
    setMaxListeners(0, signal);
  }

  /** The last file of the nodes in `closedOnly` is left out, unless it is in an archive. */
  async list(holders: readonly string[], closedOnly: readonly string[]): Promise<Survey> {
    const traces: Offer<StoredTrace>[] = [];
    const checkpoints: Offer<StoredCheckpoint>[] = [];
    const silent = new Map<string, string>();
    const ask = async (holder: string): Promise<void> => {
      const request = { holder, closedOnly: [...closedOnly] };
      for await (const part of this.#watched((signal) => this.#calls.list(request, signal))) {
        for (const file of part.traces) if (isWellFormed(file)) traces.push({ ...file, holder });
        for (const file of part.checkpoints) if (isWellFormed(file)) checkpoints.push({ ...file, holder });
      }
    };
    await inParallel(holders, requestsAtOnce, (holder) =>
      ask(holder).catch((error: unknown) => void silent.set(holder, this.reasonOf(error))),
    );
    return { traces, checkpoints, silent };
  }

  /** Returns the compressed pieces of a file after its first `offset` bytes. */
  read({ holder, path }: Offer<{ readonly path: string }>, offset = 0): AsyncIterable<TracePiece> {
    return this.#watched((signal) => this.#calls.read({ holder, path, offset }, signal));
  }

  /** Like `firstCopy`. It skips the members that cannot be read, and throws all other errors. */
  fetch<Copy, Result>(
    copies: readonly Copy[],
    take: (copy: Copy) => Promise<Result | undefined>,
  ): Promise<Result | undefined> {
    return firstCopy(copies, take, (error) => this.reasonOf(error));
  }

  /** Returns the text of an error that says that a member cannot be read. Throws all others. */
  reasonOf(error: unknown): string {
    this.#signal.throwIfAborted();
    // Compare by name: the session of a command comes from a bundle, which has its own copy of `UserError`.
    if (error instanceof Error && error.name === "UserError") return error.message;
    throw error;
  }

  #watched<T>(open: (signal: AbortSignal) => AsyncIterable<T>): AsyncIterable<T> {
    return withSilenceLimit(open, this.#silenceMs, this.#signal);
  }
}
