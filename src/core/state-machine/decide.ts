/**
 * Decides a command, and changes nothing. A command passes three stages:
 *
 * 1. The guards may refuse it because of the state of the whole cluster.
 * 2. The decider of its kind (`deciders.ts`) accepts it with the rows to write, or refuses it.
 * 3. The rules see that decision, one after another. Each may add writes, or turn it into a refusal.
 *
 * The rules keep what many kinds could break, such as a quota, so that no decider can forget it. Their order is part of
 * the stored format: it decides which of two refusals a client gets, and the order of the events of an entry.
 */

import { deciderOf } from "./deciders.ts";
import { withProjectIds } from "./decisions/access/project-ids.ts";
import { withinLimits } from "./decisions/access/project.ts";
import { withScheduledVms } from "./decisions/backups/scheduled-vms.ts";
import { shutdownRefusal } from "./decisions/cluster/cluster-shutdown.ts";
import { withIncident } from "./decisions/cluster/incidents.ts";
import { testGuestRefusal } from "./decisions/cluster/validation.ts";
import { withCopyOrder } from "./decisions/disks/copy-order.ts";
import { withPools } from "./decisions/disks/pool-rules.ts";
import { withReplicaEvents } from "./decisions/disks/replica-events.ts";
import type { Command } from "./model/commands.ts";
import { type Decision, refuse, type Refused } from "./model/decision.ts";
import type { Moment } from "./model/moment.ts";
import type { ReplicatedState } from "./state/state.ts";

type Guard = (state: ReplicatedState, command: Command) => Refused | null;

/** A rule returns a refusal unchanged. */
type Rule = (state: ReplicatedState, command: Command, decision: Decision, moment: Moment) => Decision;

const guards: readonly Guard[] = [uninitializedRefusal, shutdownRefusal, testGuestRefusal];

const rules: readonly Rule[] = [
  withProjectIds, // Gives each project an id when the cluster reaches their level.
  withinLimits, // Refuses what would exceed a quota.
  withScheduledVms, // Updates the backup schedules when a VM gets a name or a project.
  withCopyOrder, // Records which copy of a disk was in sync last.
  withPools, // Records the pool of each copy, or refuses a pool that its worker cannot offer.
  withReplicaEvents, // Records an event when a VM ceases to have a replica in sync.
  withIncident, // Opens the incident that the writes cause.
];

/** `newest` is the newest level that this program supports. */
export function decide(state: ReplicatedState, command: Command, moment: Moment, newest: number): Decision {
  for (const guard of guards) {
    const refusal = guard(state, command);
    if (refusal !== null) return refusal;
  }
  let decision = deciderOf(command.kind)(state, command, moment, newest);
  for (const rule of rules) decision = rule(state, command, decision, moment);
  return decision;
}

function uninitializedRefusal(state: ReplicatedState, { kind }: Command): Refused | null {
  return state.cluster.size > 0 || kind === "cluster-init" ? null : refuse("NOT_INITIALIZED", "cluster-uninitialized");
}
