/** Builds the parts of trace lines about refusals and the terms of leases (`spec/Effects.tla`, `spec/Expiries.tla`). */

import { type Entry, payloadOf } from "../../base/entry.ts";
import type { Applied } from "../state-machine/apply.ts";
import { versionOf } from "../state-machine/decisions/failover/lease-terms.ts";
import { decodeEnvelope } from "../state-machine/envelope.ts";
import { causeTraceLevel, levelOf } from "../state-machine/model/level.ts";
import type { LeaseRecord } from "../state-machine/model/records.ts";
import { listLeases } from "../state-machine/state/query.ts";
import { shareOf } from "../state-machine/state/shards.ts";
import type { ReplicatedState } from "../state-machine/state/state.ts";
import type { TracedRefusal, TracedTerms } from "../../trace/lines/traced-cause.ts";

/** The fields of the line `Apply`. */
interface Causes {
  readonly causesSince?: number;
  readonly refusals?: readonly TracedRefusal[];
  readonly leaseTerms?: readonly TracedTerms[];
}

/** Collects the causes for the entries that one step applies, in order. */
export class CauseLines {
  #isTraced: boolean;
  #causesSince: number | undefined;
  readonly #refusals: TracedRefusal[] = [];
  readonly #terms: TracedTerms[] = [];

  /** `machine` is the state before the first entry. */
  constructor(state: ReplicatedState) {
    this.#isTraced = tracesCauses(state);
  }

  /** Adds an entry that was just applied to `machine`. */
  add(entry: Entry, applied: Applied, state: ReplicatedState): void {
    if (applied.writes[0]?.table === "kv") return;
    if (!this.#isTraced) return this.#begin(entry.index, state);
    const refusal = entry.kind === "vm" ? refusalOf(entry, applied) : undefined;
    if (refusal !== undefined) this.#refusals.push(refusal);
    for (const { table, key } of applied.writes) {
      const lease = table === "lease" ? state.leases.get(key) : undefined;
      if (lease !== undefined && versionOf(lease) === entry.index) this.#terms.push(termsOf(lease));
    }
  }

  /** The entry that raises the level lists the terms of all leases, because no earlier line has them. */
  #begin(index: number, state: ReplicatedState): void {
    if (!tracesCauses(state)) return;
    this.#isTraced = true;
    this.#causesSince = index;
    this.#terms.push(...listLeases(state).map(termsOf));
  }

  get fields(): Causes {
    return {
      ...(this.#causesSince === undefined ? {} : { causesSince: this.#causesSince }),
      ...(this.#refusals.length === 0 ? {} : { refusals: this.#refusals }),
      ...(this.#terms.length === 0 ? {} : { leaseTerms: this.#terms }),
    };
  }
}

/** Returns the terms of all leases, for lines that contain the whole state; below level 7 and in a shard, no field. */
export function tracedTerms(state: ReplicatedState): { readonly leaseTerms?: readonly TracedTerms[] } {
  return tracesCauses(state) ? { leaseTerms: listLeases(state).map(termsOf) } : {};
}

function tracesCauses(state: ReplicatedState): boolean {
  return levelOf(state) >= causeTraceLevel && (shareOf(state)?.shard ?? 0) === 0;
}

function termsOf(lease: LeaseRecord): TracedTerms {
  const { node, leaseMs, killBudgetMs } = lease;
  return { node, since: versionOf(lease), leaseMs, killBudgetMs };
}

function refusalOf(entry: Entry, { reply }: Applied): TracedRefusal | undefined {
  const { index } = entry;
  if (reply.index !== index) return { index, since: reply.index };
  if (reply.ok) return undefined;
  const envelope = decodeEnvelope(payloadOf(entry));
  // The trace does not count an entry with an invalid envelope as a VM command.
  if ("refused" in envelope) return undefined;
  const { command } = envelope;
  const named = command.kind === "vm-delete" && command.uuid !== undefined ? { uuid: command.uuid } : {};
  return { index, code: reply.code, ...named };
}
