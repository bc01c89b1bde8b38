/** Server side of a streaming response on grpc-js, with backpressure and a time limit for slow readers. */

import type { ServerWritableStream } from "@grpc/grpc-js";
import { UserError } from "../../base/errors.ts";
import type { Phrase } from "../../base/phrase.ts";

export interface StreamParts<Message> {
  readonly messages: AsyncIterable<Message>;
  /** Maximum time for which the reader may take nothing while the buffer of the stream is full. */
  readonly readerTimeoutMs: number;
  /** Advice for a reader that was disconnected after `readerTimeoutMs`. */
  readonly advice: string | Phrase;
  /** Registers a function that ends the stream when the daemon stops; returns a function that removes it. */
  readonly register: (end: (error: unknown) => void) => () => void;
  /** Ends the call with an error. */
  readonly fail: (error: unknown) => void;
}

/**
 * Sends all messages. The next message is produced only when gRPC has room for it in the buffer of the stream. A reader
 * that takes nothing for `readerTimeoutMs` is disconnected with SLOW_READER.
 */
export async function serveStream<Message>(
  call: ServerWritableStream<Buffer, Message>,
  parts: StreamParts<Message>,
): Promise<void> {
  let over = false;
  const fail = (error: unknown): void => {
    if (over || call.cancelled) return;
    over = true;
    parts.fail(error);
  };
  const forget = parts.register(fail);
  try {
    for await (const message of parts.messages) {
      if (over || call.cancelled) return;
      if (!call.write(message) && !(await hasSpace(call, parts.readerTimeoutMs))) throw tooSlow(parts);
    }
    if (!over) call.end();
  } catch (error) {
    fail(error);
  } finally {
    over = true;
    forget();
  }
}

/** Resolves to true when there is room in the buffer or the call has ended, and to false after a timeout. */
function hasSpace(call: ServerWritableStream<Buffer, unknown>, readerTimeoutMs: number): Promise<boolean> {
  return new Promise((resolve) => {
    const settle = (value: boolean) => (): void => {
      clearTimeout(timer);
      call.off("drain", yes).off("close", yes).off("cancelled", yes);
      resolve(value);
    };
    const yes = settle(true);
    const timer = Number.isFinite(readerTimeoutMs) ? setTimeout(settle(false), readerTimeoutMs) : undefined;
    call.on("drain", yes).on("close", yes).on("cancelled", yes);
  });
}

function tooSlow({ readerTimeoutMs, advice }: Pick<StreamParts<unknown>, "readerTimeoutMs" | "advice">): UserError {
  return new UserError("SLOW_READER", `the client read nothing for ${readerTimeoutMs / 1000} s and was disconnected`, {
    next: advice,
  });
}
