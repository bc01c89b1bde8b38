/** The timeout for streams from other nodes: of disks, images, traces and the event log. */

import { UserError } from "../errors.ts";
import { ignore } from "./expected-errors.ts";

const steps = 10;

/**
 * Measures for how long another process sends nothing. While this process is blocked or gets no processor time, it
 * cannot receive anything, and a plain timer would fire before the waiting data is read. So the time is counted in
 * steps, between which the event loop reads, and a delay of any length counts as one step.
 */
export class SilenceTimer {
  readonly #timer: NodeJS.Timeout;
  #stepsLeft = steps;

  /** Calls `onSilence` once, when `silenceMs` have passed since the start or the last `restart`. */
  constructor(silenceMs: number, onSilence: () => void) {
    this.#timer = setInterval(() => {
      this.#stepsLeft -= 1;
      if (this.#stepsLeft > 0) return;
      this.stop();
      onSilence();
    }, silenceMs / steps);
  }

  /** Call this when something has arrived. It has no effect on a timer that has stopped. */
  restart(): void {
    this.#stepsLeft = steps;
    this.#timer.refresh();
  }

  stop(): void {
    clearInterval(this.#timer);
  }
}

/**
 * Passes on all messages of a stream. Throws `TIMEOUT` if none arrives for `silenceMs`, not counting the time that the
 * reader takes. Throws the reason of any of `ends` that aborts. In both cases the signal of `open` aborts, and this
 * does not rely on the stream to react: it may hang, or end like a complete one.
 */
export async function* withSilenceLimit<T>(
  open: (signal: AbortSignal) => AsyncIterable<T>,
  silenceMs: number,
  ...ends: readonly AbortSignal[]
): AsyncGenerator<T> {
  for (const end of ends) end.throwIfAborted();
  const cancel = new AbortController();
  const source = open(cancel.signal)[Symbol.asyncIterator]();
  let endWait: ((reason: unknown) => void) | undefined;
  const abort = (reason: unknown): void => {
    endWait?.(reason);
    cancel.abort(reason);
  };
  const onSilence = (): void => abort(new UserError("TIMEOUT", `it has sent nothing for ${silenceMs / 1000} s`));
  const onEnd = ({ target }: Event): void => abort((target as AbortSignal).reason);
  for (const end of ends) end.addEventListener("abort", onEnd);
  try {
    for (;;) {
      const timer = new SilenceTimer(silenceMs, onSilence);
      const next = await new Promise<IteratorResult<T>>((resolve, reject) => {
        cancel.signal.throwIfAborted();
        endWait = reject;
        source.next().then(resolve, reject);
      }).finally(() => timer.stop());
      cancel.signal.throwIfAborted();
      if (next.done === true) return;
      yield next.value;
    }
  } finally {
    for (const end of ends) end.removeEventListener("abort", onEnd);
    source.return?.().catch(ignore("UserError", "AbortError"));
  }
}
