/**
 * The switches in a real daemon. They are off until the directory of its run has the file `mutant`, so that every
 * mutant gets a sound cluster. That file has the number of one switch, or none.
 */

import { appendFileSync, existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { Switches } from "../../proofs/mutants/mutant-switch.ts";

export const directoryVariable = "BLIXARD_MUTANT_RUN";
export const mutantFile = "mutant";
/** A line for each switch that has made a difference, or would have in a run without a mutant. */
export const reachedFile = "reached";

class DaemonSwitch extends Switches {
  readonly #directory = process.env[directoryVariable];
  readonly #reached = new Set<number>();
  #active: number | null | undefined;
  #lookedMs = 0;

  isOn(id: number): boolean {
    if (this.#directory === undefined) return false;
    if (this.#active === undefined) this.#readActive(join(this.#directory, mutantFile));
    if ((this.#active === null || this.#active === id) && !this.#reached.has(id)) {
      this.#reached.add(id);
      appendFileSync(join(this.#directory, reachedFile), `${id}\n`);
    }
    return id === this.#active;
  }

  /** A system call at each switch would slow the daemon down. */
  #readActive(path: string): void {
    if (performance.now() - this.#lookedMs < 1) return;
    this.#lookedMs = performance.now();
    if (existsSync(path)) this.#active = JSON.parse(readFileSync(path, "utf8")) as number | null;
  }
}

export const mutation = new DaemonSwitch();
