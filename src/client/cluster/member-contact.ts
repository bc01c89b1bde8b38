/** Compares what the members of a group report, to find those that answer but do not follow its leader (row M10). */

import { strandedAdvice } from "../../base/errors.ts";
import { machineSilenceMs } from "../../base/time-limits.ts";
import type { GroupStatus } from "../../transport/messages.generated.ts";
import { nameIn } from "./shard-health.ts";
import type { ReachedNode } from "./node-survey.ts";

/** With long election timeouts, a member may be silent for several of them. */
const silentTimeouts = 4;

/**
 * Returns the report of the leader, or else one that agrees with the majority. A learner names its last leader for
 * ever, and a voter that is cut off names none.
 */
export function bestReport(reports: readonly GroupStatus[]): GroupStatus | undefined {
  const term = Math.max(...reports.map((own) => own.term));
  const latest = reports.filter((own) => own.term === term);
  const following = latest.filter(({ leaderId }) => leaderId !== "");
  const agreeing =
    2 * following.length > reports.length ? following[0] : latest.find(({ leaderId }) => leaderId === "");
  return latest.find(({ role }) => role === "leader") ?? agreeing ?? latest[0];
}

/** Returns the report of each member about this group. */
export function reportsOf(nodes: readonly ReachedNode[], group: GroupStatus): readonly GroupStatus[] {
  return nodes.flatMap((node) => reportOf(node, group) ?? []);
}

/** Returns why a member that answers takes no part in the group, or null. `group` is the best report. */
export function contactProblem(node: ReachedNode, group: GroupStatus, nodes: readonly ReachedNode[]): string | null {
  const own = reportOf(node, group);
  if (own === undefined || group.leaderId === "" || group.leaderId === node.id) return null;
  const limitMs = Math.max(machineSilenceMs, silentTimeouts * group.electionTimeoutMs);
  const leader = nameIn(nodes, group.leaderId);
  const heardMs = group.members.find(({ id }) => id === node.id)?.heardMs ?? 0;
  const isUnknown = own.members.length > 0 && own.members.every(({ id }) => id !== group.leaderId);
  if (isUnknown && own.leaderId === "" && (node.status?.uptimeSeconds ?? 0) * 1_000 > limitMs)
    return `it does not follow ${leader}, which joined while it was off; if the link works, ${strandedAdvice}`;
  if (heardMs > limitMs) {
    const link = `the link between ${node.name} and the leader ${leader} fails`;
    return `${own.leaderId === "" ? "it has no leader: " : ""}${link}; ${leader} has heard nothing for ${seconds(heardMs)}`;
  }
  if (own.leaderId === "") return `it has no leader, although ${leader} leads the others`;
  const lagMs = own.lagMs ?? (node.status?.uptimeSeconds ?? 0) * 1_000;
  if (lagMs <= limitMs || own.appliedIndex >= group.commitIndex) return null;
  return `it does not catch up: it has applied ${own.appliedIndex} of ${group.commitIndex} entries, and is ${seconds(lagMs)} behind`;
}

function reportOf({ status }: ReachedNode, { group, id }: GroupStatus): GroupStatus | undefined {
  return status?.groups.find((own) => own.group === group && own.id === id);
}

const seconds = (ms: number): string => `${Math.round(ms / 1_000)} s`;
