/**
 * Reads the trace of a node for other machines, in a thread that exists only while somebody reads. A piece is read when
 * the former one was taken, so a slow reader does not fill the memory.
 */

import type { Worker } from "node:worker_threads";
import { UserError } from "../base/errors.ts";
import { startThreadBeside } from "../system/start-thread.ts";
import type { TracePiece, TracePlace } from "./trace-pieces.ts";

export type PieceRequest =
  | { readonly kind: "next"; readonly id: number; readonly from: TracePlace }
  | { readonly kind: "close"; readonly id: number };

/** `piece` is null after the last one. */
export type PieceAnswer =
  { readonly id: number; readonly piece: TracePiece | null } | { readonly id: number; readonly failure: string };

/** Time without readers after which the thread ends. */
const idleMs = 30_000;

export class PieceReader {
  readonly #directory: string;
  readonly #waiting = new Map<number, (answer: PieceAnswer) => void>();
  #thread: Worker | undefined;
  #idle: NodeJS.Timeout | undefined;
  #lastId = 0;
  #readers = 0;

  constructor(directory: string) {
    this.#directory = directory;
  }

  /** Returns the lines after `from` that were written before this call. */
  async *read(from: TracePlace): AsyncGenerator<TracePiece> {
    const id = ++this.#lastId;
    const thread = (this.#thread ??= this.#start());
    this.#readers++;
    clearTimeout(this.#idle);
    try {
      for (;;) {
        const answer = await this.#ask(thread, { kind: "next", id, from });
        if ("failure" in answer) throw this.#error(answer.failure);
        if (answer.piece === null) return;
        yield answer.piece;
      }
    } finally {
      post(thread, { kind: "close", id });
      if (--this.#readers === 0) this.#idle = setTimeout(() => void this.close(), idleMs).unref();
    }
  }

  /** Ends the thread. Readers get an error. */
  async close(): Promise<void> {
    clearTimeout(this.#idle);
    const thread = this.#thread;
    if (thread === undefined) return;
    this.#ended(thread, "the daemon stops");
    await thread.terminate();
  }

  #ask(thread: Worker, request: PieceRequest): Promise<PieceAnswer> {
    const { id } = request;
    if (thread !== this.#thread) return Promise.resolve({ id, failure: "the thread that reads it has ended" });
    post(thread, request);
    return new Promise((resolve) => this.#waiting.set(id, resolve));
  }

  #start(): Worker {
    const thread = startThreadBeside(import.meta.url, "piece-thread", { workerData: this.#directory });
    thread
      .on("message", (answer: PieceAnswer) => this.#receive(answer))
      .on("error", (error: Error) => this.#ended(thread, error.message));
    thread.unref();
    return thread;
  }

  #receive(answer: PieceAnswer): void {
    this.#waiting.get(answer.id)?.(answer);
    this.#waiting.delete(answer.id);
  }

  #ended(thread: Worker, failure: string): void {
    if (thread !== this.#thread) return;
    this.#thread = undefined;
    for (const id of this.#waiting.keys()) this.#receive({ id, failure });
  }

  #error(reason: string): UserError {
    return new UserError("DISK_FAILED", `the trace in ${this.#directory} cannot be read: ${reason}`, {
      next: "Try again: the node may have compressed or removed the file meanwhile. Otherwise check its disk.",
    });
  }
}

function post(thread: Worker, request: PieceRequest): void {
  // The rule is about windows. A message to a thread has no target origin.
  // oxlint-disable-next-line unicorn/require-post-message-target-origin
  thread.postMessage(request);
}
