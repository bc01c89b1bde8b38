/** `cluster health`: asks every member once, and assesses the answers (row M10). */

import { UserError, exitStatus } from "../../../base/errors.ts";
import type { GroupStatus, NodeStatusResponse } from "../../../transport/messages.generated.ts";
import type { Answer } from "../../terminal/answer.ts";
import { checksOf, type MemberCheck, memberCheckText } from "../../views/check-view.ts";
import { leaderText } from "../../views/cluster/cluster-view.ts";
import { type ClusterSurvey, peerState } from "../../../client/cluster/cluster-wait.ts";
import {
  type Health,
  groupTitle,
  healthBy,
  isBusy,
  isShard,
  nameIn,
  type PeerState,
  peerStateWords,
  type ShardHealth,
  shardAdvice,
  shardHealth,
  shardSentence,
  verbFor,
} from "../../../client/cluster/shard-health.ts";
import { busyAdvice } from "../../views/kv/shard-view.ts";
import { bestReport, contactProblem, reportsOf } from "../../../client/cluster/member-contact.ts";
import { type TroubleCount, troubleLine } from "../../../client/monitoring/trouble-count.ts";
import type { ReachedNode } from "../../../client/cluster/node-survey.ts";
import { type Cell, renderTable } from "../../views/table.ts";

const exits: Readonly<Record<Health, number>> = {
  healthy: exitStatus.ok,
  degraded: exitStatus.failed,
  "no leader": exitStatus.noLeader,
  "no quorum": exitStatus.outcomeUnknown,
};
const order: readonly Health[] = ["healthy", "degraded", "no leader", "no quorum"];

interface GroupHealth {
  readonly group: GroupStatus;
  readonly health: Health;
  readonly voters: number;
  readonly answering: number;
  readonly peers: readonly PeerState[];
}

/**
 * Each member reports its own state. The least healthy group determines the health of the members. Without `troubles`,
 * the answer is only about them.
 */
export function clusterHealth(
  survey: ClusterSurvey,
  warnings: readonly string[] = [],
  troubles?: TroubleCount,
): { readonly answer: Answer; readonly exit: number } {
  const { nodes, sharding } = survey;
  const asked =
    nodes.find(({ status }) => (status?.groups.length ?? 0) > 0 && status?.clusterId !== "")?.status ?? null;
  if (asked === null)
    throw new UserError("NOT_INITIALIZED", "the daemon is not in a cluster", {
      next: "Run `blixard cluster init` or `blixard cluster join`.",
    });
  const groups = asked.groups
    .filter((group) => !isShard(group))
    .map((group) => groupHealth(bestReport(reportsOf(nodes, group)) ?? group, survey));
  const shards = (sharding?.shards ?? []).map((shard) => withContacts(shardHealth(shard, nodes), nodes));
  const peers = [...groups, ...shards].flatMap((group) => group.peers);
  const checks = checksOf(nodes);
  const ofTraces: Health = checks.some(({ state }) => state === "violation") ? "degraded" : "healthy";
  const health = [...groups, ...shards]
    .map((one) => one.health)
    .reduce((worst, one) => (order.indexOf(one) > order.indexOf(worst) ? one : worst), ofTraces);
  const all = [...warnings, ...duplicateWarnings(nodes)];
  return {
    answer: healthAnswer({ health, groups, shards, nodes, peers, checks, warnings: all, troubles }, asked),
    exit: health === "healthy" && hasFailure(troubles) ? exitStatus.failed : exits[health],
  };
}

function hasFailure(troubles: TroubleCount | undefined): boolean {
  return troubles !== undefined && troubles.down + troubles.unknown + troubles.failedBackups > 0;
}

function duplicateWarnings(nodes: readonly ReachedNode[]): readonly string[] {
  const duplicated = new Set(nodes.flatMap(({ status }) => status?.duplicatedIds ?? []));
  return [...duplicated].map(
    (id) =>
      `a second daemon has claimed to be ${nameIn(nodes, id)} in the last hour, and was refused. It has a copy of the data directory, with the keys of the node: find that machine, and turn it off`,
  );
}

function groupHealth(group: GroupStatus, { nodes, wantedVoters }: ClusterSurvey): GroupHealth {
  const isVoter = new Set(group.members.filter(({ role }) => role === "voter").map(({ id }) => id));
  const voters = isVoter.size;
  const reports = nodes
    .filter(({ id }) => isVoter.has(id))
    .flatMap(({ status }) => status?.groups.filter((own) => own.group === group.group) ?? []);
  const answering = reports.length;
  const term = Math.max(0, ...reports.map((own) => own.term));
  const following = reports.filter((own) => own.leaderId !== "" && own.term === term).length;
  const peers = nodes.map((node) => withContact(peerState(node, group, wantedVoters), group, nodes));
  const busy = [...isVoter].filter((id) => isBusy(nodes, id)).length;
  const health = healthBy({ voters, answering, following, busy }, peers.every(isFormed));
  return { group, health, voters, answering, peers };
}

function withContacts(shard: ShardHealth, nodes: readonly ReachedNode[]): ShardHealth {
  const { status, health } = shard;
  const peers = shard.peers.map((peer) => (status === null ? peer : withContact(peer, status, nodes)));
  return { ...shard, peers, health: health === "healthy" && !peers.every(isFormed) ? "degraded" : health };
}

/** Marks a member as failed if it answers but does not follow the leader. */
function withContact(peer: PeerState, group: GroupStatus, nodes: readonly ReachedNode[]): PeerState {
  const node = nodes.find(({ address }) => address === peer.address);
  const lastError = node === undefined ? null : contactProblem(node, group, nodes);
  return lastError === null ? peer : { ...peer, state: "failed", lastError };
}

const isFormed = ({ state }: PeerState): boolean => state === "formed";

interface ClusterState {
  readonly health: Health;
  readonly groups: readonly GroupHealth[];
  readonly shards: readonly ShardHealth[];
  readonly nodes: readonly ReachedNode[];
  readonly peers: readonly PeerState[];
  readonly checks: readonly MemberCheck[];
  readonly warnings: readonly string[];
  readonly troubles: TroubleCount | undefined;
}

function healthAnswer(
  { health, groups, shards, nodes, peers, checks, warnings, troubles }: ClusterState,
  { program, nextLevel }: NodeStatusResponse,
): Answer {
  const level = program?.level ?? 1;
  const hasShards = shards.length > 0;
  return {
    json: {
      health,
      level,
      groups: [
        ...groups.map((one) => ({
          group: one.group.group,
          health: one.health,
          leaderId: one.group.leaderId || null,
          voters: one.voters,
          answering: one.answering,
        })),
        ...shards.map((one) => shardJson(one, nodes)),
      ],
      peers,
      checks,
      warnings,
      troubles,
    },
    notes: [
      ...warnings.map((warning) => `warning: ${warning}`),
      // The health of the cluster includes that of its traces.
      ...groups.map((one) => groupSentence(hasShards ? one : { ...one, health }, hasShards, hasFailure(troubles))),
      ...shards.flatMap((one) => [shardSentence(one, nodes), shardAdvice(one, nodes) ?? []].flat()),
      ...[busyAdvice(nodes) ?? []].flat(),
      ...checks.map(memberCheckText),
      `the cluster is at level ${level}${nextLevel === "" ? "" : `; \`blixard cluster upgrade\` says what level ${level + 1} waits for`}`,
      ...(troubles === undefined ? [] : [troubleLine(troubles)]),
    ],
    text: (paint) =>
      renderTable<PeerState>(
        [
          { heading: "MEMBER", cell: ({ name }) => name },
          { heading: "ADDRESS", cell: ({ address }) => address },
          ...(hasShards ? [{ heading: "GROUP", cell: ({ group }: PeerState) => group }] : []),
          { heading: "STATE", cell: stateCell },
          { heading: "APPLIED", cell: ({ appliedIndex }) => appliedIndex, right: true },
          { heading: "WHY", cell: ({ lastError }) => lastError ?? "" },
        ],
        peers,
        paint,
      ),
  };
}

function groupSentence(
  { group, health, answering, voters }: GroupHealth,
  hasShards: boolean,
  isFailing: boolean,
): string {
  const isOnlyOfMembers = isFailing && !hasShards && health === "healthy";
  const verdict = isOnlyOfMembers
    ? "the members are ready"
    : `${groupTitle(group.group, hasShards)} ${verbFor(health)} ${health}`;
  return `${verdict}: ${answering} of ${voters} voters answer, leader ${leaderText(group)}`;
}

function shardJson(known: ShardHealth, nodes: readonly ReachedNode[]): object {
  const { shard, health, leaderId, voterIds, answering } = known;
  const identity = { group: shard.group, health, leaderId: leaderId || null };
  return { ...identity, voters: voterIds.length, answering, state: shard.state, next: shardAdvice(known, nodes) };
}

function stateCell({ state }: PeerState): Cell {
  return { text: peerStateWords[state], tone: state === "formed" ? "good" : state === "failed" ? "bad" : "warning" };
}
