/**
 * Limits the events of the requests that the log itself refuses. Each has its own event while its user has a budget.
 * Beyond that, the envelope tells the log to write no event for a refusal, and the daemon counts it like its own.
 */

import type { Envelope, Reply } from "../../../core/state-machine/model/commands.ts";
import { requesterOf } from "../../../core/state-machine/model/access/requester.ts";
import { subjectOfCommand } from "../../../core/state-machine/state/author.ts";
import type { GroupMember } from "../../../core/member/group-member.ts";
import type { Clock } from "../../../core/loops/ports.ts";
import { type Budget, entryBudget, fullBudget, refill, type Refusal } from "./refusal-counts.ts";
import { forbiddenCall } from "./refused-call.ts";

interface LogRefusalParts {
  readonly groupMember: Pick<GroupMember, "state">;
  readonly clock: Clock;
  readonly count: (refusal: Refusal) => void;
}

export class LogRefusals {
  readonly #parts: LogRefusalParts;
  /** By the number of the user. */
  readonly #budgets = new Map<number, Budget>();

  constructor(parts: LogRefusalParts) {
    this.#parts = parts;
  }

  /** Submits the envelope with `send`. */
  submit(envelope: Envelope, send: (envelope: Envelope) => Promise<Reply>): Promise<Reply> {
    const { clock } = this.#parts;
    if (!hasEvents(envelope)) return send(envelope);
    const requester = requesterOf(envelope.client);
    if (requester.kind !== "user") return send(envelope);
    const budget = this.#budgets.get(requester.number) ?? fullBudget(clock());
    this.#budgets.set(requester.number, budget);
    refill(budget, clock());
    return budget.entriesLeft > 0
      ? withBudget(budget, envelope, send)
      : this.#counted(requester.number, envelope, send);
  }

  async #counted(number: number, envelope: Envelope, send: (envelope: Envelope) => Promise<Reply>): Promise<Reply> {
    const reply = await send({ ...envelope, isCounted: true });
    if (reply.ok) return reply;
    const { command, origin } = envelope;
    const refusal = forbiddenCall({ number, ...origin }, command.kind, subjectOfCommand(command), reply.message);
    this.#parts.count({ ...refusal, code: reply.code });
    return reply;
  }
}

function hasEvents({ command: { kind } }: Envelope): boolean {
  return !kind.startsWith("kv-") && kind !== "batch-begin" && kind !== "access-refused" && kind !== "access-outcome";
}

/** A request takes its part of the budget in advance, because thousands may be under way at once. */
async function withBudget(budget: Budget, envelope: Envelope, send: (envelope: Envelope) => Promise<Reply>) {
  budget.entriesLeft -= 1;
  const reply = await send(envelope);
  if (reply.ok) budget.entriesLeft = Math.min(entryBudget.most, budget.entriesLeft + 1);
  return reply;
}
