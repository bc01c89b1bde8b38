/**
 * Shows the progress of long work on stderr: at a terminal in one line that is overwritten, otherwise in a new line
 * at growing intervals.
 */

import { printable, shortened } from "../../client/values/printable.ts";
import { ProgressLines } from "../../client/session/progress.ts";

interface ErrorStream {
  readonly isTTY?: boolean;
  readonly columns?: number;
  write(text: string): unknown;
}

const pauseMs = 100;

export class Progress extends ProgressLines {
  readonly #terminal: ErrorStream | null;
  readonly #now: () => number;
  #printedAtMs = 0;
  /** The step in the line that is overwritten; null if no line is open. */
  #step: string | null = null;

  constructor(stream: ErrorStream = process.stderr, now: () => number = () => performance.now()) {
    super((line) => stream.write(`${printable(line)}\n`), now);
    this.#terminal = stream.isTTY === true ? stream : null;
    this.#now = now;
  }

  override show(step: string, state: string): void {
    if (this.#terminal === null) return super.show(step, state);
    if (step !== this.#step || this.#now() - this.#printedAtMs >= pauseMs) this.#overwrite(this.#terminal, step, state);
  }

  override done(step: string, state: string): void {
    if (this.#terminal === null) return super.done(step, state);
    this.#overwrite(this.#terminal, step, state);
    this.end();
  }

  /** Ends the line, so that further output begins a new one. */
  override end(): void {
    super.end();
    if (this.#step !== null) this.#terminal?.write("\n");
    this.#step = null;
  }

  #overwrite(terminal: ErrorStream, step: string, state: string): void {
    if (step !== this.#step) this.end();
    this.#step = step;
    this.#printedAtMs = this.#now();
    // Carriage return, and erase to the end of the line (ECMA-48: EL).
    terminal.write(`\r${fitted(step, state, terminal.columns || Infinity)}\u001b[K`);
  }
}

const leastStepWidth = 24;

/** A line that wraps cannot be overwritten. The state is what changes, so the step is shortened first. */
function fitted(step: string, state: string, columns: number): string {
  const space = Math.max(leastStepWidth, columns - 1 - `: ${state}`.length);
  return shortened(`${shortened(step, space)}: ${state}`, columns - 1);
}
