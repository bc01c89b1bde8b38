/** How long work reports its progress. Each front end decides where that appears. */

import { nextBackoffMs } from "../../base/backoff.ts";
import { formatBytes } from "../values/size.ts";

export interface ProgressReport {
  /** Reports the state of a step. It may be called very often. */
  show(step: string, state: string): void;
  /** Reports the end of a step, also of a short one. */
  done(step: string, state: string): void;
  /** No further report of this step follows. */
  end(): void;
}

export const noProgress: ProgressReport = { show() {}, done() {}, end() {} };

const reportPause = { firstMs: 2_000, lastMs: 30_000 };

/** For logs: lines at growing intervals, and none for a short step. */
export class ProgressLines implements ProgressReport {
  readonly #notify: (line: string) => void;
  readonly #now: () => number;
  #shownAtMs = 0;
  #pauseMs = reportPause.firstMs;
  #step = "";

  constructor(notify: (line: string) => void, now: () => number = () => performance.now()) {
    this.#notify = notify;
    this.#now = now;
  }

  show(step: string, state: string): void {
    if (step !== this.#step) {
      this.#step = step;
      this.#pauseMs = reportPause.firstMs;
      this.#shownAtMs = this.#now();
    }
    if (this.#now() - this.#shownAtMs < this.#pauseMs) return;
    this.#pauseMs = nextBackoffMs(reportPause, this.#pauseMs);
    this.#shownAtMs = this.#now();
    this.#notify(`${step}: ${state}`);
  }

  done(step: string, state: string): void {
    this.#notify(`${step}: ${state}`);
    this.end();
  }

  end(): void {
    this.#step = "";
  }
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
