/** What the leader of `meta` does next for its shards: founds them, and chooses their members and leaders (row G4). */

import { preferredRegionOf, regionOf } from "../state-machine/decisions/cluster/region.ts";
import type { NodeId } from "../state-machine/model/records.ts";
import { parentOf } from "../state-machine/model/kv/shard-layout.ts";
import type { ShardCommand, ShardMembers, ShardRecord } from "../state-machine/model/kv/shard-record.ts";
import { wantedVoters } from "../state-machine/state/query.ts";
import { getShard, listShards, wantedLayout } from "../state-machine/state/shards.ts";
import type { ReplicatedState } from "../state-machine/state/state.ts";
import { isVoter, members, type Configuration } from "../raft/configuration.ts";
import { heardWithinMs, replacedAfterMs, zoneOf } from "./voter-plan.ts";

/** What the leader knows. */
export interface ClusterView {
  readonly meta: ReplicatedState;
  readonly configuration: Configuration;
  readonly leader: NodeId;
  readonly silentMs: (node: NodeId) => number;
}

/** How long the founding of a shard or a removal waits for a silent node. Short, because a client is waiting. */
export const waitsForNodeMs = 10_000;

export function nextShardCommand(view: ClusterView): ShardCommand | null {
  const shards = listShards(view.meta);
  const founded = shards.filter(({ founder }) => founder !== null);
  const [again = null] = founded.flatMap((shard) => planAgain(view, shard) ?? []);
  if (founded.length > 0) return again;
  const isCalm = shards.every(({ leaving }) => leaving.length === 0);
  for (const shard of shards) {
    const wanted = nextMembers(view, shard, isCalm);
    const isSame = JSON.stringify([wanted.voters, wanted.learners]) === JSON.stringify([shard.voters, shard.learners]);
    if (wanted.voters.length > 0 && (!isSame || wanted.preferred !== shard.preferred))
      return { kind: "shard-move", shard: shard.shard, since: shard.changedIndex, ...wanted };
  }
  return shards.length < wantedLayout(view.meta).count ? plan(view, shards.length + 1, undefined) : null;
}

/** Returns the members that may stay in shards. */
function available({ meta, configuration }: ClusterView): readonly NodeId[] {
  const { retiring } = wantedLayout(meta);
  return members(configuration).flatMap(({ id }) => (retiring.includes(id) ? [] : [id]));
}

const heard = (view: ClusterView): readonly NodeId[] =>
  available(view).filter((id) => view.silentMs(id) < heardWithinMs);

const votersWanted = ({ meta }: ClusterView): number => wantedLayout(meta).voters || wantedVoters(meta).count;

function planAgain(view: ClusterView, now: ShardRecord): ShardCommand | null {
  const isLost = (id: NodeId): boolean => !available(view).includes(id) || view.silentMs(id) >= waitsForNodeMs;
  const needed = now.source === undefined && now.founder !== null ? [now.founder, ...now.voters] : now.voters;
  // A recovery of the parent may have chosen other voters than the plan knew.
  const parent = now.source === undefined ? getShard(view.meta, parentOf(now.shard)) : undefined;
  const lacksKeys = parent?.founder === null && !parent.voters.includes(now.founder ?? "");
  return now.voters.length === 0 || needed.some(isLost) || lacksKeys ? plan(view, now.shard, now) : null;
}

/** The founder must have the keys: as a voter of the parent, or as the survivor that a recovery has chosen. */
function plan(view: ClusterView, shard: number, now: ShardRecord | undefined): ShardCommand | null {
  const voters = filledUp(view, shard, [], votersWanted(view));
  const parent = getShard(view.meta, parentOf(shard));
  const able = heard(view).filter((id) => parent?.voters.includes(id) ?? true);
  const preferred = preferredOf(view, shard, voters, null);
  const founder =
    now?.source === undefined
      ? [preferred, ...voters, ...able].find((id) => id !== null && able.includes(id))
      : now.founder;
  if (founder == null || voters.length === 0) return null;
  const learners = learnersOf(view, shard, voters, []);
  return { kind: "shard-plan", shard, since: now?.changedIndex ?? 0, founder, voters, learners, preferred };
}

function nextMembers(view: ClusterView, now: ShardRecord, mayBalance: boolean): ShardMembers {
  const { shard } = now;
  const { isHeld } = wantedVoters(view.meta);
  const count = votersWanted(view);
  const present = now.voters.filter((id) => available(view).includes(id));
  // An operator waits for the removal of a member, so its successor must answer.
  const isAwaited = now.leaving.some((id) => wantedLayout(view.meta).retiring.includes(id));
  const failed = isHeld
    ? []
    : present.filter((id) => view.silentMs(id) >= (isAwaited ? waitsForNodeMs : replacedAfterMs));
  const kept = present.filter((id) => !failed.includes(id));
  const chosen = kept.length > count ? kept.toSorted((one, other) => silence(view, one) - silence(view, other)) : kept;
  // Otherwise a voter that has failed stays if nobody can take its place.
  const filled = [...filledUp(view, shard, chosen, count), ...(isAwaited ? [] : failed)].slice(0, count);
  const isSame = filled.length === now.voters.length && filled.every((id) => now.voters.includes(id));
  const voters = !isSame ? filled : mayBalance && !isHeld ? balanced(view, now) : now.voters;
  const isPinned = now.isPinned && voters.includes(now.preferred ?? "");
  const preferred = isPinned ? now.preferred : preferredOf(view, shard, voters, now.preferred);
  return { voters, learners: learnersOf(view, shard, voters, now.learners), preferred };
}

const silence = (view: ClusterView, id: NodeId): number => Number(view.silentMs(id) >= heardWithinMs);

const othersOf = ({ meta }: ClusterView, shard: number): readonly ShardRecord[] =>
  listShards(meta).filter((other) => other.shard !== shard);

/**
 * Returns what speaks against a node as a further voter, the worst first: a region without voters of `meta`, VMs that
 * share its memory, voters in its zone, other shards, and a vote in `meta`.
 */
function costOf(view: ClusterView, shard: number, voters: readonly NodeId[], id: NodeId): readonly number[] {
  const { meta, configuration } = view;
  return [
    Number(configuration.voters.every((voter) => regionOf(meta, voter.id) !== regionOf(meta, id))),
    Number((meta.usage.get(id)?.vms ?? 0) > 0),
    voters.filter((voter) => zoneOf(meta, voter) === zoneOf(meta, id)).length,
    othersOf(view, shard).filter((other) => other.voters.includes(id)).length,
    Number(isVoter(configuration, id)),
  ];
}

const compare = (one: readonly number[], other: readonly number[]): number =>
  one.map((cost, at) => cost - (other[at] ?? 0)).find((difference) => difference !== 0) ?? 0;

function bestOf(view: ClusterView, shard: number, voters: readonly NodeId[], among: readonly NodeId[]) {
  const costs = among.filter((id) => !voters.includes(id)).map((id) => ({ id, cost: costOf(view, shard, voters, id) }));
  return costs.sort((one, other) => compare(one.cost, other.cost))[0];
}

function filledUp(view: ClusterView, shard: number, first: readonly NodeId[], count: number): readonly NodeId[] {
  const voters = [...first];
  while (voters.length < count) {
    const best = bestOf(view, shard, voters, heard(view));
    if (best === undefined) break;
    voters.push(best.id);
  }
  return voters;
}

/** Exchanges one voter for a node that is as good, and in at least two shards fewer. */
function balanced(view: ClusterView, { shard, voters, isPinned, preferred }: ShardRecord): readonly NodeId[] {
  if (listShards(view.meta).length === 1 || voters.some((id) => silence(view, id) > 0)) return voters;
  const spare = heard(view).filter((id) => !voters.includes(id));
  for (const voter of voters.filter((id) => !isPinned || id !== preferred)) {
    const rest = voters.filter((id) => id !== voter);
    const best = bestOf(view, shard, rest, spare);
    const cost = costOf(view, shard, rest, voter);
    if (best === undefined || compare(best.cost.slice(0, 3), cost) > 0) continue;
    if ((best.cost[3] ?? 0) < (cost[3] ?? 0)) return [...rest, best.id];
  }
  return voters;
}

/** Each region without a voter gets a learner, so that its programs read locally. */
function learnersOf(view: ClusterView, shard: number, voters: readonly NodeId[], now: readonly NodeId[]): NodeId[] {
  const region = (id: NodeId): string => regionOf(view.meta, id);
  const lacking = new Set(available(view).map(region));
  for (const served of ["", ...voters.map(region)]) lacking.delete(served);
  return [...lacking].sort().flatMap((name) => {
    const present = now.find((id) => region(id) === name && available(view).includes(id));
    if (present !== undefined && view.silentMs(present) < replacedAfterMs) return [present];
    const there = heard(view).filter((id) => region(id) === name);
    return bestOf(view, shard, voters, there)?.id ?? present ?? [];
  });
}

/** Spreads the leaders of several shards, inside the preferred region if it has a voter. */
function preferredOf(view: ClusterView, shard: number, voters: readonly NodeId[], now: NodeId | null): NodeId | null {
  const { meta, leader } = view;
  const region = preferredRegionOf(meta);
  if (region === "" && wantedLayout(meta).count === 1) return null;
  const working = voters.filter((id) => view.silentMs(id) < replacedAfterMs);
  const near = working.filter((id) => region !== "" && regionOf(meta, id) === region);
  const cost = (id: NodeId): readonly number[] => [
    othersOf(view, shard).filter(({ preferred }) => preferred === id).length,
    Number(id !== now),
    Number(id === leader),
  ];
  return (near.length > 0 ? near : working).toSorted((one, other) => compare(cost(one), cost(other)))[0] ?? null;
}
