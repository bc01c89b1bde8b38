/**
 * The protocol between a program and its threads. A thread gets one task at a time. It sends any number of notes, such
 * as its progress, and then a result or an error. A `UserError` loses its class between threads, so it travels as data.
 */

import { parentPort, type Worker } from "node:worker_threads";
import { present } from "../assert.ts";
import { type ErrorCode, type ErrorDetails, UserError } from "../errors.ts";

type ThreadMessage<Note, Result> =
  | { readonly kind: "note"; readonly note: Note }
  | { readonly kind: "result"; readonly result: Result }
  | { readonly kind: "user-error"; readonly code: ErrorCode; readonly message: string; readonly place: ErrorDetails }
  | { readonly kind: "error"; readonly error: Error };

/** Does the work of this thread for each task that arrives. */
export function serveTasks<Task, Note, Result>(work: (task: Task, notify: (note: Note) => void) => Promise<Result>) {
  const port = present(parentPort, "runs as a thread");
  // The rule is about windows. A message to a thread has no target origin.
  // oxlint-disable-next-line unicorn/require-post-message-target-origin
  const send = (message: ThreadMessage<Note, Result>): void => port.postMessage(message);
  port.on("message", async (task: Task) => {
    try {
      send({ kind: "result", result: await work(task, (note) => send({ kind: "note", note })) });
    } catch (error) {
      if (!(error instanceof UserError)) return send({ kind: "error", error: error as Error });
      send({ kind: "user-error", code: error.code, message: error.message, place: error.place });
    }
  });
}

/**
 * Gives a thread a task. Rejects with the reason of `signal`, or with an error of `onNote`; the thread then still
 * works, and the caller must end it.
 */
export async function runTask<Note, Result>(
  thread: Worker,
  task: unknown,
  onNote: (note: Note) => void,
  signal?: AbortSignal,
): Promise<Result> {
  signal?.throwIfAborted();
  const { promise, resolve, reject } = Promise.withResolvers<Result>();
  const abort = (): void => reject(signal?.reason);
  const end = (code: number): void => reject(new Error(`a thread ended with ${code}`));
  const receive = (message: ThreadMessage<Note, Result>): void => {
    if (message.kind === "result") return resolve(message.result);
    if (message.kind === "error") return reject(message.error);
    if (message.kind === "user-error") return reject(new UserError(message.code, message.message, message.place));
    try {
      onNote(message.note);
    } catch (error) {
      reject(error);
    }
  };
  signal?.addEventListener("abort", abort);
  thread.on("message", receive).on("error", reject).on("exit", end);
  try {
    // oxlint-disable-next-line unicorn/require-post-message-target-origin
    thread.postMessage(task);
    const result = await promise;
    // After a failure this listener stays, so that a late error of the thread does not end the process.
    thread.off("error", reject);
    return result;
  } finally {
    signal?.removeEventListener("abort", abort);
    thread.off("message", receive).off("exit", end);
  }
}
