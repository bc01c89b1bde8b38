/** What the server knows about the cluster. All pages are computed from it. */

import { kindOf, shortName } from "../../base/workload-name.ts";
import { type Past, pastIn } from "../../core/state-machine/model/vms/life-index.ts";
import type { HealthWarning } from "../../client/monitoring/health-warnings.ts";
import { holdersOf, shardAdvice, shardHealth, shardSentence } from "../../client/cluster/shard-health.ts";
import type { ReachedNode } from "../../client/cluster/node-survey.ts";
import type {
  BackupView,
  ClusterEvent,
  MemberStatus,
  NodeStatusResponse,
  ShardStatus,
  WorkerView,
  ScheduleView,
} from "../../transport/messages.generated.ts";
import type { Kind } from "../page-data.ts";
import type { Workloads } from "./workloads.ts";
import type { NodeNames } from "../../client/session/node-names.ts";

export interface ClusterState {
  /** The status of the daemon that the server asks. */
  readonly own: NodeStatusResponse;
  /** The last answers of members, by id. Null: the member has not answered. */
  readonly statuses: ReadonlyMap<string, NodeStatusResponse | null>;
  readonly workers: readonly WorkerView[];
  /** Since when the leader counts the silence of workers, by id. Pages show `silentSince`. */
  readonly silentSinceMs: ReadonlyMap<string, number>;
  readonly workloads: Readonly<Record<Kind, Workloads>>;
  readonly events: readonly ClusterEvent[];
  readonly isCheckOn: boolean;
  readonly shards?: readonly ShardStatus[];
  readonly warnings?: readonly HealthWarning[];
  /** The latest backups of the schedules, by the uuid of the VM. Undefined: not known. */
  readonly backups?: ReadonlyMap<string, readonly BackupView[]> | undefined;
  /** Known whenever `backups` is. */
  readonly schedules?: readonly ScheduleView[];
  /** The VMs of any one failed worker would fit on the others. False also while that is unknown. */
  readonly hasFailoverCapacity?: boolean;
  /** How many members should vote. 0: all. */
  readonly wantedVoters?: number;
  /** The lists have been read once. */
  readonly isRead: boolean;
  /** No leader has been known for longer than an election takes. */
  readonly lacksLeader: boolean;
  /** Since when no daemon answers, and why, if one has said that. */
  readonly lost: { readonly sinceMs: number; readonly reason: string } | null;
}

/** How the user has started the server. */
export interface WebSettings {
  readonly isReadOnly: boolean;
  readonly context: string | null;
  readonly commandFlags: readonly string[];
}

export const kinds: readonly Kind[] = ["vm", "service", "task"];

export function membersOf({ own }: Pick<ClusterState, "own">): readonly MemberStatus[] {
  return own.groups[0]?.members ?? [];
}

export const votes = ({ role }: MemberStatus): boolean => role.startsWith("voter");

/** Includes the former members that recent events name. */
export function nodeNames(state: ClusterState): NodeNames {
  return new Map([
    ...state.events.filter(({ kind }) => kind === "member").map(({ nodeId, subject }) => [nodeId, subject] as const),
    ...state.workers.map(({ nodeId, name }) => [nodeId, name] as const),
    ...membersOf(state).map(({ id, name }) => [id, name] as const),
  ]);
}

/** Returns a function that gives the name of a node, and any other text unchanged. */
export function namesIn(state: ClusterState): (node: string) => string {
  const names = nodeNames(state);
  return (node) => names.get(node) ?? node;
}

/** Says why the last report of a node may be outdated; "" if it is current. Such a report is never shown in green. */
export function doubtAbout(state: ClusterState, node: string): string {
  if (state.lost) return "the web console has no connection";
  const isSilent = lacksAnswer(state, node);
  if (isSilent && !state.statuses.get(node)) return `${namesIn(state)(node)} does not answer`;
  if (state.lacksLeader) return "the cluster has no leader";
  // It answers the web console, as does a leader that has just lost its quorum.
  return isSilent ? `${namesIn(state)(node)} has not renewed its lease` : "";
}

/** Whether a node does not answer the daemon or the leader. All texts about silent nodes use this function. */
export function lacksAnswer({ statuses, silentSinceMs }: ClusterState, node: string): boolean {
  return statuses.get(node) === null || silentSinceMs.has(node);
}

export function silentMembers(state: ClusterState): readonly MemberStatus[] {
  return membersOf(state).filter(({ id }) => lacksAnswer(state, id));
}

/** Returns the members as `cluster health` surveys them. */
export function reachedNodes(state: ClusterState): readonly ReachedNode[] {
  return membersOf(state).map(({ id, name, address, role }) => {
    const status = state.statuses.get(id) ?? null;
    return { id, name, address, memberRole: role, status, failure: null, isLate: status === null };
  });
}

/** Returns the address of a member without its port. */
export function hostOfMember(own: NodeStatusResponse, node: string): string | undefined {
  return membersOf({ own })
    .find(({ id }) => id === node)
    ?.address.replace(/:\d+$/, "");
}

/** Returns the shards that are not well, in the words of `cluster health`. */
export function troubledShards(state: ClusterState) {
  const { statuses, shards = [] } = state;
  if (shards.length === 0) return [];
  const nodes = reachedNodes(state);
  return shards
    .filter((shard) => holdersOf(shard).every((id) => statuses.has(id)))
    .map((shard) => shardHealth(shard, nodes))
    .filter(({ health }) => health !== "healthy")
    .map((known) => ({
      group: known.shard.group,
      isDown: known.health !== "degraded",
      text: shardSentence(known, nodes),
      advice: shardAdvice(known, nodes) ?? "",
    }));
}

export const mayTrace = (state: ClusterState): boolean =>
  state.own.caller?.role !== "viewer" && projectsOf(state).length === 0;

/** Returns the projects to which the user is limited; none for a user of the whole cluster. */
export const projectsOf = ({ own }: Pick<ClusterState, "own">): readonly string[] => own.caller?.projects ?? [];

/** Below level 7, an election has the time of an earlier entry. */
export function datesElections({ own }: Pick<ClusterState, "own">): boolean {
  return (own.program?.level ?? 1) >= 7;
}

/** Returns the recent events of the workload with this uuid or full name. */
export function pastOf({ events, workloads }: ClusterState, about: string): Past<ClusterEvent> {
  return pastIn(events, about, workloads[kindOf(about)].get(shortName(about))?.view.uuid);
}
