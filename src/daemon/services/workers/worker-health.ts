/** The health of workers, for views. Only the leader knows it (row W1), so other nodes ask the leader. */

import type { NodeId } from "../../../core/state-machine/model/records.ts";
import { type NodeFacts, suspendedFailovers } from "../../../core/state-machine/model/troubles/node-troubles.ts";
import type { WorkerView } from "../../../transport/messages.generated.ts";
import { usualLeaseMs } from "../../../core/state-machine/decisions/failover/lease-terms.ts";
import { overdueShare } from "../../../core/worker/duties/lease-book.ts";
import type { DialNode } from "../../host/connections.ts";
import { tryCall } from "../../host/member-call.ts";
import { lagOf } from "../../requests/freshness.ts";
import type { ServiceParts } from "../service-parts.ts";
import type { Silence } from "../views.ts";

export type HealthOf = (node: NodeId) => Pick<WorkerView, "health" | "silentMs"> & Pick<NodeFacts, "suspendsFailovers">;

export interface HealthParts extends Pick<ServiceParts, "groupMember"> {
  /** Health of workers as this node sees it. Valid only on the leader. */
  readonly health: HealthOf;
  readonly dialNode: DialNode;
}

const unknownHealth: HealthOf = () => ({ health: "unknown", silentMs: 0 });

/** Returns the health of all workers. It is unknown if the leader does not answer in time. */
export async function healthByNode(parts: HealthParts, timeoutMs: number): Promise<HealthOf> {
  const { raft } = parts.groupMember;
  if (raft.role === "Leader") return parts.health;
  const leader = raft.leader === null ? null : parts.dialNode(raft.leader, timeoutMs);
  const listed = await tryCall(leader, ({ worker }) => worker.list({ read: { consistent: false } }, { timeoutMs }));
  if (listed === null) return unknownHealth;
  const byNode = new Map(
    listed.workers.map(({ nodeId, health, silentMs, troubles }) => [
      nodeId,
      { health, silentMs, suspendsFailovers: troubles.some(({ kind }) => kind === suspendedFailovers) },
    ]),
  );
  return (node) => byNode.get(node) ?? unknownHealth(node);
}

/** Returns why the reports of a worker may be outdated; no field if nothing indicates that. */
export type SilenceOf = (node: NodeId) => Silence;

/** A view of VMs waits no longer for the leader. Then it shows the last reports. */
const longestWaitMs = 2_000;

/** Returns how long a view waits for the leader. `leftMs` is the time that the call has. */
export function leaderWaitMs(leftMs: number): number {
  return Math.ceil(Math.min(longestWaitMs, leftMs / 4));
}

/** Finds the workers whose reports may be outdated. `leftMs` is the time that the call has. */
export async function silences(parts: HealthParts, leftMs: number): Promise<SilenceOf> {
  const { state, raft } = parts.groupMember;
  if (state.leases.keys().every((node) => node === raft.self)) return () => ({});
  return silenceBy(parts.groupMember, await healthByNode(parts, leaderWaitMs(leftMs)));
}

/** Returns for how long this node has known no leader; 0 if it knows one. */
export function leaderlessMsOf(groupMember: HealthParts["groupMember"]): number {
  return groupMember.raft.leader === null ? (lagOf(groupMember) ?? process.uptime() * 1000) : 0;
}

export function silenceBy(groupMember: HealthParts["groupMember"], healthOf: HealthOf): SilenceOf {
  const { state, raft } = groupMember;
  const leaderlessMs = leaderlessMsOf(groupMember);
  return (node) => {
    const lease = state.leases.get(node);
    if (node === raft.self || lease?.held !== true) return {};
    if (leaderlessMs >= lease.leaseMs) return { leaderlessMs };
    const { health, silentMs } = healthOf(node);
    // A leader of an earlier release calls a worker with a long lease degraded between its renewals.
    if (health === "healthy" || silentMs < usualLeaseMs(lease) * overdueShare) return {};
    return { silentMs, hasLongLease: lease.leaseMs > usualLeaseMs(lease) };
  };
}
