/** The cluster and its groups as answers. They come from the committed configuration only (row M9). */

import type {
  ClusterStatusResponse,
  GroupStatus,
  MemberStatus,
  Sharding,
} from "../../../transport/messages.generated.ts";
import type { Answer } from "../../terminal/answer.ts";
import { formatDuration } from "../../../client/values/duration.ts";
import { freshnessJson, freshnessNotes } from "../freshness.ts";
import { type Choice, chosenRows, type Listing, renderListing, withoutColumn } from "../listing.ts";
import { type Cell, renderFields } from "../table.ts";
import { isShard, nameIn, type PeerState } from "../../../client/cluster/shard-health.ts";
import type { ShardSurvey } from "../../../client/cluster/shard-survey.ts";
import { groupRows, groupsOfMember, groupTable, shardNotes } from "../kv/shard-view.ts";
import type { Paint } from "../../terminal/paint.ts";
import type { FormedCluster } from "../../../client/cluster/cluster-wait.ts";

export function clusterStatus(survey: ShardSurvey): Answer {
  const { clusterId, epoch, level, group, freshness, sharding } = survey.cluster;
  const groups = sharding && groupRows(survey);
  return {
    json: {
      clusterId: clusterId || null,
      epoch,
      level: level || 1,
      group: group && groupJson(group),
      ...(groups && { groups }),
      freshness: freshnessJson(freshness),
    },
    notes: [...freshnessNotes(freshness), ...jointNotes(group?.joint ?? false), ...shardNotes(survey)],
    text: (paint) => {
      const head: readonly (readonly [string, Cell])[] = [
        ["cluster", clusterId || "none"],
        ["epoch", epoch > 1 ? epoch : null],
        ["level", level || 1],
        ...(group === null ? [] : groupFields(group)),
      ];
      const tables = [group && memberTable(group, paint, sharding), groups && groupTable(groups, survey, paint)];
      return [renderFields(head, paint), ...tables].filter((part) => typeof part === "string").join("\n\n");
    },
  };
}

export function clusterMembers(
  { clusterId, group, freshness, sharding }: ClusterStatusResponse,
  choice: Choice = {},
  lags?: MemberLags,
): Answer {
  const { configurationIndex = 0, joint = false } = group ?? {};
  const listing = memberListing(group?.leaderId ?? "", lags, sharding);
  const members = chosenRows(listing, group?.members ?? [], choice);
  return {
    json: {
      clusterId: clusterId || null,
      configurationIndex,
      joint,
      members: members.map((one) => ({
        ...memberJson(one),
        ...(lags && { lagMs: lags.get(one.id) ?? null }),
        ...(sharding && { groups: groupsOfMember(sharding, one.id) }),
      })),
      freshness: freshnessJson(freshness),
    },
    notes: [...freshnessNotes(freshness), ...jointNotes(joint)],
    text: (paint) =>
      renderListing(listing, members, sharding ? choice : withoutColumn(listing, choice, "groups"), paint),
  };
}

/** Groups with all of their indices, for debugging of consensus. */
export function raftStatus(groups: readonly GroupStatus[]): Answer {
  return {
    json: { groups: groups.map(groupJson) },
    text: (paint) =>
      groups
        .map((group) => {
          const fields = [["group", group.group] as const, ...groupFields(group)];
          return `${renderFields(fields, paint)}\n\n${memberTable(group, paint)}`;
        })
        .join("\n\n"),
  };
}

/** Returns a group for programs. A missing leader is null, never 0 or ""; an unknown role is `unknown`. */
export function groupJson(group: GroupStatus): Record<string, unknown> {
  const { role, leaderId, leaderAddress, digest, members, preferredRegion, id, tree, ...rest } = group;
  return {
    ...rest,
    ...(isShard(group) && { id, tree }),
    role: role || "unknown",
    leaderId: leaderId || null,
    leaderAddress: leaderAddress || null,
    digest: digest || null,
    preferredRegion: preferredRegion || null,
    members: members.map(memberJson),
  };
}

/** Returns the name and address of the leader, or `none`. */
export function leaderText({ leaderId, leaderAddress, members }: GroupStatus): string {
  if (leaderId === "") return "none";
  const leader = members.find(({ id }) => id === leaderId);
  const address = leaderAddress || leader?.address;
  return [leader?.name || leaderId, address && `at ${address}`].filter(Boolean).join(" ");
}

function groupFields(group: GroupStatus): readonly (readonly [string, Cell])[] {
  const leader = leaderText(group);
  return [
    ["leader", group.leaderId === "" ? { text: leader, tone: "bad" } : leader],
    ["role here", group.role || "unknown"],
    ["term", group.term],
    ["log", `${group.firstLogIndex} to ${group.lastLogIndex}`],
    ["commit", group.commitIndex],
    ["applied", group.appliedIndex],
    ["lag", group.lagMs == null ? null : formatDuration(group.lagMs)],
    ["leader's region", group.preferredRegion || null],
    ["members changed", `in log entry ${group.configurationIndex}`],
    ["digest", group.digest || null],
  ];
}

/** The lag that each member reports, by its id. */
export type MemberLags = ReadonlyMap<string, number | null>;

/** The columns of `cluster members`. */
export function memberListing(leaderId: string, lags?: MemberLags, sharding?: Sharding | null): Listing<MemberStatus> {
  const lagOf = ({ id }: MemberStatus): number | null => lags?.get(id) ?? null;
  return {
    what: "member",
    columns: {
      name: { cell: ({ name }) => name },
      role: { cell: (member) => roleCell(member, leaderId) },
      address: { cell: ({ address }) => address },
      data: { cell: ({ dataAddress }) => dataAddress || null },
      match: { cell: ({ matchIndex }) => matchIndex, right: true },
      heard: {
        cell: ({ heardMs }) => (heardMs === null ? null : `${formatDuration(heardMs)} ago`),
        sortBy: ({ heardMs }) => heardMs,
        right: true,
      },
      region: { cell: ({ region }) => region || null },
      lag: {
        cell: (one) => (lagOf(one) === null ? null : formatDuration(lagOf(one) ?? 0)),
        sortBy: lagOf,
        right: true,
      },
      groups: { cell: ({ id }) => (sharding ? groupsOfMember(sharding, id).join(",") : "meta") },
      id: { cell: ({ id }) => id },
    },
    usual: (members) => [
      "name",
      "role",
      "address",
      ...(members.some(({ dataAddress }) => dataAddress) ? ["data"] : []),
      ...(members.some(({ region }) => region) ? ["region"] : []),
      "match",
      "heard",
      ...(lags === undefined ? [] : ["lag"]),
      ...(sharding ? ["groups"] : []),
    ],
    filters: ["name", "role", "address", "region", "id"],
  };
}

function memberTable({ members, leaderId }: GroupStatus, paint: Paint, sharding?: Sharding | null): string {
  return renderListing(memberListing(leaderId, undefined, sharding), members, {}, paint) ?? "";
}

function roleCell({ id, role, preferred }: MemberStatus, leaderId: string): Cell {
  const text = `${role || "unknown"}${preferred ? ", preferred" : ""}`;
  return id === leaderId ? { text: `${text}, leader`, tone: "good" } : text;
}

function jointNotes(joint: boolean): readonly string[] {
  return joint
    ? ["a change of several members is under way: the voters before it and those after it must both agree"]
    : [];
}

function memberJson({
  id,
  name,
  address,
  role,
  preferred,
  matchIndex,
  heardMs,
  region,
  dataAddress,
}: MemberStatus): Record<string, unknown> {
  const optional = { ...(region && { region }), ...(dataAddress && { dataAddress }) };
  return { id, name, address, role: role || "unknown", preferred, matchIndex, heardMs, ...optional };
}

export function formedAnswer({ groups, peers, shards, nodes }: FormedCluster): Answer {
  const formedOf = (group: string, all: readonly PeerState[]): number =>
    all.filter((peer) => peer.group === group && peer.state === "formed").length;
  const ofShards = shards.map(({ shard: { group }, leaderId, status }) => {
    return { group, leaderId, term: status?.term ?? 0, configurationIndex: status?.configurationIndex ?? 0 };
  });
  return {
    json: {
      groups: [...groups, ...ofShards].map(({ group, leaderId, term, configurationIndex }) => ({
        group,
        leaderId: leaderId || null,
        term,
        configurationIndex,
      })),
      peers: [...peers, ...shards.flatMap((shard) => shard.peers)],
    },
    text: () =>
      [
        ...groups.map(
          (group) =>
            `${shards.length > 0 ? `group ${group.group}: ` : ""}${formedOf(group.group, peers)} of ${group.members.length} members are ready, leader ${leaderText(group)}`,
        ),
        ...shards.map(
          ({ shard: { group }, peers: own, leaderId }) =>
            `group ${group}: ${formedOf(group, own)} of ${own.length} members are ready, leader ${nameIn(nodes, leaderId) || "none"}`,
        ),
      ].join("\n"),
  };
}
