/** Timeout for streams that stop sending. */

import { UserError } from "../base/errors.ts";

/**
 * Passes on all messages of a stream. Throws `TIMEOUT` if no message arrives for `silenceMs`, and the reason of
 * `signal` if that is aborted.
 */
export async function* withSilenceLimit<T>(
  stream: AsyncIterable<T>,
  silenceMs: number,
  signal: AbortSignal,
): AsyncGenerator<T> {
  const source = stream[Symbol.asyncIterator]();
  try {
    for (;;) {
      signal.throwIfAborted();
      const next = await withinLimit(source.next(), silenceMs, signal);
      if (next.done === true) return;
      yield next.value;
    }
  } finally {
    // Do not wait for this: a source that sends nothing may not react to it either.
    void source.return?.()?.then(undefined, () => undefined);
  }
}

function withinLimit<T>(next: Promise<T>, silenceMs: number, signal: AbortSignal): Promise<T> {
  return new Promise((resolve, reject) => {
    const settle = (act: () => void) => (): void => {
      clearTimeout(timer);
      signal.removeEventListener("abort", aborted);
      act();
    };
    const timer = setTimeout(
      settle(() => reject(new UserError("TIMEOUT", `nothing came for ${silenceMs / 1000} s`))),
      silenceMs,
    );
    const aborted = settle(() => reject(signal.reason as Error));
    signal.addEventListener("abort", aborted);
    next.then(
      (value) => settle(() => resolve(value))(),
      (error: unknown) => settle(() => reject(error as Error))(),
    );
  });
}
