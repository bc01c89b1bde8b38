/**
 * Decides which of its own pauses a driver names in a line about the run state. From the line that names a pause until
 * the one that names its end, `spec/Observations.tla` rejects a guest that runs.
 *
 * A `cont` may be under way when a reason begins, and QEMU itself resumes a guest after a failed live migration. So a
 * pause is named only if its reason has held from a question for the run state until the answer, and the answer is a
 * state that only `cont` ends.
 */

import { type DriverPause, driverPauses, type RunStateObservation } from "./observation.ts";
import type { Pause, PauseReason, PauseReasons } from "./pause-reasons.ts";

const endedOnlyByCont = new Set(["paused", "io-error"]);

export function isDriverPause(reason: PauseReason): reason is DriverPause {
  return driverPauses.some((one) => one === reason);
}

export class ShownPauses {
  readonly #reasons: Pick<PauseReasons, "present">;
  #shown: readonly Pause[] = [];

  constructor(reasons: Pick<PauseReasons, "present">) {
    this.#reasons = reasons;
  }

  /** Returns the fields of the next line. `asked` are the pauses that were present at the question. */
  next(status: string, asked: readonly Pause[]): Pick<RunStateObservation, "pauses" | "ended"> {
    const { present } = this.#reasons;
    const kept = this.#shown.filter((pause) => present.includes(pause));
    const confirmed = endedOnlyByCont.has(status) ? asked.filter((pause) => present.includes(pause)) : [];
    const begun = confirmed.filter((pause) => !kept.includes(pause));
    const pauses = namesOf(begun);
    const ended = namesOf(this.#shown.filter((pause) => !kept.includes(pause)));
    this.#shown = [...kept, ...begun];
    return { ...(pauses.length > 0 && { pauses }), ...(ended.length > 0 && { ended }) };
  }
}

function namesOf(pauses: readonly Pause[]): readonly DriverPause[] {
  return pauses.map(({ reason }) => reason).filter(isDriverPause);
}
