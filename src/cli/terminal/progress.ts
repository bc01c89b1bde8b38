/**
 * Shows the progress of long work on stderr: at a terminal in one line that is overwritten, otherwise in a new line
 * at growing intervals.
 */

import { printable, shortened } from "../../client/values/printable.ts";
import { formatBytes } from "../../client/values/size.ts";

interface ErrorStream {
  readonly isTTY?: boolean;
  readonly columns?: number;
  write(text: string): unknown;
}

const terminalPauseMs = 100;
const firstFilePauseMs = 2_000;
const longestFilePauseMs = 30_000;

export class Progress {
  readonly #stream: ErrorStream;
  readonly #now: () => number;
  #printedAtMs = 0;
  #filePauseMs = firstFilePauseMs;
  #step = "";
  #open = false;

  constructor(stream: ErrorStream = process.stderr, now: () => number = () => performance.now()) {
    this.#stream = stream;
    this.#now = now;
  }

  /** Shows the progress of a step. Short steps appear only at a terminal. */
  show(step: string, state: string): void {
    const terminal = this.#stream.isTTY === true;
    const isNew = step !== this.#step;
    if (isNew) this.#begin(step);
    const pauseMs = terminal ? terminalPauseMs : this.#filePauseMs;
    if (!(isNew && terminal) && this.#now() - this.#printedAtMs < pauseMs) return;
    this.#filePauseMs = Math.min(longestFilePauseMs, 2 * this.#filePauseMs);
    this.#print(step, state, terminal);
  }

  /** Shows the end of a step, also of a short one. */
  done(step: string, state: string): void {
    if (step !== this.#step) this.#begin(step);
    this.#print(step, state, this.#stream.isTTY === true);
    this.end();
  }

  #begin(step: string): void {
    this.end();
    this.#step = step;
    this.#filePauseMs = firstFilePauseMs;
    this.#printedAtMs = this.#now();
  }

  #print(step: string, state: string, terminal: boolean): void {
    this.#printedAtMs = this.#now();
    const line = terminal ? fitted(step, state, this.#stream.columns || Infinity) : printable(`${step}: ${state}`);
    // Carriage return, and erase to the end of the line (ECMA-48: EL).
    this.#stream.write(terminal ? `\r${line}\u001b[K` : `${line}\n`);
    this.#open = terminal;
  }

  /** Ends the line, so that further output begins a new one. */
  end(): void {
    if (this.#open) this.#stream.write("\n");
    this.#open = false;
    this.#step = "";
  }
}

const leastStepWidth = 24;

/** A line that wraps cannot be overwritten. The state is what changes, so the step is shortened first. */
function fitted(step: string, state: string, columns: number): string {
  const room = Math.max(leastStepWidth, columns - 1 - `: ${state}`.length);
  return shortened(`${shortened(step, room)}: ${state}`, columns - 1);
}

const barWidth = 20;

/** `[########------------] 40 % of 12.3 MiB`. */
export function progressBar(bytes: number, total: number): string {
  const filled = Math.min(barWidth, Math.floor((bytes / Math.max(1, total)) * barWidth));
  return `[${"#".repeat(filled).padEnd(barWidth, "-")}] ${shareDone(bytes, total)}`;
}

/** `40 % of 12.3 MiB`. */
export function shareDone(bytes: number, total: number): string {
  return `${Math.floor((bytes / Math.max(1, total)) * 100)} % of ${formatBytes(total)}`;
}
