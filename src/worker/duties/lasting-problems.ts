/** Holds back problems until they have lasted for some time. */

import { type Problem, incidentKey } from "../../machine/model/incident-record.ts";

export class LastingProblems {
  readonly #graceMs: number;
  #sinceMs = new Map<string, number>();

  constructor(graceMs: number) {
    this.#graceMs = graceMs;
  }

  /** Must get all present problems at each call. Returns those that were present during the whole time of grace. */
  among(problems: readonly Problem[], nowMs: number): readonly Problem[] {
    this.#sinceMs = new Map(problems.map(incidentKey).map((key) => [key, this.#sinceMs.get(key) ?? nowMs]));
    return problems.filter((problem) => nowMs - (this.#sinceMs.get(incidentKey(problem)) ?? nowMs) >= this.#graceMs);
  }
}
