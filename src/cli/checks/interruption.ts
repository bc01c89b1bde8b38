import { constants } from "node:os";
import { formatDuration } from "../../client/values/duration.ts";
import { UserError, exitStatus } from "../../base/errors.ts";

/** Stops long work at Ctrl-C, at SIGTERM, or when `--timeout` has passed. A second signal ends the program. */
export class Interruption {
  readonly #controller = new AbortController();
  readonly #timer: NodeJS.Timeout | undefined;
  readonly #timeoutMs: number | undefined;
  #by: "SIGINT" | "SIGTERM" | "timeout" | undefined;
  readonly #onSignal = (signal: NodeJS.Signals): void => this.#stop(signal === "SIGINT" ? "SIGINT" : "SIGTERM");

  constructor(timeoutMs: number | undefined) {
    this.#timeoutMs = timeoutMs;
    if (timeoutMs !== undefined) this.#timer = setTimeout(() => this.#stop("timeout"), timeoutMs);
    process.once("SIGINT", this.#onSignal).once("SIGTERM", this.#onSignal);
  }

  get signal(): AbortSignal {
    return this.#controller.signal;
  }

  /** The reason for the interruption, for people. */
  get reason(): string {
    return this.#by === "timeout"
      ? `the time limit of ${formatDuration(this.#timeoutMs ?? 0)} has passed`
      : `${this.#by}`;
  }

  /** The error for unfinished work. `next`: advice besides more time. */
  error(what: string, next = ""): UserError {
    const advice = `Give more time with --timeout${next}.`;
    return new UserError("TIMEOUT", `${this.reason}: ${what}`, this.#by === "timeout" ? { next: advice } : {});
  }

  /** 128 plus the number of the signal, as shells report it. */
  get exit(): number {
    if (this.#by === undefined || this.#by === "timeout") return exitStatus.outcomeUnknown;
    return 128 + constants.signals[this.#by];
  }

  /** Stops handling signals. Call it when the work is done. */
  end(): void {
    clearTimeout(this.#timer);
    process.off("SIGINT", this.#onSignal).off("SIGTERM", this.#onSignal);
  }

  #stop(by: "SIGINT" | "SIGTERM" | "timeout"): void {
    this.#by ??= by;
    this.#controller.abort(new Error(`stopped by ${by}`));
  }
}
