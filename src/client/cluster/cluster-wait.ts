/** Waits until the cluster is formed, has a leader, or all members have caught up (row M10). */

import { commitIndices } from "../../core/state-machine/model/cluster/stop-refusal.ts";
import { machineSilenceMs } from "../../base/time-limits.ts";
import type { CallOptions, Connection } from "../../transport/client.ts";
import type {
  GroupStatus,
  BlockedFailovers,
  DamagedDisks,
  LackingCredential,
  MissingCopies,
  NotifyTargetView,
  Sharding,
} from "../../transport/messages.generated.ts";
import type { DaemonSession } from "../session/daemon-session.ts";
import { bestReport, reportsOf } from "./member-contact.ts";
import { quickSurveyMs, type ReachedNode, surveyNodes, type SurveyOptions } from "./node-survey.ts";
import {
  groupTitle,
  isShard,
  type PeerState,
  peerStateWords,
  type ShardHealth,
  shardHealth,
  shardSentence,
  unplannedShards,
} from "./shard-health.ts";
import type { CheckResult } from "../session/poll.ts";

export interface WaitGoals {
  /** Minimum number of members that vote, or would if the cluster wanted more voters. Null: not required. */
  readonly formed: number | null;
  readonly leader: boolean;
  readonly caughtUp: boolean;
}

export interface ClusterSurvey {
  readonly nodes: readonly ReachedNode[];
  /** How many members should vote. 0: all. */
  readonly wantedVoters: number;
  readonly sharding?: Sharding | null;
  /** Only in a survey `withCopies`. */
  readonly missingCopies?: MissingCopies | null;
  readonly blockedFailovers?: BlockedFailovers | null;
  readonly damagedDisks?: DamagedDisks | null;
  readonly failingTargets?: readonly NotifyTargetView[];
  readonly isCheckUnchosen?: boolean;
  readonly lackingCredentials?: readonly LackingCredential[];
}

/** The state in which all goals were reached. */
export interface FormedCluster {
  readonly groups: readonly GroupStatus[];
  readonly peers: readonly PeerState[];
  readonly shards: readonly ShardHealth[];
  readonly nodes: readonly ReachedNode[];
}

export async function surveyCluster(
  client: Connection,
  options: CallOptions,
  { withCopies = false, ...how }: SurveyOptions & { readonly withCopies?: boolean } = {},
): Promise<ClusterSurvey> {
  const nodes = await surveyNodes(client, options, how);
  // A daemon without a cluster would refuse the call.
  if (nodes.every(({ status }) => !status?.clusterId)) return { nodes, wantedVoters: 0 };
  const status = await client.cluster.clusterStatus({ withCopies }, options);
  const { wantedVoters, sharding, missingCopies, blockedFailovers, damagedDisks, failingTargets } = status;
  const lacks = { missingCopies, damagedDisks, failingTargets, lackingCredentials: status.lackingCredentials };
  return { nodes, wantedVoters, sharding, blockedFailovers, isCheckUnchosen: status.isCheckUnchosen, ...lacks };
}

/** Resolves when every goal is reached in every group. Rejects with the last known state. */
export async function waitForCluster(daemon: DaemonSession, goals: WaitGoals): Promise<FormedCluster> {
  // The members must apply what was committed at the first check, because under load new entries always follow.
  let targets: ReadonlyMap<string, number> | undefined;
  // A member that hangs must not delay the first checks, and a slow one must get its time in the later ones.
  let mostMs = quickSurveyMs;
  return daemon.wait(async (client, options) => {
    const survey = await surveyCluster(client, options, { mostMs });
    const nodes = mostMs < machineSilenceMs ? survey.nodes.map(withoutVerdict) : survey.nodes;
    if (nodes.some(({ isLate }) => isLate)) mostMs *= 2;
    targets ??= commitIndices(nodes);
    return checkGoals({ ...survey, nodes }, goals, targets);
  }, goalText(goals));
}

/** A member that has missed a quick survey may only be busy. */
function withoutVerdict(node: ReachedNode): ReachedNode {
  return node.isLate === true ? { ...node, failure: "it has not answered yet" } : node;
}

/** Returns whether the goals are reached. The number of voters concerns only `meta`. */
export function checkGoals(
  { nodes, wantedVoters, sharding = null }: ClusterSurvey,
  goals: WaitGoals,
  targets: ReadonlyMap<string, number>,
): CheckResult<FormedCluster> {
  const groups = (nodes.find(({ status }) => status !== null)?.status?.groups ?? [])
    .filter((own) => !isShard(own))
    // If this member knows no leader, use the best report of all members, because the others may know one.
    .map((own) => (own.leaderId === "" ? (bestReport(reportsOf(nodes, own)) ?? own) : own));
  if (groups.length === 0) return { done: false, state: "the daemon is not in a cluster" };
  const peers = groups.flatMap((group) =>
    nodes.map((node) => peerState(node, group, wantedVoters, goals.caughtUp ? targets.get(group.group) : 0)),
  );
  const missing = groups.flatMap((group) => missingOf(group, { wantedVoters, sharding }, peers, goals));
  const shards = (sharding?.shards ?? []).map((shard) =>
    shardHealth(shard, nodes, goals.caughtUp ? targets.get(shard.group) : 0),
  );
  missing.push(...shards.flatMap((shard) => missingOfShard(shard, nodes, goals)));
  if (goals.formed !== null)
    missing.push(...unplannedShards(sharding).map((name) => `group ${name} is not founded yet`));
  if (goals.caughtUp) missing.push(...copiesBehind(nodes));
  if (missing.length > 0) return { done: false, state: missing.join("; ") };
  return { done: true, value: { groups, peers, shards, nodes } };
}

/**
 * Returns the state of a member in a group, according to the daemon that received the request. The member must have
 * applied `target`.
 */
export function peerState(node: ReachedNode, group: GroupStatus, wantedVoters: number, target = 0): PeerState {
  const { name, address, status, failure } = node;
  const identity = { name: name || node.id, address, group: group.group };
  if (status === null) return { ...identity, state: "failed", appliedIndex: null, lastError: failure };
  const own = status.groups.find((other) => other.group === group.group);
  if (own === undefined)
    return { ...identity, state: "forming", appliedIndex: null, lastError: "it has not joined yet" };
  const known = { ...identity, appliedIndex: own.appliedIndex };
  const isSpare = node.memberRole === "learner" && hasEnoughVoters(group, wantedVoters);
  if (node.memberRole !== "voter" && node.memberRole !== "standby" && !isSpare)
    return { ...known, state: "forming", lastError: `it is a ${node.memberRole}` };
  if (voterIds(own) !== voterIds(group)) return { ...known, state: "forming", lastError: "it knows other voters" };
  if (own.appliedIndex < target) {
    return { ...known, state: "forming", lastError: `it has applied ${own.appliedIndex} of ${target}` };
  }
  return { ...known, state: "formed", lastError: null };
}

/** Uses the report of each VM's owner, which is the first to know that a replica is out of sync. */
function copiesBehind(nodes: readonly ReachedNode[]): readonly string[] {
  const [first, ...others] = nodes
    .flatMap(({ id, status }) => status?.secondCopies.filter(({ ownerId }) => ownerId === id) ?? [])
    .filter(({ inSync, lacks }) => !inSync || lacks);
  if (first === undefined) return [];
  const why = first.inSync ? `cannot take over: its worker ${first.lacks}` : "is not in sync";
  return [`the replica of VM ${first.vm} ${why}${others.length > 0 ? `, and ${others.length} more` : ""}`];
}

const countOf = ({ members }: GroupStatus, wanted: string): number =>
  members.filter(({ role }) => role === wanted).length;

/** Returns true if the learners stay learners until a voter fails. */
function hasEnoughVoters(group: GroupStatus, wantedVoters: number): boolean {
  return wantedVoters > 0 && countOf(group, "voter") >= wantedVoters;
}

function missingOf(
  group: GroupStatus,
  { wantedVoters, sharding }: Pick<ClusterSurvey, "wantedVoters" | "sharding">,
  peers: readonly PeerState[],
  goals: WaitGoals,
): readonly string[] {
  const title = groupTitle(group.group, (sharding?.shards.length ?? 0) > 0);
  const spare = hasEnoughVoters(group, wantedVoters) ? countOf(group, "learner") : 0;
  const count = countOf(group, "voter") + spare;
  const missing: string[] = [];
  if (goals.leader && group.leaderId === "") missing.push(`${title} has no leader`);
  if (goals.formed !== null && count < goals.formed)
    missing.push(`${title} has ${count} of ${goals.formed} ${spare === 0 ? "voters" : "members"}`);
  if (goals.formed === null && !goals.caughtUp) return missing;
  const notFormed = peers.filter((peer) => peer.group === group.group && peer.state !== "formed");
  return [
    ...missing,
    ...notFormed.map(
      ({ name, address, state, lastError }) => `${name} at ${address} ${predicateOf(state)}: ${lastError}`,
    ),
  ];
}

const predicateOf = (state: PeerState["state"]): string =>
  state === "failed" ? "has failed" : `is ${peerStateWords[state]}`;

function missingOfShard(known: ShardHealth, nodes: readonly ReachedNode[], goals: WaitGoals): readonly string[] {
  const lacksLeader = goals.leader && known.leaderId === "";
  if (known.shard.state !== "open" || lacksLeader) return [shardSentence(known, nodes)];
  if (goals.formed === null && !goals.caughtUp) return [];
  return known.peers
    .filter(({ state }) => state !== "formed")
    .map(({ name, group, state, lastError }) => `${name} ${predicateOf(state)} in group ${group}: ${lastError}`);
}

function voterIds({ members }: GroupStatus): string {
  const ids = members.filter(({ role }) => role === "voter").map(({ id }) => id);
  return ids.sort().join(" ");
}

function goalText({ formed, leader, caughtUp }: WaitGoals): string {
  const goals = [
    formed !== null && `${formed} voters to be ready`,
    leader && "a leader",
    caughtUp && "all members to catch up",
  ];
  return goals.filter(Boolean).join(" and ");
}
