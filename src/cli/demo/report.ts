/** Output of a demo: each step is printed with its duration when it ends. */

import { UserError } from "../../base/errors.ts";
import type { Answer } from "../terminal/answer.ts";
import { notify, writeLine } from "../terminal/output.ts";

export interface DemoStep {
  readonly title: string;
  readonly result: string;
  readonly tookMs: number;
}

export class DemoReport {
  readonly #steps: DemoStep[] = [];
  readonly #startMs = performance.now();
  readonly #print: (line: string) => Promise<void>;

  /** With `json`, only the answer is printed on stdout, and the steps on stderr. */
  constructor(json: boolean) {
    this.#print = json ? async (line) => notify(line) : writeLine;
  }

  /** Runs a step. `work` resolves to its result in words. */
  async step(title: string, work: () => Promise<string>): Promise<void> {
    const startMs = performance.now();
    const result = await work().catch((error: unknown) => {
      throw error instanceof UserError
        ? new UserError(error.code, `step ${this.#steps.length + 1}, ${title}: ${error.message}`, error.place)
        : error;
    });
    const tookMs = Math.round(performance.now() - startMs);
    this.#steps.push({ title, result, tookMs });
    await this.#print(`${seconds(tookMs).padStart(7)} s  ${title}`);
    await this.#print(`           ${result}`);
  }

  /** `url` is that of the web page, if the cluster stays. */
  answer(driver: string, url?: string): Answer {
    const tookMs = Math.round(performance.now() - this.#startMs);
    const text = `\nEverything succeeded: ${this.#steps.length} steps in ${seconds(tookMs)} s, driver ${driver}.`;
    const stays = url === undefined ? "" : `\nThe cluster runs until you press Ctrl-C. Its page: ${url}`;
    return { json: { ok: true, driver, tookMs, steps: this.#steps, url }, text: () => text + stays };
  }
}

function seconds(durationMs: number): string {
  return (durationMs / 1000).toFixed(2);
}
