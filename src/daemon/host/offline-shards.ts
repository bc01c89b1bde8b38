/** Finds the shards of a stopped cluster in the data directories of its nodes. */

import { present } from "../../base/assert.ts";
import { UserError } from "../../base/errors.ts";
import {
  hasLaterBatch,
  openShardsIn,
  type GroupState,
  type GroupStates,
} from "../../core/state-machine/merged-shards.ts";
import { groupName, shardName } from "../../core/state-machine/model/kv/shard-layout.ts";
import type { ShardRecord } from "../../core/state-machine/model/kv/shard-record.ts";
import { getShard, holdersOf, layoutOf, listShards, shareOf } from "../../core/state-machine/state/shards.ts";
import type { ReplicatedState } from "../../core/state-machine/state/state.ts";
import type { GroupId, NodeId } from "../../core/raft/message.ts";
import { recoveryGap, type RecoveryState } from "../../core/member/recovery-state.ts";
import type { Storage } from "../../log-store/storage.ts";

/** How far the log of a group reaches in one directory. */
export interface StoredLog {
  readonly id: GroupId;
  readonly lastTerm: number;
  readonly lastIndex: number;
}

export interface NodeDirectory {
  readonly dataDir: string;
  readonly nodeId: NodeId;
  readonly logs: readonly StoredLog[];
}

/** `left`: the node is no member of the shard any more. `given up`: the shard has another group, or none. */
export interface GroupEvidence extends StoredLog {
  readonly group: string;
  readonly state: "member" | "left" | "given up";
}

/** Where a recovery takes the keys of a shard from. */
export interface ShardSource {
  readonly group: string;
  /** `outdated`: only nodes that have left the shard have it. `empty`: it was being recovered without keys. */
  readonly state: "found" | "outdated" | "missing" | "empty";
  /** The names of its members. */
  readonly members: readonly string[];
  readonly from: (StoredLog & { readonly dataDir: string }) | null;
  /** It has finished a batch over several shards that the other shards cannot get any more. */
  readonly hasLaterBatch: boolean;
}

/** The losses that an operator has accepted. */
export interface ShardLosses {
  /** Names of shards that may be missing. */
  readonly without?: readonly string[] | undefined;
  readonly acceptsOutdated?: boolean | undefined;
}

export interface FoundShards extends GroupStates {
  readonly latest: RecoveryState;
  readonly sources: readonly ShardSource[];
}

/** Returns a group with all entries of its log applied. */
export type ReadGroup = (directory: NodeDirectory, id: GroupId) => Promise<RecoveryState>;

/** Leaves out groups of which the node has no state: it had only begun to join them. */
export async function storedLogs(storage: Storage): Promise<readonly StoredLog[]> {
  return (await storage.load(() => {})).flatMap(({ group: id, applied, entries }) => {
    const { term: lastTerm, index: lastIndex } = entries.at(-1) ?? applied;
    return (id === shardName(0) ? lastIndex : applied.index) === 0 ? [] : [{ id, lastTerm, lastIndex }];
  });
}

/** Returns the groups that may have the keys of a shard, the best first. A recovery has two until it is over. */
function groupsOf({ group, source }: ShardRecord): readonly GroupId[] {
  return [group, source].flatMap((id) => id || []);
}

export function groupEvidence(meta: ReplicatedState, { nodeId, logs }: NodeDirectory): readonly GroupEvidence[] {
  return logs.map((log) => {
    const group = groupName(log.id);
    const record = meta.shards.get(group);
    if (group === shardName(0)) return { group, ...log, state: "member" };
    if (record === undefined || !groupsOf(record).includes(log.id)) return { group, ...log, state: "given up" };
    return { group, ...log, state: holdersOf(record).includes(nodeId) ? "member" : "left" };
  });
}

/** Returns the copies of a group, the most up-to-date log first. Equal logs keep the order of `all`. */
function copiesOf(all: readonly NodeDirectory[], id: GroupId) {
  return all
    .flatMap((directory) => directory.logs.filter((log) => log.id === id).map((log) => ({ directory, log })))
    .sort(({ log: one }, { log: other }) => other.lastTerm - one.lastTerm || other.lastIndex - one.lastIndex);
}

/**
 * Reads the latest copy of each shard. `meta` is that of the first directory. Another one may have a later `meta`,
 * which knows better which groups count, and which batches were committed. Returns null if there are no shards.
 */
export async function findShards(
  meta: RecoveryState,
  all: readonly NodeDirectory[],
  read: ReadGroup,
): Promise<FoundShards | null> {
  const [best] = copiesOf(all, shardName(0));
  const latest = best === undefined || best.directory === all[0] ? meta : await read(best.directory, best.log.id);
  if (meta.state.layout.size + latest.state.layout.size === 0) return null;
  const nameOf = (node: NodeId): string => latest.members.find(({ id }) => id === node)?.name ?? node;
  let { count } = layoutOf(latest.state);
  let lastIndex = latest.lastIndex;
  const shards: GroupState[] = [];
  const sources: ShardSource[] = [];
  // A shard that `meta` shows as being founded may have opened since, and its parent may have deleted the keys.
  for (let shard = 1; shard <= Math.max(count, listShards(latest.state).length); shard += 1) {
    const record = getShard(latest.state, shard);
    const holders = record === undefined ? [] : holdersOf(record);
    const copies = (record === undefined ? [] : groupsOf(record)).flatMap((id) => copiesOf(all, id));
    const [copy] = copies;
    const about = { group: shardName(shard), members: holders.map(nameOf) };
    if (copy === undefined) {
      if (shard > count) break;
      sources.push({ ...about, state: record?.source === "" ? "empty" : "missing", from: null, hasLaterBatch: false });
      // The last index of the missing shard is unknown, so skip ahead by `recoveryGap`.
      lastIndex = Math.max(lastIndex, (record?.indexes?.opened ?? latest.lastIndex) + recoveryGap);
      continue;
    }
    const found = await read(copy.directory, copy.log.id);
    const share = present(shareOf(found.state), "the rows of a shard say which keys it has");
    count = Math.max(count, shard, openShardsIn(share));
    shards.push(found);
    const state = copies.some(({ directory }) => holders.includes(directory.nodeId)) ? "found" : "outdated";
    const from = { dataDir: copy.directory.dataDir, ...copy.log };
    sources.push({ ...about, state, from, hasLaterBatch: hasLaterBatch(latest, share) });
  }
  const layout = { ...layoutOf(latest.state), count };
  return { meta: { ...meta, lastIndex: Math.max(meta.lastIndex, lastIndex) }, latest, layout, shards, sources };
}

/** Throws if a recovery would lose keys that the operator has not given up. */
export function requireShards(sources: readonly ShardSource[], { without = [], acceptsOutdated }: ShardLosses): void {
  const needless = without.find((name) => !sources.some(({ group, state }) => group === name && state === "missing"));
  if (needless !== undefined)
    throw new UserError("INVALID_ARGUMENT", `${JSON.stringify(needless)} is not one of the missing shards`, {
      next: "Nothing was changed. Leave it out of --without-shard.",
    });
  const missing = sources.filter(({ group, state }) => state === "missing" && !without.includes(group));
  const outdated = sources.filter(({ state }) => state === "outdated" && acceptsOutdated !== true);
  const named = (some: readonly ShardSource[]): string =>
    some.map(({ group, members }) => `${group} (members: ${members.join(", ") || "not known"})`).join(", ");
  const another = "Nothing was changed. Name the data directory of a member with --shards-from.";
  if (missing[0] !== undefined)
    throw new UserError("NOT_FOUND", `no directory has the keys of ${named(missing)}`, {
      group: missing[0].group,
      next: `${another} If all are lost, restore a backup, or give up these keys with ${missing.map(({ group }) => `--without-shard ${group}`).join(" ")}.`,
    });
  if (outdated[0] !== undefined)
    throw new UserError("WRONG_STATE", `only nodes that have left it have the keys of ${named(outdated)}`, {
      group: outdated[0].group,
      next: `${another} With --accept-outdated, the keys are as they were when the node left.`,
    });
}
