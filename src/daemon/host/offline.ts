/** Operations on the data directory of a stopped daemon: recovery from a lost quorum, and restoring a backup. */

import { randomUUID } from "node:crypto";
import { present } from "../../base/assert.ts";
import { UserError } from "../../base/errors.ts";
import { isLoopback } from "../../base/loopback-address.ts";
import type { Member } from "../../core/raft/configuration.ts";
import { pinnedTo } from "../../core/state-machine/decisions/failover/pinning.ts";
import { mayHaveData } from "../../core/state-machine/decisions/disks/local-volume.ts";
import { listVms, listWorkers } from "../../core/state-machine/state/query.ts";
import { type LackingCredential, lackingCredentials } from "../../core/state-machine/state/omitted-credentials.ts";
import { isOnCephPool, listCephPools } from "../../core/state-machine/state/ceph-volumes.ts";
import { nodeSubject } from "../../core/state-machine/model/access/credential-record.ts";
import { lastLevel, levelOf, newestLevel } from "../../core/state-machine/model/level.ts";
import { mergedShards, type GroupStates } from "../../core/state-machine/merged-shards.ts";
import { shardName } from "../../core/state-machine/model/kv/shard-layout.ts";
import { layoutOf } from "../../core/state-machine/state/shards.ts";
import { digest, stateFromRows } from "../../core/state-machine/state/state.ts";
import { levelIn } from "../../core/member/entry-level.ts";
import { foundCluster, recoveryGap, recoveryStateOf, type RecoveryState } from "../../core/member/recovery-state.ts";
import { hasDatabase } from "../../log-store/sqlite.ts";
import type { FencedStorage, Row, Storage, StoredIdentity } from "../../log-store/storage.ts";
import { fallBack } from "../../base/os/expected-errors.ts";
import { parseAddress } from "../../transport/address.ts";
import type { BackupHead } from "../services/backups/backup-head.ts";
import { openKeys } from "./connections.ts";
import { endOutdatedVms } from "./end-vms.ts";
import { loadGroup } from "./load-group.ts";
import { formatOf, openStorageIn } from "./node-storage.ts";
import { openTrace } from "./node-traces.ts";
import { findShards, groupEvidence, requireShards, storedLogs } from "./offline-shards.ts";
import type { FoundShards, GroupEvidence, NodeDirectory, ShardLosses, ShardSource } from "./offline-shards.ts";
import { askMember, type OtherMember } from "./other-members.ts";
import { storedSecurity } from "./stored-security.ts";

export { type OtherMember, requireShards, type ShardSource };

/** Contents of a data directory, so that an operator can choose the best one for a recovery. */
export interface Evidence {
  readonly dataDir: string;
  readonly name: string;
  readonly nodeId: string;
  readonly clusterId: string;
  readonly epoch: number;
  readonly group: string;
  readonly currentTerm: number;
  readonly lastIndex: number;
  readonly lastTerm: number;
  readonly appliedIndex: number;
  readonly doubtful: number;
  readonly configurationIndex: number;
  readonly digest: string;
  readonly members: readonly {
    readonly id: string;
    readonly name: string;
    readonly address: string;
    readonly role: string;
  }[];
  /** All groups of which the directory has files, `meta` first. */
  readonly groups: readonly GroupEvidence[];
  /** The cluster has asked for shards. */
  readonly isSharded: boolean;
  /** A recovery of this directory was interrupted. */
  readonly isUnfinished: boolean;
  /** The node has learned that it was rolled back, or that it is a copy. */
  readonly isOld: boolean;
  /** The node would vote if it was started. */
  readonly isVoting: boolean;
}

/** Result of a recovery or a restore. */
export interface Founded {
  readonly dataDir: string;
  readonly name: string;
  readonly nodeId: string;
  readonly clusterId: string;
  readonly epoch: number;
  readonly index: number;
  readonly term: number;
  /** The VMs that may still run on former members, because no lease ends them. */
  readonly bound: readonly { readonly worker: string; readonly vms: readonly string[] }[];
  /** The names of all other workers. Lost entries may have pinned more VMs to them. */
  readonly formerWorkers: readonly string[];
  /** The VMs that have their disks on former members. */
  readonly disks: readonly { readonly worker: string; readonly vms: readonly string[] }[];
  /** The Ceph pools, which stay unused until an admin confirms them. Only if there are some. */
  readonly unconfirmedPools?: readonly string[];
  /** What a backup in clear has left out. Only if there is something. */
  readonly lackingCredentials?: readonly LackingCredential[];
  /** Only if the cluster had shards. */
  readonly merged?: Merged;
}

/** What has become of the shards. */
export interface Merged {
  readonly shards: number;
  readonly keys: number;
  /** The last entry of `meta` that the state includes. */
  readonly metaIndex: number;
  /** The new limit of the tree. Null: it has not changed. */
  readonly raisedLimitMib: number | null;
  /** Only after a recovery. */
  readonly sources?: readonly ShardSource[];
}

export interface ShardChoice extends ShardLosses {
  /** Data directories of other nodes. */
  readonly from?: readonly string[];
}

const pageRows = 2_000;
const traceRotateBytes = 64 * 1024 * 1024;

/** Reads the contents of a directory without changing it. */
export async function readEvidence(dataDir: string): Promise<Evidence> {
  return withStorage(dataDir, async (storage) => {
    return evidenceOf(await readRecoveryState(dataDir, storage));
  });
}

/** Asks every other member of the configuration, with the key of this node. */
export async function askOthers({ dataDir, nodeId, clusterId, epoch }: Evidence): Promise<readonly OtherMember[]> {
  const { recoverable } = await withStorage(dataDir, (storage) => readRecoveryState(dataDir, storage));
  const keys = await openKeys(dataDir, nodeId).catch(fallBack(null, "UserError"));
  const security = keys?.own == null ? null : storedSecurity(clusterId, keys, recoverable.state);
  const others = recoverable.members.filter(({ id }) => id !== nodeId);
  const hasKey = (member: string): boolean => recoverable.state.credentials.has(nodeSubject(member));
  return Promise.all(others.map((member) => askMember(member, { clusterId, epoch, security, hasKey })));
}

/** Returns where a recovery would take each shard from. It changes nothing. */
export async function readShardSources(own: Evidence, from: readonly string[]): Promise<readonly ShardSource[]> {
  if (!own.isSharded && from.length === 0) return [];
  return withStorage(own.dataDir, async (storage) => {
    return (await readShards(await readRecoveryState(own.dataDir, storage), storage, from))?.sources ?? [];
  });
}

/** Recovers the cluster from this directory, with its node as the only member. Each call begins a new epoch. */
export async function recoverIn(dataDir: string, nowMs: number, choice: ShardChoice = {}): Promise<Founded> {
  return withStorage(dataDir, async (storage) => {
    const own = await readRecoveryState(dataDir, storage);
    const { identity, recoverable } = own;
    const self = recoverable.members.find(({ id }) => id === identity.nodeId);
    if (self === undefined) {
      throw new UserError("WRONG_STATE", `node ${identity.name} was not a member any more, according to its log`, {
        node: identity.nodeId,
        next: "Recover on a node that was one.",
      });
    }
    const shards = await readShards(own, storage, choice.from ?? []);
    requireShards(shards?.sources ?? [], choice);
    const [whole, merged] = shards === null ? [recoverable] : withoutShards(recoverable, shards);
    // Take the highest term, so that this directory has the latest `meta` if a crash makes the recovery run again.
    const currentTerm = Math.max(whole.currentTerm, shards?.latest.lastTerm ?? 0);
    const epoch = nextEpoch(identity.epoch ?? 1, nowMs);
    const done = await found(dataDir, storage, identity, { ...whole, currentTerm }, self, epoch, nowMs);
    return { ...done, ...(merged && shards && { merged: { ...merged, sources: shards.sources } }) };
  });
}

/** Returns the state of `meta` with all keys. */
function withoutShards(meta: RecoveryState, groups: GroupStates): readonly [RecoveryState, Merged] {
  const { state, lastIndex: highest, raisedLimitMib } = mergedShards(groups);
  // The index must not decrease modulo `recoveryGap` either, because the trace checker leaves out these gaps.
  const lastIndex = highest + Math.max(0, (meta.lastIndex % recoveryGap) - (highest % recoveryGap));
  return [
    { ...meta, state, lastIndex },
    { shards: groups.layout.count, keys: state.kv.size, metaIndex: meta.lastIndex, raisedLimitMib },
  ];
}

/** The first node of a restored cluster. Its directory must be empty. */
export interface Restoration {
  readonly dataDir: string;
  readonly name: string;
  readonly address: string;
}

/** Creates a cluster from the rows of all groups of a backup, with a new node as the only member. */
export async function restoreIn(
  target: Restoration,
  head: BackupHead,
  rows: readonly Row[],
  nowMs: number,
  shardRows: readonly (readonly Row[])[] = [],
): Promise<Founded> {
  const { dataDir, name, address } = target;
  const { group, index, term, configuration, clusterId, epoch, level = 1 } = head;
  if (level > newestLevel) {
    throw new UserError(
      "CONFLICT",
      `the backup is of a cluster at level ${level}; this program supports ${newestLevel}`,
      { next: "Restore it with the version that wrote it, or a newer one." },
    );
  }
  const applied = { index, term, configuration, configurationIndex: index };
  // Read the whole backup before anything is written, so that an unusable backup leaves no files.
  const meta = recoveryStateOf({
    group,
    hardState: { currentTerm: term, votedFor: null },
    applied,
    logStart: { index, term },
    entries: [],
    rows,
  });
  const [recoverable, merged] =
    meta.state.layout.size === 0 ? [meta] : withoutShards(meta, groupsOfBackup(meta, head, shardRows));
  if (await hasDatabase(dataDir)) {
    throw new UserError("DATA_DIR_FOREIGN", `${dataDir} holds the data of a node already`, {
      next: "Name an empty or a new directory.",
    });
  }
  const storage = await openStorageIn(dataDir);
  try {
    const identity: StoredIdentity = { nodeId: randomUUID(), name, clusterId, incarnation: 0, epoch };
    await storage.load();
    await storage.setFormat(formatOf(levelOf(recoverable.state)));
    if (needsKeys(recoverable, address)) await (await openKeys(dataDir, identity.nodeId)).requireFounderKeys();
    const self = { id: identity.nodeId, name, address };
    const restored = { ...recoverable, isRestored: true };
    const done = await found(dataDir, storage, identity, restored, self, nextEpoch(epoch, nowMs), nowMs);
    return { ...done, ...(merged && { merged }) };
  } finally {
    await storage.close();
  }
}

/**
 * A node without keys opens no port for other machines. With the keys of a founder, it creates a certificate authority
 * when it starts. A cluster without one stays so while it is on loopback.
 */
function needsKeys({ state }: RecoveryState, address: string): boolean {
  return state.authorities.size > 0 || !isLoopback(parseAddress(address).host);
}

/** Throws if the backup lacks a shard that its `meta` names. */
function groupsOfBackup(meta: RecoveryState, head: BackupHead, shardRows: readonly (readonly Row[])[]): GroupStates {
  const layout = layoutOf(meta.state);
  const shards = Array.from({ length: layout.count }, (_, at) => {
    const name = shardName(at + 1);
    const named = head.shards?.[at];
    const rows = shardRows[at];
    if (named !== undefined && rows !== undefined && named.group === meta.state.shards.get(name)?.group)
      return { state: stateFromRows(rows), lastIndex: named.index };
    throw new UserError("BACKUP_DAMAGED", `the backup cannot be restored: it lacks the keys of ${name}`, {
      next: "Nothing was changed. Use another backup.",
    });
  });
  return { meta, latest: meta, layout, shards };
}

/**
 * Returns the next epoch: the current time in seconds. Epochs must grow, and two recoveries of the same cluster must
 * get different ones.
 */
function nextEpoch(epoch: number, nowMs: number): number {
  return Math.max(epoch + 1, Math.floor(nowMs / 1000));
}

/**
 * Writes the new state. The order makes it safe to crash at any time: a directory that is marked as unfinished does not
 * start a daemon, and can be recovered again in another epoch. As always, the trace line is written before the state
 * that it describes.
 */
async function found(
  dataDir: string,
  storage: Storage,
  before: StoredIdentity,
  recoverable: RecoveryState,
  self: Member,
  epoch: number,
  nowMs: number,
): Promise<Founded> {
  await endOutdatedVms(dataDir);
  const { group } = recoverable;
  const foundation = foundCluster(recoverable, self, epoch, nowMs, epochOfData(before));
  const { unfinished: _, formerEpoch: __, retired: ___, ...known } = before;
  const identity: StoredIdentity = { ...known, epoch, incarnation: before.incarnation + 1 };
  await storage.setIdentity({ ...identity, unfinished: true, formerEpoch: epochOfData(before) });
  const trace = openTrace({ dataDir, traceRotateBytes }, identity);
  trace.append(group, foundation.event);
  trace.flush();
  trace.close();
  const token = randomUUID();
  await stage(storage, group, token, foundation.rows);
  const { hardState, applied } = foundation;
  await storage.write([{ group, replace: true, stagedSnapshot: token, hardState, applied }]);
  await storage.setIdentity(identity);
  const { nodeId, name, clusterId } = identity;
  const { state } = recoverable;
  const { index, term } = applied;
  const former = listWorkers(state)
    .filter(({ worker }) => worker.node !== nodeId)
    .map(({ worker }) => worker);
  const byWorker = (vmsOf: (node: string) => readonly string[]): Founded["bound"] =>
    former.map(({ name: worker, node }) => ({ worker, vms: vmsOf(node) })).filter(({ vms }) => vms.length > 0);
  const bound = byWorker((node) => pinnedTo(state, node));
  const disks = byWorker((node) =>
    listVms(state, node)
      .filter((vm) => mayHaveData(vm) && !isOnCephPool(state, vm))
      .map(({ spec }) => spec.name),
  );
  const formerWorkers = former.map((worker) => worker.name).sort();
  const unconfirmedPools = listCephPools(state).map((pool) => pool.name);
  const done = { dataDir, name, nodeId, clusterId: clusterId ?? "", epoch, index, term, bound, formerWorkers, disks };
  const lacking = lackingCredentials(state);
  return {
    ...done,
    ...(unconfirmedPools.length > 0 && { unconfirmedPools }),
    ...(lacking.length > 0 && { lackingCredentials: lacking }),
  };
}

async function stage(storage: Storage, group: string, token: string, rows: Iterable<Row>): Promise<void> {
  let page: Row[] = [];
  let first = true;
  for (const row of rows) {
    page.push(row);
    if (page.length < pageRows) continue;
    await storage.stageSnapshot(group, token, page, first);
    page = [];
    first = false;
  }
  await storage.stageSnapshot(group, token, page, first);
}

/**
 * Gives the data the format of its own level, which undoes the mark of a raise that has not taken place. An entry that
 * is only in the log counts, because it may be committed. Throws if the data is at the newest level.
 */
export function unfence(
  dataDir: string,
): Promise<{ readonly name: string; readonly level: number; readonly changed: boolean }> {
  return withStorage(
    dataDir,
    async (storage) => {
      const { name = dataDir, nodeId = "" } = (await storage.identity()) ?? {};
      let level = 1;
      for (const { entries, rows } of await storage.load())
        level = entries.reduce(
          (most, entry) => Math.max(most, levelIn(entry) ?? 1),
          Math.max(level, levelOf(stateFromRows(rows))),
        );
      if (level >= newestLevel)
        throw new UserError(
          "WRONG_STATE",
          `the data of ${name} is at level ${level}, which older versions do not support`,
          {
            node: nodeId,
            next: "Start it with the version that it ran before, or a newer one.",
          },
        );
      const changed = storage.format > formatOf(level);
      if (changed) await storage.setFormat(formatOf(level));
      return { name, level, changed };
    },
    lastLevel,
  );
}

export async function withStorage<T>(
  dataDir: string,
  work: (storage: FencedStorage) => Promise<T>,
  newest = newestLevel,
): Promise<T> {
  if (!(await hasDatabase(dataDir))) {
    throw new UserError("NOT_FOUND", `there is no data of a node in ${dataDir}`, {
      next: "Name the --data-dir that the daemon was started with.",
    });
  }
  const storage = await openStorageIn(dataDir, newest);
  try {
    return await work(storage);
  } finally {
    await storage.close();
  }
}

interface MemberDirectory extends NodeDirectory {
  readonly identity: StoredIdentity;
}

export interface OwnDirectory extends MemberDirectory {
  readonly recoverable: RecoveryState;
}

async function readDirectory(dataDir: string, storage: Storage): Promise<MemberDirectory> {
  const identity = await storage.identity();
  const logs = await storedLogs(storage);
  if (identity?.clusterId == null || logs.every(({ id }) => id !== shardName(0))) {
    throw new UserError("NOT_INITIALIZED", `the node in ${dataDir} did not belong to a cluster`, {
      next: "There is nothing to recover: found a cluster with `blixard cluster init`.",
    });
  }
  return { dataDir, nodeId: identity.nodeId, identity, logs };
}

async function readGroup(storage: Storage, id: string): Promise<RecoveryState> {
  const { stored, state } = await loadGroup(storage, id);
  return recoveryStateOf(present(stored, "a group that has a log is stored"), state);
}

export async function readRecoveryState(dataDir: string, storage: Storage): Promise<OwnDirectory> {
  return { ...(await readDirectory(dataDir, storage)), recoverable: await readGroup(storage, shardName(0)) };
}

const epochOfData = ({ formerEpoch, epoch = 1 }: StoredIdentity): number => formerEpoch ?? epoch;

/** The other directories are only read. Returns null if the cluster has no shards. */
async function readShards(own: OwnDirectory, storage: Storage, from: readonly string[]): Promise<FoundShards | null> {
  const { identity, recoverable } = own;
  const all: NodeDirectory[] = [own];
  const clusterOf = (of: StoredIdentity): string => `cluster ${of.clusterId ?? ""} in epoch ${epochOfData(of)}`;
  for (const dataDir of from.filter((other) => other !== own.dataDir)) {
    const other = await withStorage(dataDir, (opened) => readDirectory(dataDir, opened));
    if (clusterOf(other.identity) !== clusterOf(identity)) {
      const message = `${dataDir} belongs to ${clusterOf(other.identity)}, not to ${clusterOf(identity)}`;
      throw new UserError("DATA_DIR_FOREIGN", message, { next: "Nothing was changed. Leave it out of --shards-from." });
    }
    all.push(other);
  }
  const read = ({ dataDir }: NodeDirectory, id: string): Promise<RecoveryState> =>
    dataDir === own.dataDir ? readGroup(storage, id) : withStorage(dataDir, (opened) => readGroup(opened, id));
  return findShards(recoverable, all, read);
}

function evidenceOf(own: OwnDirectory): Evidence {
  const { dataDir, identity, recoverable } = own;
  const { name, nodeId, clusterId, epoch = 1, unfinished = false } = identity;
  const { group, currentTerm, lastIndex, lastTerm, appliedIndex, doubtful, configurationIndex, members, state } =
    recoverable;
  const rest = {
    group,
    currentTerm,
    lastIndex,
    lastTerm,
    appliedIndex,
    doubtful,
    configurationIndex,
    members,
    digest: digest(state),
    groups: groupEvidence(state, own),
    isSharded: state.layout.size > 0,
    isUnfinished: unfinished,
    isVoting: identity.retired === undefined && members.some(({ id, role }) => id === nodeId && role === "voter"),
    isOld: identity.retired?.cause === "rolled-back" || identity.retired?.cause === "duplicate",
  };
  return { dataDir, name, nodeId, clusterId: clusterId ?? "", epoch, ...rest };
}

/**
 * Returns the best directory for a recovery: its log would win an election among these (Raft paper, 5.4.1). One that
 * was rolled back comes last, because the recovered cluster would take its old disks for the present ones.
 */
export function bestOf(all: readonly Evidence[]): Evidence | undefined {
  return [...all].sort(
    (one, other) =>
      Number(one.isOld) - Number(other.isOld) || other.lastTerm - one.lastTerm || other.lastIndex - one.lastIndex,
  )[0];
}
