/** Assesses each shard by what `meta` wants and what its members report (row M10). */

import type { GroupStatus, Sharding, ShardStatus } from "../../transport/messages.generated.ts";
import type { ReachedNode } from "./node-survey.ts";

/** From best to worst. `degraded`: the cluster works, but a member does not, or a trace violates the specification. */
export type Health = "healthy" | "degraded" | "no leader" | "no quorum";

/** The state of one member in one group. */
export interface PeerState {
  readonly name: string;
  readonly address: string;
  readonly group: string;
  readonly state: "forming" | "formed" | "failed";
  readonly appliedIndex: number | null;
  readonly lastError: string | null;
}

export interface ShardHealth {
  readonly shard: ShardStatus;
  /** The report of its leader, or else of the member that knows most. Null: no member answers. */
  readonly status: GroupStatus | null;
  /** Empty unless a majority of the voters follows this leader or is merely busy. */
  readonly leaderId: string;
  /** Those that vote at present. */
  readonly voterIds: readonly string[];
  readonly answering: number;
  readonly health: Health;
  readonly peers: readonly PeerState[];
}

export const isShard = ({ group }: Pick<GroupStatus, "group">): boolean => group.startsWith("shard-");

export const holdersOf = ({ voterIds, learnerIds, leavingIds }: ShardStatus): readonly string[] => [
  ...voterIds,
  ...learnerIds,
  ...leavingIds,
];

/** Returns the shards that are wanted and not planned yet, by name. */
export function unplannedShards(sharding: Sharding | null | undefined): readonly string[] {
  const { count = 0, shards = [] } = sharding ?? {};
  return Array.from({ length: count - shards.length }, (_, at) => `shard-${shards.length + at + 1}`);
}

export const nameIn = (nodes: readonly Pick<ReachedNode, "id" | "name">[], id: string): string =>
  nodes.find((node) => node.id === id)?.name || id;

const votersIn = ({ members }: GroupStatus): readonly string[] =>
  members.flatMap(({ id, role }) => (role === "voter" ? [id] : [])).sort();

/**
 * Returns whether a member has timed out although it is alive: a leader has just heard from it, or it is a leader from
 * which a follower has just heard.
 */
export function isBusy(nodes: readonly ReachedNode[], id: string): boolean {
  const node = nodes.find((one) => one.id === id);
  if (node?.status !== null || node.isLate !== true) return false;
  return nodes
    .flatMap(({ status }) => status?.groups ?? [])
    .some(({ leaderId, lagMs, members, electionTimeoutMs }) => {
      const silentMs = leaderId === id ? lagMs : members.find((member) => member.id === id)?.heardMs;
      return (silentMs ?? Infinity) <= electionTimeoutMs;
    });
}

/** How many voters a group has, and how many of them report, report the present leader, or are busy. */
export interface VoterCount {
  readonly voters: number;
  readonly answering: number;
  readonly following: number;
  readonly busy: number;
}

/** A busy voter counts towards the quorum. It counts as a follower, too, unless all that answer lack a leader. */
export function healthBy({ voters, answering, following, busy }: VoterCount, isWell: boolean): Health {
  if ((answering + busy) * 2 <= voters) return "no quorum";
  if ((following + busy) * 2 <= voters || (following === 0 && answering > 0)) return "no leader";
  return isWell ? "healthy" : "degraded";
}

/** Assesses a shard. Its members must have applied the log up to the index `target`. */
export function shardHealth(shard: ShardStatus, nodes: readonly ReachedNode[], target = 0): ShardHealth {
  const holders = nodes.filter(({ id }) => holdersOf(shard).includes(id));
  // Match by id, because a group that a recovery has replaced has the same name.
  const reportOf = (id: string): GroupStatus | undefined =>
    holders.find((node) => node.id === id)?.status?.groups.find((own) => isShard(own) && own.id === shard.id);
  const [status = null] = holders
    .flatMap(({ id }) => reportOf(id) ?? [])
    .filter(({ members }) => members.length > 0)
    .sort((a, b) => b.term - a.term || leads(b) - leads(a) || b.commitIndex - a.commitIndex);
  const voterIds = status === null ? shard.voterIds : votersIn(status);
  const reports = voterIds.flatMap((id) => reportOf(id) ?? []);
  const following = reports.filter(({ leaderId, term }) => leaderId !== "" && term === status?.term);
  const busy = voterIds.filter((id) => isBusy(nodes, id)).length;
  const leaderId = (following.length + busy) * 2 > voterIds.length ? (following[0]?.leaderId ?? "") : "";
  const peers = holders.map((node) => peerOf(shard, node, reportOf(node.id), voterIds, target));
  const isWell = peers.every(({ state }) => state === "formed");
  const count = { voters: voterIds.length, answering: reports.length, following: following.length, busy };
  const health = shard.state === "open" ? healthBy(count, isWell) : "no leader";
  return { shard, status, leaderId, voterIds, answering: reports.length, health, peers };
}

const leads = ({ role }: GroupStatus): number => Number(role === "leader");

function peerOf(
  shard: ShardStatus,
  { id, name, address, status, failure }: ReachedNode,
  own: GroupStatus | undefined,
  voterIds: readonly string[],
  target: number,
): PeerState {
  const identity = { name: name || id, address, group: shard.group, appliedIndex: own?.appliedIndex ?? null };
  const forming = (lastError: string): PeerState => ({ ...identity, state: "forming", lastError });
  if (status === null) return { ...identity, state: "failed", lastError: failure };
  if (shard.leavingIds.includes(id)) return forming("it is being replaced");
  if (own?.members.some((member) => member.id === id) !== true) return forming("it is not in the group yet");
  if (shard.voterIds.includes(id) && !voterIds.includes(id)) return forming("it does not vote yet");
  if (votersIn(own).join() !== voterIds.join()) return forming("it knows other voters");
  if (own.appliedIndex < target) return forming(`it has applied ${own.appliedIndex} of ${target}`);
  return { ...identity, state: "formed", lastError: null };
}

/** Returns the state of the shard in one line. */
export function shardSentence(
  { shard, health, leaderId, voterIds, answering }: ShardHealth,
  nodes: readonly ReachedNode[],
): string {
  const { group, state, founderId } = shard;
  if (state !== "open")
    return `group ${group} is being ${state === "founding" ? "founded" : "recovered"} by ${nameIn(nodes, founderId)}`;
  const verb = verbFor(health);
  const leader = leaderId !== "" ? nameIn(nodes, leaderId) : verb === "has" ? "none" : "not known";
  return `group ${group} ${verb} ${health}: ${answering} of ${voterIds.length} voters answer, leader ${leader}`;
}

export const verbFor = (health: Health): "has" | "is" => (health.startsWith("no ") ? "has" : "is");

/** Only a cluster with shards has several groups, so the users of other clusters never read the name `meta`. */
export const groupTitle = (group: string, hasShards: boolean): string => (hasShards ? `group ${group}` : "the cluster");

/** The words that people read for the state of a member. JSON has the keys. */
export const peerStateWords = { formed: "ready", forming: "not ready", failed: "failed" } as const;

/** Returns advice for an unhealthy shard; null if the shard is healthy or will recover by itself. */
export function shardAdvice({ shard, health, voterIds }: ShardHealth, nodes: readonly ReachedNode[]): string | null {
  const { group, state, founderId } = shard;
  const isOff = (id: string): boolean =>
    (nodes.find((node) => node.id === id)?.status ?? null) === null && !isBusy(nodes, id);
  const off = voterIds.filter(isOff).map((id) => nameIn(nodes, id));
  const recover = `\`blixard cluster recover --group ${group}\``;
  if (state === "recovering" && isOff(founderId))
    return `start ${nameIn(nodes, founderId)}; if it is lost for good, repeat ${recover}`;
  if (state !== "open")
    return `the keys of ${group} wait until it is open; \`blixard cluster wait --leader\` waits, too`;
  if (off.length === 0) return null;
  return health === "no quorum"
    ? `the keys of ${group} cannot be written: start ${off.join(" or ")}; if they are lost for good, see ${recover}`
    : `start ${off.join(" and ")}; after five minutes, ${group} takes another member instead, if there is one`;
}
