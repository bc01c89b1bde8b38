/** The leader ends a validation whose command is gone, and deletes what ended validations have created. */

import type { Command } from "../../state-machine/model/commands.ts";
import type { ReplicatedState } from "../../state-machine/state/state.ts";
import { leftTestGuests, validationOf } from "../../state-machine/state/validation.ts";

export type CleanupCommand = Extract<Command, { kind: "validation-end" | "validation-clear" | "vm-delete" }>;

/** The command renews its run six times in this period. */
const abandonAfterMs = 60_000;
const searchEveryMs = 1_000;

export class ValidationDuty {
  /** When this leader first saw the last renewal. A new term restarts the timer, because elections block renewals. */
  #seen = { term: 0, renewedIndex: 0, atMs: 0 };
  #nextSearchMs = 0;

  step(state: ReplicatedState, term: number, nowMs: number): readonly CleanupCommand[] {
    const validation = validationOf(state);
    if (validation === undefined || nowMs < this.#nextSearchMs) return [];
    this.#nextSearchMs = nowMs + searchEveryMs;
    const { run, renewedIndex, isOver = false } = validation;
    if (this.#seen.term !== term || this.#seen.renewedIndex !== renewedIndex)
      this.#seen = { term, renewedIndex, atMs: nowMs };
    if (!isOver && nowMs - this.#seen.atMs >= abandonAfterMs)
      return [{ kind: "validation-end", run, outcome: "abandoned", summary: "its command has stopped answering" }];
    const left = leftTestGuests(state);
    if (isOver && left.length === 0) return [{ kind: "validation-clear", run }];
    return left
      .filter(({ desired }) => desired !== "deleted")
      .map(({ spec, uuid }) => ({ kind: "vm-delete", name: spec.name, uuid }));
  }
}
