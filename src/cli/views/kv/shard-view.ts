/** The groups of a cluster with shards as answers. */

import type { GroupStatus, Sharding } from "../../../transport/messages.generated.ts";
import { formatBytes } from "../../../client/values/size.ts";
import type { Answer } from "../../terminal/answer.ts";
import type { Paint } from "../../terminal/paint.ts";
import {
  type Health,
  holdersOf,
  nameIn,
  shardAdvice,
  unplannedShards,
  isBusy,
} from "../../../client/cluster/shard-health.ts";
import type { ShardSurvey } from "../../../client/cluster/shard-survey.ts";
import { type Cell, renderTable } from "../table.ts";
import type { ReachedNode } from "../../../client/cluster/node-survey.ts";

/** A group for programs. Unknown values are null. */
export interface GroupRow {
  readonly group: string;
  /** The id of the Raft group, as traces show it. */
  readonly id: string | null;
  readonly state: string;
  readonly health: Health | null;
  readonly leaderId: string | null;
  readonly preferredId: string | null;
  readonly voterIds: readonly string[];
  readonly learnerIds: readonly string[];
  readonly leavingIds: readonly string[];
  readonly term: number | null;
  readonly appliedIndex: number | null;
  readonly keys: number | null;
  readonly bytes: number | null;
}

const nothing = {
  id: null,
  health: null,
  leaderId: null,
  preferredId: null,
  voterIds: [],
  learnerIds: [],
  leavingIds: [],
};

function figuresOf(status: GroupStatus | null) {
  const { term = null, appliedIndex = null, tree } = status ?? {};
  return { term, appliedIndex, keys: tree?.keys ?? null, bytes: tree?.bytes ?? null };
}

function shardRows({ cluster, shards }: ShardSurvey): readonly GroupRow[] {
  return [
    ...shards.map(({ shard: { group, id, state, preferredId, voterIds, learnerIds, leavingIds }, ...known }) => ({
      group,
      id: id || null,
      state,
      health: known.health,
      leaderId: known.leaderId || null,
      preferredId: preferredId || null,
      voterIds,
      learnerIds,
      leavingIds,
      ...figuresOf(known.status),
    })),
    ...unplannedShards(cluster.sharding).map((group) => ({ group, ...nothing, state: "wanted", ...figuresOf(null) })),
  ];
}

/** Returns `meta` and the shards. */
export function groupRows(survey: ShardSurvey): readonly GroupRow[] {
  const { group: meta } = survey.cluster;
  if (meta === null) return shardRows(survey);
  const idsOf = (votes: boolean): readonly string[] =>
    meta.members.filter(({ role }) => role.startsWith("voter") === votes).map(({ id }) => id);
  const own = {
    group: meta.group,
    ...nothing,
    id: meta.group,
    state: "open",
    leaderId: meta.leaderId || null,
    preferredId: meta.members.find(({ preferred }) => preferred)?.id ?? null,
    voterIds: idsOf(true),
    learnerIds: idsOf(false),
    ...figuresOf(meta),
  };
  return [own, ...shardRows(survey)];
}

export function groupTable(rows: readonly GroupRow[], { cluster }: ShardSurvey, paint: Paint): string {
  const members = cluster.group?.members ?? [];
  const names = (ids: readonly string[]): Cell =>
    ids
      .map((id) => nameIn(members, id))
      .sort()
      .join(",") || null;
  const leaving = { heading: "LEAVING", cell: ({ leavingIds }: GroupRow) => names(leavingIds) };
  return renderTable<GroupRow>(
    [
      { heading: "GROUP", cell: ({ group }) => group },
      { heading: "STATE", cell: stateCell },
      { heading: "KEYS", cell: ({ keys }) => keys, right: true },
      { heading: "SIZE", cell: ({ bytes }) => (bytes === null ? null : formatBytes(bytes)), right: true },
      { heading: "LEADER", cell: ({ leaderId }) => (leaderId === null ? "none" : nameIn(members, leaderId)) },
      { heading: "VOTERS", cell: ({ voterIds }) => names(voterIds) },
      { heading: "LEARNERS", cell: ({ learnerIds }) => names(learnerIds) },
      ...(rows.some(({ leavingIds }) => leavingIds.length > 0) ? [leaving] : []),
    ],
    rows,
    paint,
  );
}

function stateCell({ state, health }: GroupRow): Cell {
  if (state !== "open") return { text: state, tone: "warning" };
  if (health === null || health === "healthy") return state;
  return { text: `open, ${health}`, tone: health === "degraded" ? "warning" : "bad" };
}

export function shardNotes({ shards, nodes }: ShardSurvey): readonly string[] {
  return [...shards.map((shard) => shardAdvice(shard, nodes)), busyAdvice(nodes)].flatMap((note) => note ?? []);
}

/** `cluster shards`. */
export function shardsShown(survey: ShardSurvey): Answer {
  const { sharding } = survey.cluster;
  const shards = shardRows(survey);
  const { count = 0, depth = 1, voters = 0 } = sharding ?? {};
  const by = depth === 1 ? "their top directory" : `the first ${depth} segments of their names`;
  return {
    json: { count, depth, voters: voters || null, shards },
    text: (paint) => (count === 0 ? "no shards: every member has all keys" : groupTable(shards, survey, paint)),
    notes: [...(count > 1 ? [`keys are divided by ${by}`] : []), ...shardNotes(survey)],
  };
}

/** Returns the names of the groups of a member. */
export function groupsOfMember(sharding: Sharding, id: string): readonly string[] {
  return ["meta", ...sharding.shards.filter((shard) => holdersOf(shard).includes(id)).map(({ group }) => group)];
}

/** Returns what to do about busy members; null if there is none. */
export function busyAdvice(nodes: readonly ReachedNode[]): string | null {
  const names = nodes.filter(({ id }) => isBusy(nodes, id)).map(({ id }) => nameIn(nodes, id));
  if (names.length === 0) return null;
  return `${names.join(" and ")} did not answer in time, but other members are in contact; give more time with --timeout`;
}
