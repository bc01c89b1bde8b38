/**
 * The standard service for reflection, with which tools such as `grpcurl` learn the schema. Parsing the protos takes
 * longer than an election timeout, so a thread does it and answers the requests. It runs only while it is in use.
 */

import type { Worker } from "node:worker_threads";
import { UserError } from "../base/errors.ts";
import { startThreadBeside } from "../base/os/start-thread.ts";
import type { MessageStream, Refusal } from "./http2/message-stream.ts";
import type { Requirement } from "./access/permissions.ts";

/** Both versions have the same messages. */
export const reflectionMethods = ["v1", "v1alpha"].map((version) => ({
  path: `/grpc.reflection.${version}.ServerReflection/ServerReflectionInfo`,
  may: ["viewer"] satisfies Requirement[],
  project: "open" as const,
}));

/** The encoded response to a request; null if the request is malformed. */
export type Reflected = Uint8Array | null;

const idleMs = 60_000;

export interface ReflectionParts {
  /** Registers a function that ends the stream when the daemon stops; returns a function that removes it. */
  readonly register: (end: (error: unknown) => void) => () => void;
  readonly toRefusal: (error: unknown) => Refusal;
}

interface Waiter {
  readonly resolve: (response: Reflected) => void;
  readonly reject: (error: unknown) => void;
}

export class Reflection {
  /** The thread answers its waiters in their order. */
  #running: { readonly thread: Worker; readonly waiters: Waiter[]; readonly idle: NodeJS.Timeout } | undefined;

  /** Answers the requests of a stream one after the other. */
  serve(stream: MessageStream, { register, toRefusal }: ReflectionParts): void {
    const fail = (error: unknown): void => {
      forget();
      stream.abort(toRefusal(error));
    };
    const forget = register(fail);
    const respond = (response: Reflected): void => {
      if (response === null) fail(new UserError("INVALID_ARGUMENT", "the request for reflection is malformed"));
      else stream.write(Buffer.from(response), () => stream.resume());
    };
    let answered = Promise.resolve();
    stream.listen({
      message: (request) => {
        stream.pause();
        answered = this.#ask(request).then(respond, fail);
      },
      ended: () => void answered.then(() => stream.end()).then(forget),
      failed: forget,
    });
  }

  /** Ends the thread. The next request starts another one. */
  close(): void {
    this.#end(new UserError("UNREACHABLE", "the service for reflection has stopped", { next: "Try again." }));
  }

  #ask(request: Buffer): Promise<Reflected> {
    return new Promise((resolve, reject) => {
      const { thread, waiters, idle } = (this.#running ??= this.#start());
      idle.refresh();
      waiters.push({ resolve, reject });
      // Copy the bytes, because `postMessage` would clone the whole underlying buffer of a view.
      thread.postMessage(new Uint8Array(request), []);
    });
  }

  #start() {
    const waiters: Waiter[] = [];
    const thread = startThreadBeside(import.meta.url, "reflection-thread", {})
      .on("message", (response: Reflected) => waiters.shift()?.resolve(response))
      .on("error", (error) => this.#running?.thread === thread && this.#end(error));
    thread.unref();
    return { thread, waiters, idle: setTimeout(() => this.close(), idleMs).unref() };
  }

  #end(error: unknown): void {
    const running = this.#running;
    if (running === undefined) return;
    this.#running = undefined;
    clearTimeout(running.idle);
    void running.thread.terminate();
    for (const { reject } of running.waiters.splice(0)) reject(error);
  }
}
