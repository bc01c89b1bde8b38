/** Reports the states of a long wait without filling the screen or a log. */

import type { Clock } from "./clock.ts";

/** A transient line replaces the previous one, and an empty one only erases it. */
export type Notify = (line: string, isTransient?: boolean) => void;

/** Numbers with their units: `12 s`, `1.5 GiB`. Digits in a name, as in `n2` or `web-2`, are none. */
const figures = /(?<![\w.-])\d+(?:\.\d+)?(?: (?:[KMGT]i)?B| m?s| min| h)?\b/g;
const repeatMs = 30_000;

/**
 * Shows the present state in one transient line. If the front end has no transient lines, each new state gets a line,
 * and lines that differ only in their numbers are throttled.
 */
export class WaitReport {
  readonly #notify: Notify;
  readonly #clock: Clock;
  readonly #hasTransientLines: boolean;
  /** The last line for each state without its figures. */
  readonly #printed = new Map<string, { readonly line: string; readonly atMs: number }>();
  #isOpen = false;

  constructor(notify: Notify, clock: Clock, hasTransientLines: boolean) {
    this.#notify = notify;
    this.#clock = clock;
    this.#hasTransientLines = hasTransientLines;
  }

  show(line: string): void {
    if (this.#hasTransientLines) {
      this.#isOpen = true;
      return this.#notify(line, true);
    }
    const state = line.replaceAll(figures, "#");
    const atMs = this.#clock.now();
    const last = this.#printed.get(state);
    if (last !== undefined && (last.line === line || atMs - last.atMs < repeatMs)) return;
    this.#printed.set(state, { line, atMs });
    this.#notify(line);
  }

  end(): void {
    if (this.#isOpen) this.#notify("", true);
    this.#isOpen = false;
  }
}
