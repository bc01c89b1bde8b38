/**
 * Changes the durations of leases while VMs run (row W16, `spec/LeaseTerms.tla`). The leader waits for as long as the
 * record of a lease says. So a worker uses a longer lease only after its entry, and writes a shorter one only when no
 * watchdog has a later deadline any more (`core/worker/lease/lease-terms.ts`).
 */

import { present } from "../../../../base/assert.ts";
import type {
  FailoverCommand,
  LeaseLossAction,
  LeaseLossCommand,
  TermsCommand,
} from "../../model/cluster/cluster-settings.ts";
import type { WorkerAnswered } from "../../model/commands.ts";
import { accept, refuse, type Decision, type Write } from "../../model/decision.ts";
import type { Happening, LeaseRecord } from "../../model/records.ts";
import { isRecorded, recordEvent } from "../../state/events.ts";
import { shareOf } from "../../state/shards.ts";
import { clusterKey, type ReplicatedState } from "../../state/state.ts";

/** A renewal lasts `leaseMs`. All VMs of the worker have ended `killBudgetMs` later. */
export type LeaseTerms = Pick<LeaseRecord, "leaseMs" | "killBudgetMs">;

/** Returns the failover time that holds for the whole cluster, or undefined if the settings of each node decide. */
export function failoverAfterOf(state: ReplicatedState): number | undefined {
  return state.cluster.get(clusterKey)?.failoverAfterMs || undefined;
}

/** Returns whether the cluster has, or once had, a failover time of its own. */
export function hasSetFailover(state: ReplicatedState): boolean {
  return state.cluster.get(clusterKey)?.failoverAfterMs !== undefined;
}

export function onLeaseLossOf(state: ReplicatedState): LeaseLossAction {
  return state.cluster.get(clusterKey)?.onLeaseLoss ?? "kill";
}

/** Divides a failover time as the defaults do: 20 s and 5 s of 30 s. The rest allows for the drift of clocks. */
export function termsFor(failoverAfterMs: number): LeaseTerms {
  return { leaseMs: Math.floor((failoverAfterMs * 2) / 3), killBudgetMs: Math.floor(failoverAfterMs / 6) };
}

/** Identifies a lease together with its durations. A renewal names it, so an outdated worker gets none. */
export function versionOf({ epoch, changed }: LeaseRecord): number {
  return changed?.index ?? epoch;
}

/** Returns the duration within which the worker renews about ten times. A longer lease does not slow that down. */
export function usualLeaseMs({ leaseMs, changed }: LeaseRecord): number {
  return Math.min(leaseMs, changed?.usualMs ?? leaseMs);
}

export function decideLeaseTimes(
  state: ReplicatedState,
  command: FailoverCommand | LeaseLossCommand | TermsCommand,
  index: number,
): Decision {
  if (command.kind === "freeze-set") return decideLeaseLoss(state, command);
  return command.kind === "failover-set" ? decideFailover(state, command) : decideTerms(state, command, index);
}

function decideFailover(state: ReplicatedState, { afterMs }: FailoverCommand): Decision {
  if ((failoverAfterOf(state) ?? 0) === afterMs) return accept({ changed: false } satisfies WorkerAnswered);
  const cluster = present(state.cluster.get(clusterKey), "the cluster is initialized");
  const subject = afterMs === 0 ? "failover as each node sets it" : `failover after ${afterMs / 1_000} s`;
  return accept(
    { changed: true } satisfies WorkerAnswered,
    { table: "cluster", key: clusterKey, record: { ...cluster, failoverAfterMs: afterMs } },
    recordEvent({ kind: "cluster", what: "wanted", subject, node: null, text: "" }),
  );
}

function decideLeaseLoss(state: ReplicatedState, { action }: LeaseLossCommand): Decision {
  if (onLeaseLossOf(state) === action) return accept({ changed: false } satisfies WorkerAnswered);
  return accept({ changed: true } satisfies WorkerAnswered, ...leaseLossWrites(state, action));
}

function leaseLossWrites(state: ReplicatedState, action: LeaseLossAction): readonly Write[] {
  const { onLeaseLoss: _, ...cluster } = present(state.cluster.get(clusterKey), "the cluster is initialized");
  return [
    { table: "cluster", key: clusterKey, record: action === "kill" ? cluster : { ...cluster, onLeaseLoss: action } },
    recordEvent(leaseLossEvent(action)),
  ];
}

function leaseLossEvent(action: LeaseLossAction): Happening {
  return { kind: "cluster", what: "wanted", subject: `${action} on lease loss`, node: null, text: "" };
}

/**
 * Returns the writes with which the raise to `freezeDefaultLevel` makes an upgraded cluster freeze, as a new one does.
 * The record of the cluster does not say whether `kill` is a choice or the former default. Only the event of that
 * choice does, which all members keep equally long. A shard has neither the setting nor these events.
 */
export function freezeDefaultWrites(state: ReplicatedState): readonly Write[] {
  const isShard = (shareOf(state)?.shard ?? 0) > 0;
  if (isShard || onLeaseLossOf(state) === "freeze" || isRecorded(state, leaseLossEvent("kill"))) return [];
  return leaseLossWrites(state, "freeze");
}

function decideTerms(state: ReplicatedState, command: TermsCommand, index: number): Decision {
  const { node, version, leaseMs, killBudgetMs, usualMs, by } = command;
  const lease = state.leases.get(node);
  if (lease === undefined || versionOf(lease) !== version)
    return refuse("CONFLICT", "lease-epoch-differs", node, lease === undefined ? 0 : versionOf(lease), version);
  if (!lease.held) return refuse("WRONG_STATE", "lease-expired", node);
  const record: LeaseRecord = { ...lease, leaseMs, killBudgetMs, changed: { index, by, usualMs } };
  return accept({ changed: true } satisfies WorkerAnswered, { table: "lease", key: node, record });
}
