/** Operations on the data directory of a stopped daemon: recovery from a lost quorum, and restoring a backup. */

import { randomUUID } from "node:crypto";
import { UserError } from "../../errors.ts";
import type { Member } from "../../raft/configuration.ts";
import { boundTo } from "../../machine/decisions/bond.ts";
import { listWorkers } from "../../machine/state/query.ts";
import { lastLevel, levelOf, newestLevel } from "../../machine/model/level.ts";
import { digest, stateFromRows } from "../../machine/state/state.ts";
import { levelIn } from "../../replica/entry-level.ts";
import { foundCluster, recoveryStateOf, type RecoveryState } from "../../replica/recovery-state.ts";
import type { FencedStorage, Row, Storage, StoredIdentity } from "../../storage/storage.ts";
import type { BackupHead } from "../services/backup-head.ts";
import { formatOf, holdsDatabase, openStorageIn, openTrace } from "./concrete.ts";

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
  /** The VMs that may still run on former members, which never learn of the recovery. */
  readonly bound: readonly { readonly worker: string; readonly vms: readonly string[] }[];
  /** The names of all other workers. Entries that were lost may have bound more VMs to them. */
  readonly formerWorkers: readonly string[];
}

const pageRows = 2_000;
const traceRotateBytes = 64 * 1024 * 1024;

/** Reads the contents of a directory without changing it. */
export async function readEvidence(dataDir: string): Promise<Evidence> {
  return withStorage(dataDir, async (storage) => {
    const { identity, recoverable } = await readRecoveryState(dataDir, storage);
    return evidenceOf(dataDir, identity, recoverable);
  });
}

/** Recovers the cluster from this directory, with its node as the only member. Each call begins a new epoch. */
export async function recoverIn(dataDir: string, nowMs: number): Promise<Founded> {
  return withStorage(dataDir, async (storage) => {
    const { identity, recoverable } = await readRecoveryState(dataDir, storage);
    const self = recoverable.members.find(({ id }) => id === identity.nodeId);
    if (self === undefined) {
      throw new UserError("WRONG_STATE", `node ${identity.name} was not a member any more, according to its log`, {
        node: identity.nodeId,
        next: "Recover on a node that was one.",
      });
    }
    return found(dataDir, storage, identity, recoverable, self, nextEpoch(identity.epoch ?? 1, nowMs), nowMs);
  });
}

/** The first node of a restored cluster. Its directory must be empty. */
export interface Restoration {
  readonly dataDir: string;
  readonly name: string;
  readonly address: string;
}

/** Creates a cluster from the rows of a backup, with a new node as the only member. */
export async function restoreIn(
  target: Restoration,
  head: BackupHead,
  rows: readonly Row[],
  nowMs: number,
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
  const recoverable = recoveryStateOf({
    group,
    hardState: { currentTerm: term, votedFor: null },
    applied,
    logStart: { index, term },
    entries: [],
    rows,
  });
  if (await holdsDatabase(dataDir)) {
    throw new UserError("DATA_DIR_FOREIGN", `${dataDir} holds the data of a node already`, {
      next: "Name an empty or a new directory.",
    });
  }
  const storage = await openStorageIn(dataDir);
  try {
    const identity: StoredIdentity = { nodeId: randomUUID(), name, clusterId, incarnation: 0, epoch };
    await storage.load();
    await storage.setFormat(formatOf(levelOf(recoverable.machine)));
    return await found(
      dataDir,
      storage,
      identity,
      recoverable,
      { id: identity.nodeId, name, address },
      nextEpoch(epoch, nowMs),
      nowMs,
    );
  } finally {
    await storage.close();
  }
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
  const { group } = recoverable;
  const foundation = foundCluster(recoverable, self, epoch, nowMs);
  const { unfinished: _, ...known } = before;
  const identity: StoredIdentity = { ...known, epoch, incarnation: before.incarnation + 1 };
  await storage.setIdentity({ ...identity, unfinished: true });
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
  const { machine } = recoverable;
  const { index, term } = applied;
  const former = listWorkers(machine)
    .filter(({ worker }) => worker.node !== nodeId)
    .map(({ worker }) => ({ worker: worker.name, vms: boundTo(machine, worker.node) }));
  const bound = former.filter(({ vms }) => vms.length > 0);
  const formerWorkers = former.map(({ worker }) => worker).sort();
  return { dataDir, name, nodeId, clusterId: clusterId ?? "", epoch, index, term, bound, formerWorkers };
}

async function stage(storage: Storage, group: string, token: string, rows: Iterable<Row>): Promise<void> {
  let page: Row[] = [];
  let first = true;
  for (const row of rows) {
    page.push(row);
    if (page.length < pageRows) continue;
    await storage.stageSnapshot(group, token, page, first);
    [page, first] = [[], false];
  }
  await storage.stageSnapshot(group, token, page, first);
}

/** Lets programs of the first release open the data again. Throws if the log or the rows have a higher level. */
export async function unfence(dataDir: string): Promise<{ readonly name: string; readonly changed: boolean }> {
  return withStorage(
    dataDir,
    async (storage) => {
      const { name = dataDir, nodeId = "" } = (await storage.identity()) ?? {};
      for (const { entries, rows } of await storage.load()) {
        const level = Math.max(levelOf(stateFromRows(rows)), ...entries.map((entry) => levelIn(entry) ?? 1));
        if (level === 1) continue;
        throw new UserError(
          "WRONG_STATE",
          `the data of ${name} is at level ${level}, which older versions do not support`,
          {
            node: nodeId,
            next: "Start it with the version that it ran before, or a newer one.",
          },
        );
      }
      const changed = storage.format !== formatOf(1);
      if (changed) await storage.setFormat(formatOf(1));
      return { name, changed };
    },
    lastLevel,
  );
}

async function withStorage<T>(
  dataDir: string,
  work: (storage: FencedStorage) => Promise<T>,
  newest = newestLevel,
): Promise<T> {
  if (!(await holdsDatabase(dataDir))) {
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

async function readRecoveryState(
  dataDir: string,
  storage: Storage,
): Promise<{ identity: StoredIdentity; recoverable: RecoveryState }> {
  const identity = await storage.identity();
  const [stored] = await storage.load();
  if (identity?.clusterId == null || stored === undefined || stored.applied.index + stored.entries.length === 0) {
    throw new UserError("NOT_INITIALIZED", `the node in ${dataDir} did not belong to a cluster`, {
      next: "There is nothing to recover: found a cluster with `blixard cluster init`.",
    });
  }
  return { identity, recoverable: recoveryStateOf(stored) };
}

function evidenceOf(
  dataDir: string,
  { name, nodeId, clusterId, epoch = 1 }: StoredIdentity,
  recoverable: RecoveryState,
): Evidence {
  const { group, currentTerm, lastIndex, lastTerm, appliedIndex, doubtful, configurationIndex, members, machine } =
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
    digest: digest(machine),
  };
  return { dataDir, name, nodeId, clusterId: clusterId ?? "", epoch, ...rest };
}

/** Returns the best directory for a recovery: its log would win an election among these (Raft paper, 5.4.1). */
export function bestOf(all: readonly Evidence[]): Evidence | undefined {
  return [...all].sort((one, other) => other.lastTerm - one.lastTerm || other.lastIndex - one.lastIndex)[0];
}
