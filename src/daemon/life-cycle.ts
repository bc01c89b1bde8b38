/**
 * The life cycle that all parts of the daemon share.
 *
 *     start, first to last → maintain, repeatedly → halt, all at once → close, last to first
 */

import type { Retirement } from "../log-store/storage.ts";

export type Ending =
  /** The daemon hands over its work and completes what it has begun. */
  | { readonly kind: "orderly" }
  /** The daemon must write and send nothing more. Its process ends. */
  | { readonly kind: "failure" }
  /** Like a failure, but the process goes on, so all work of this daemon must end. */
  | { readonly kind: "retirement"; readonly retired: Retirement };

export interface Part {
  /** Completes the sentence "closing … took too long". */
  readonly name: string;
  start?(): void;
  /** Runs many times a second, so it must return at once if nothing is due. */
  maintain?(): void;
  /** Begins no further work. All parts halt before the first one closes. */
  halt?(ending: Ending): void;
  /** Parts close in reverse order, and each waits until the previous `close` has settled. */
  close?(ending: Ending): Promise<unknown> | void;
}

export class LifeCycle {
  readonly #parts: readonly Part[];
  /** The name of the part for which the end is waiting. */
  closing = "";

  constructor(parts: readonly Part[]) {
    this.#parts = parts;
  }

  start(): void {
    for (const part of this.#parts) part.start?.();
  }

  maintain(): void {
    for (const part of this.#parts) part.maintain?.();
  }

  /** If a part cannot close, `onError` gets its error. The other parts close, unless `onError` throws. */
  async end(ending: Ending, onError: (error: unknown) => void): Promise<void> {
    const parts = this.#parts.toReversed();
    for (const part of parts) part.halt?.(ending);
    for (const part of parts) {
      this.closing = part.name;
      try {
        await part.close?.(ending);
      } catch (error) {
        onError(error);
      }
    }
  }
}
