/**
 * Tracks delivery for each recipient of a notification target, so that one refused mail causes no duplicates for the
 * others. The state stores only the lowest index, so a new leader may repeat a change once, but loses none.
 */

import type { TargetRecord } from "../core/state-machine/model/cluster/incident-record.ts";
import { longestDeferralMs, type Outcome, outcomeFor, recipientsOf } from "../monitoring/notify/outcome.ts";
import { MessagePace } from "../core/worker/duties/message-pace.ts";

/** A message with the changes after `afterIndex`, up to `index`. */
export interface Batch {
  readonly to: readonly string[];
  readonly afterIndex: number;
  readonly index: number;
}

interface Recipient {
  readonly pace: MessagePace;
  sentIndex: number;
  failure: { readonly text: string; readonly sinceMs: number } | null;
}

export class TargetProgress {
  readonly #recipients: ReadonlyMap<string, Recipient>;
  readonly #everyMs: number;
  /** The latest change that any recipient has got. */
  #deliveredIndex = -1;

  constructor({ settings, sentIndex }: TargetRecord) {
    const newRecipient = (): Recipient => ({ pace: new MessagePace(), sentIndex, failure: null });
    this.#recipients = new Map(recipientsOf(settings).map((address) => [address, newRecipient()]));
    this.#everyMs = settings.everyMs;
  }

  /**
   * Returns the results that the record lacks, in order. A recorded failure is not replaced by another one: the error
   * texts of servers contain times and ids, so each retry would add a log entry.
   */
  resultsFor(target: TargetRecord): readonly { readonly index: number; readonly failure?: string }[] {
    const all = [...this.#recipients.values()];
    const index = Math.min(...all.map(({ sentIndex }) => sentIndex));
    const failure = all.find((recipient) => recipient.failure !== null)?.failure?.text;
    const failures = failure === undefined ? [] : [{ index, failure }];
    if (index > target.sentIndex) return [{ index }, ...failures];
    return target.failure === undefined ? failures : [];
  }

  /** Must be called periodically, with the index of the latest change. Returns the message that is due, if any. */
  due(target: TargetRecord, index: number, nowMs: number): Batch | null {
    // A new leader may apply the results of the former one late.
    for (const one of this.#recipients.values()) one.sentIndex = Math.max(one.sentIndex, target.sentIndex);
    const due = [...this.#recipients].filter(([, { pace, sentIndex }]) =>
      pace.isDue(index > sentIndex ? index : undefined, this.#everyMs, nowMs),
    );
    if (due.length === 0) return null;
    // Serve the most up-to-date recipients first, because attempts for lagging ones may be slow.
    const afterIndex = Math.max(...due.map(([, { sentIndex }]) => sentIndex));
    const to = due.filter(([, { sentIndex }]) => sentIndex === afterIndex).map(([address]) => address);
    return { to, afterIndex, index };
  }

  note({ to, index }: Batch, outcome: Outcome, nowMs: number): void {
    if (to.some((address) => outcomeFor(address, outcome) === "delivered")) this.#deliveredIndex = index;
    for (const [address, recipient] of this.#recipients) {
      if (!to.includes(address)) continue;
      const result = outcomeFor(address, outcome);
      const sinceMs = recipient.failure?.sinceMs ?? nowMs;
      recipient.failure = result === "delivered" ? null : { text: outcome.failure ?? "", sinceMs };
      // Skip a change only if another recipient has got it: a misconfigured server may refuse everybody for a while.
      const isDead = result === "refused" || (outcome.refusals !== undefined && nowMs - sinceMs >= longestDeferralMs);
      if (result === "delivered" || isDead) recipient.sentIndex = Math.max(recipient.sentIndex, this.#deliveredIndex);
      recipient.pace.note(recipient.sentIndex >= index, this.#everyMs, nowMs);
    }
  }
}
