/**
 * Runs blocking generators in a thread, which starts on demand and ends when it is idle. Each item is produced only on
 * request, so a slow reader does not fill the memory.
 */

import { constants, setPriority } from "node:os";
import { parentPort, type Worker } from "node:worker_threads";
import { ignore, tryOr } from "../base/os/expected-errors.ts";

type StepRequest<Task> =
  | { readonly kind: "next"; readonly id: number; readonly task: Task }
  | { readonly kind: "close"; readonly id: number };

/** `item` is null after the last one. */
type StepAnswer = { readonly id: number; readonly item: unknown } | { readonly id: number; readonly failure: string };

/** Time without readers after which the thread ends. */
const idleMs = 30_000;

export class ThreadSteps<Task> {
  readonly #startThread: () => Worker;
  readonly #errorOf: (reason: string) => Error;
  readonly #waiting = new Map<number, (answer: StepAnswer) => void>();
  #thread: Worker | undefined;
  #idle: NodeJS.Timeout | undefined;
  #lastId = 0;
  #readers = 0;

  /** The thread that `startThread` starts must call `serveSteps`. */
  constructor(startThread: () => Worker, errorOf: (reason: string) => Error) {
    this.#startThread = startThread;
    this.#errorOf = errorOf;
  }

  async *run<Item>(task: Task): AsyncGenerator<Item> {
    const id = ++this.#lastId;
    const thread = (this.#thread ??= this.#start());
    this.#readers++;
    clearTimeout(this.#idle);
    try {
      for (;;) {
        const answer = await this.#ask(thread, { kind: "next", id, task });
        if ("failure" in answer) throw this.#errorOf(answer.failure);
        if (answer.item === null) return;
        yield answer.item as Item;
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

  #ask(thread: Worker, request: StepRequest<Task>): Promise<StepAnswer> {
    const { id } = request;
    if (thread !== this.#thread) return Promise.resolve({ id, failure: "the thread that reads it has ended" });
    post(thread, request);
    return new Promise((resolve) => this.#waiting.set(id, resolve));
  }

  #start(): Worker {
    const thread = this.#startThread();
    thread
      .on("message", (answer: StepAnswer) => this.#receive(answer))
      .on("error", (error: Error) => this.#ended(thread, error.message));
    thread.unref();
    return thread;
  }

  #receive(answer: StepAnswer): void {
    this.#waiting.get(answer.id)?.(answer);
    this.#waiting.delete(answer.id);
  }

  #ended(thread: Worker, failure: string): void {
    if (thread !== this.#thread) return;
    this.#thread = undefined;
    for (const id of this.#waiting.keys()) this.#receive({ id, failure });
  }
}

/** Answers a `ThreadSteps` from inside its thread, with a lower priority than the daemon. */
export function serveSteps<Task>(itemsOf: (task: Task) => Generator<unknown, void, undefined>): void {
  // On Linux the priority applies to the calling thread. On other systems it would apply to the whole daemon.
  // If this fails, the daemon has a lower priority already.
  if (process.platform === "linux")
    tryOr(() => setPriority(constants.priority.PRIORITY_BELOW_NORMAL), ignore("ERR_SYSTEM_ERROR"));
  const running = new Map<number, Generator<unknown, void, undefined>>();
  const nextOf = (id: number): StepAnswer => {
    try {
      return { id, item: running.get(id)?.next().value ?? null };
    } catch (error) {
      return { id, failure: (error as Error).message };
    }
  };
  parentPort?.on("message", (request: StepRequest<Task>) => {
    const { id } = request;
    if (request.kind === "close") {
      running.get(id)?.return();
      running.delete(id);
      return;
    }
    if (!running.has(id)) running.set(id, itemsOf(request.task));
    post(parentPort, nextOf(id));
  });
}

function post<Task>(to: Pick<Worker, "postMessage"> | null, message: StepRequest<Task> | StepAnswer): void {
  // The rule is about windows. A message to a thread has no target origin.
  // oxlint-disable-next-line unicorn/require-post-message-target-origin
  to?.postMessage(message);
}
