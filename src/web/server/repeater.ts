/** Work that is repeated while the server runs. */

import { userErrorOf } from "../../client/session/user-error.ts";
import { printError } from "../../base/os/journal.ts";

export class Repeater {
  #isWoken = false;
  #wake: () => void = () => {};

  /** Runs `work` again after each pause, until `signal` is aborted. The next round repairs what has failed. */
  start(work: () => Promise<void>, pauseMs: () => number, signal: AbortSignal): void {
    signal.addEventListener("abort", () => this.wake(), { once: true });
    const loop = async (): Promise<void> => {
      while (!signal.aborted) {
        this.#isWoken = false;
        await work().catch((error: unknown) => signal.aborted || reportBug(error));
        if (this.#isWoken) continue;
        await new Promise<void>((resolve) => {
          const timer = setTimeout(resolve, pauseMs());
          this.#wake = () => (clearTimeout(timer), resolve());
        });
      }
    };
    void loop();
  }

  /** Ends the pause, or leaves out the next one. */
  wake(): void {
    this.#isWoken = true;
    this.#wake();
  }
}

/** Errors of the cluster are shown on the page. All others are printed. */
export function reportBug(error: unknown): void {
  const isExpected = userErrorOf(error) !== null || (error instanceof Error && error.name === "AbortError");
  if (!isExpected) printError(`this is a bug of blixard: ${error instanceof Error ? error.stack : String(error)}`);
}
