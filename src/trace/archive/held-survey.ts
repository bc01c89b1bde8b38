/** Asks members which trace files and checkpoints they hold, and reads these. Daemons and commands do it alike. */

import { UserError } from "../../base/errors.ts";
import { SilenceTimer } from "../../base/silence-timer.ts";
import type { TracePiece } from "../trace-pieces.ts";
import {
  type HeldCheckpoint,
  type HeldFiles,
  type HeldTrace,
  isWellFormed,
  type Offer,
  type Offers,
} from "./held-file.ts";

/** The calls `Cluster.ListHeldFiles` and `Cluster.ReadHeldFile`. */
export interface HeldCalls {
  list(request: { holder: string; closedOnly: string[] }, signal: AbortSignal): AsyncIterable<HeldFiles>;
  read(request: { holder: string; path: string; offset: number }, signal: AbortSignal): AsyncIterable<TracePiece>;
}

export interface Survey extends Offers {
  /** By id: why a member has not answered. */
  readonly silent: ReadonlyMap<string, string>;
}

const requestsAtOnce = 16;

export class HeldSurvey {
  readonly #calls: HeldCalls;
  readonly #silenceMs: number;
  readonly #signal: AbortSignal;

  /** A member that sends nothing for `silenceMs` counts as silent. `signal` ends all calls, which throw its reason. */
  constructor(calls: HeldCalls, silenceMs: number, signal: AbortSignal) {
    this.#calls = calls;
    this.#silenceMs = silenceMs;
    this.#signal = signal;
  }

  /** The last file of the nodes in `closedOnly` is left out, unless it is in an archive. */
  async list(holders: readonly string[], closedOnly: readonly string[]): Promise<Survey> {
    const traces: Offer<HeldTrace>[] = [];
    const checkpoints: Offer<HeldCheckpoint>[] = [];
    const silent = new Map<string, string>();
    const ask = async (holder: string): Promise<void> => {
      const request = { holder, closedOnly: [...closedOnly] };
      for await (const part of this.#watched((signal) => this.#calls.list(request, signal))) {
        for (const file of part.traces) if (isWellFormed(file)) traces.push({ ...file, holder });
        for (const file of part.checkpoints) if (isWellFormed(file)) checkpoints.push({ ...file, holder });
      }
    };
    const waiting = [...holders];
    const work = async (): Promise<void> => {
      for (let holder = waiting.shift(); holder !== undefined; holder = waiting.shift()) {
        try {
          await ask(holder);
        } catch (error) {
          silent.set(holder, this.reasonOf(error));
        }
      }
    };
    await Promise.all(Array.from({ length: requestsAtOnce }, work));
    return { traces, checkpoints, silent };
  }

  /** Returns the compressed pieces of a file after its first `offset` bytes. */
  read({ holder, path }: Offer<{ readonly path: string }>, offset = 0): AsyncIterable<TracePiece> {
    return this.#watched((signal) => this.#calls.read({ holder, path, offset }, signal));
  }

  /** Returns the text of an error that says that a member cannot be read. Throws all others. */
  reasonOf(error: unknown): string {
    this.#signal.throwIfAborted();
    // The session of a command comes from a bundle, which has its own copy of the class.
    if (error instanceof Error && error.name === "UserError") return error.message;
    throw error;
  }

  /** A stream that is cancelled may end like a complete one, so this throws in its place. */
  async *#watched<T>(open: (signal: AbortSignal) => AsyncIterable<T>): AsyncGenerator<T> {
    this.#signal.throwIfAborted();
    const silence = new AbortController();
    const signal = AbortSignal.any([this.#signal, silence.signal]);
    const end = (): void =>
      silence.abort(new UserError("TIMEOUT", `it has sent nothing for ${this.#silenceMs / 1000} s`));
    let timer = new SilenceTimer(this.#silenceMs, end);
    try {
      for await (const item of open(signal)) {
        timer.stop();
        signal.throwIfAborted();
        yield item;
        timer = new SilenceTimer(this.#silenceMs, end);
      }
    } catch (error) {
      if (!signal.aborted) throw error;
    } finally {
      timer.stop();
    }
    signal.throwIfAborted();
  }
}
