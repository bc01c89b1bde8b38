/**
 * The replicated state in memory. Invariants: Only `apply` changes the state (row P1). It consists exactly of the rows
 * that `apply` reported, so the rows are always a valid snapshot. Everything else is a view, and is the same after a
 * restart (row S7). No reply, row or query depends on the order of a Map, except `sessions` and `singleUse`, whose
 * order is itself an invariant.
 */

import { isAscii } from "node:buffer";
import { oldDirectoryAdvice, UserError } from "../../../base/errors.ts";
import { eventCodec, settleEvents } from "./events.ts";
import { hashRow, hexLanes, type Lanes } from "../tables/hash.ts";
import { kvCodec, LeafRow } from "../tables/kv-row.ts";
import type { FormerDiskRecord, FormerWorkerRecord } from "../model/disks/former-record.ts";
import type { ImageRecord } from "../model/vms/image-record.ts";
import { lastLevel, levelOf } from "../model/level.ts";
import { rowsOfTable, type PackedRows } from "../tables/packed-texts.ts";
import type {
  ClusterRecord,
  EventRecord,
  FormerRecord,
  NodeId,
  TokenRecord,
  VmRecord,
  WorkerRecord,
  KvRecord,
  LeaseRecord,
} from "../model/records.ts";
import type { RowText } from "../tables/row-change.ts";
import type { ReservationRecord } from "../model/placement/reservation.ts";
import type { AuthorityRecord, CredentialRecord } from "../model/access/credential-record.ts";
import type { LoginRecord, WebRecord } from "../model/access/web-record.ts";
import type { AcknowledgementRecord } from "../model/cluster/violation-record.ts";
import type { IncidentRecord, TargetRecord } from "../model/cluster/incident-record.ts";
import type { CheckpointRecord } from "../model/cluster/checkpoint-record.ts";
import type { CopyRecord } from "../model/disks/volume-record.ts";
import type { BackupRecord, ScheduleRecord } from "../model/disks/schedule-record.ts";
import { loadChunk, settleSessions, sessionRows, type Session } from "./session.ts";
import { SortedKeys } from "../tables/sorted-keys.ts";
import { SplitMap } from "../tables/split-map.ts";
import { Table, type ReadableTable, type RowCodec } from "../tables/table.ts";
import type { Demand, FailoverLoad } from "./failover-loads.ts";
import { viewCopy, viewReservation, viewVm, type Usage } from "./views.ts";
import type { ProjectRecord } from "../model/access/project-record.ts";
import type { NetworkRecord } from "../model/networks/network-record.ts";
import type { RoundRecord } from "../model/cluster/round-record.ts";
import type { BatchRecord } from "../model/commands.ts";
import type { LayoutRecord, ShardRecord, ShareRecord } from "../model/kv/shard-record.ts";
import type { DataAddressRecord } from "../model/networks/data-address.ts";
import type { NodeAddressRecord } from "../model/networks/guest-access.ts";
import type { CephPoolRecord } from "../model/disks/ceph-pool-record.ts";
import type { CephVolumeRecord } from "../model/disks/ceph-volume-record.ts";
import { viewCephVolume } from "./ceph-views.ts";

/** Read access to the state, for everything except `apply`. */
export interface ReplicatedState {
  readonly cluster: ReadableTable<ClusterRecord>;
  readonly kv: ReadableTable<KvRecord>;
  readonly kvKeys: { from(start: string): Iterable<string> };
  readonly vms: ReadableTable<VmRecord>;
  readonly workers: ReadableTable<WorkerRecord>;
  readonly leases: ReadableTable<LeaseRecord>;
  readonly former: ReadableTable<FormerRecord>;
  /** By the id of the former node, and by the uuid of the VM; see `former-record.ts`. */
  readonly formerWorkers: ReadableTable<FormerWorkerRecord>;
  readonly formerDisks: ReadableTable<FormerDiskRecord>;
  /** By name of the VM. */
  readonly reservations: ReadableTable<ReservationRecord>;
  readonly tokens: ReadableTable<TokenRecord>;
  readonly images: ReadableTable<ImageRecord>;
  /** Copies of volumes other than the primary ones, by `copyKey`. */
  readonly copies: ReadableTable<CopyRecord>;
  /** Pools in Ceph by their name, and volumes in them by the name of the image. */
  readonly cephPools: ReadableTable<CephPoolRecord>;
  readonly cephVolumes: ReadableTable<CephVolumeRecord>;
  readonly projects: ReadableTable<ProjectRecord>;
  readonly networks: ReadableTable<NetworkRecord>;
  /** By the id of the node. */
  readonly nodeAddresses: ReadableTable<NodeAddressRecord>;
  readonly dataAddresses: ReadableTable<DataAddressRecord>;
  /** By subject, such as `node/UUID`. */
  readonly credentials: ReadableTable<CredentialRecord>;
  /** By the SHA-256 of the public key. */
  readonly authorities: ReadableTable<AuthorityRecord>;
  readonly web: ReadableTable<WebRecord>;
  /** By the SHA-256 of the secret. */
  readonly logins: ReadableTable<LoginRecord>;
  /** The latest checkpoints of the traces, by `checkpointKey`. */
  readonly checkpoints: ReadableTable<CheckpointRecord>;
  /** The latest acknowledgements of violations, with keys like those of checkpoints. */
  readonly acknowledgements: ReadableTable<AcknowledgementRecord>;
  /** Schedules of backups, by name. */
  readonly schedules: ReadableTable<ScheduleRecord>;
  /** By `backupKey`. */
  readonly backups: ReadableTable<BackupRecord>;
  /** The present round of maintenance, or the last one. */
  readonly rounds: ReadableTable<RoundRecord>;
  /** Targets of notifications, by name. */
  readonly targets: ReadableTable<TargetRecord>;
  /** By `incidentKey`. */
  readonly incidents: ReadableTable<IncidentRecord>;
  /** In `meta`: the wanted layout, the existing shards, and the pending and the ended cross-shard batches. */
  readonly layout: ReadableTable<LayoutRecord>;
  readonly shards: ReadableTable<ShardRecord>;
  readonly batches: ReadableTable<BatchRecord>;
  readonly outcomes: ReadableTable<BatchRecord>;
  /** In any group: which keys it has, and for each locked key the id of its batch. */
  readonly share: ReadableTable<ShareRecord>;
  readonly locks: ReadableTable<number>;
  readonly events: ReadableTable<EventRecord>;
  readonly eventKeys: { from(start: string): Iterable<string> };
  /**
   * `timeMs`: the latest time of the log, within a second. `aheadMs`: how far it is ahead of the leaders' clocks; see
   * `clock.ts`. `displacedIndex`: the last use of any displaced session. `displacedOnceIndex`: the same for sessions
   * that were used once (from level 3 on). `eventFloor`: the last entry of which an event was deleted. `turn`: see
   * `strategy.ts`. `level`: see `level.ts`.
   */
  readonly scalars: ReadableTable<number>;
  /** By client, ordered by last use, the oldest first. Without sessions that were used once. */
  readonly sessions: ReadonlyMap<string, Session>;
  /** Sessions of clients that have sent only request 1, in the same order. */
  readonly singleUse: ReadonlyMap<string, Session>;
  /** View: the sessions of users, by the client id that they would have without a key. */
  readonly userSessions: ReadonlyMap<string, readonly Session[]>;
  /** View: resources in use on each worker. */
  readonly usage: ReadonlyMap<NodeId, Usage>;
  /** View: what the workloads of each project take of its limits. */
  readonly projectUsage: ReadonlyMap<string, Usage>;
  /** View: names of the VMs for which a node must take an action. */
  readonly needingAction: ReadonlyMap<NodeId, ReadonlySet<string>>;
  /** View: for each worker, the names of its VMs that are not at rest. It need not look at the others. */
  readonly active: ReadonlyMap<NodeId, ReadonlySet<string>>;
  /** View: number of VMs on each worker, by affinity key (see `labels.ts`). */
  readonly vmsByAffinityKey: ReadonlyMap<NodeId, ReadonlyMap<string, number>>;
  /** View: names of the VMs that publish a port, by `portKey`. */
  readonly publishing: ReadonlyMap<string, ReadonlySet<string>>;
  /** Names of the VMs that have an address on a bridge; see `connectionsFor`. */
  readonly connected: ReadonlyMap<string, ReadonlySet<string>>;
  /** View: names of the VMs in each network, also of those that join or leave it with their next start. */
  readonly networkVms: ReadonlyMap<string, ReadonlySet<string>>;
  /** The worker that has the replica of a volume, by uuid of the VM. */
  readonly replicaHolders: ReadonlyMap<string, NodeId>;
  /** View: the workers that have any copy of a volume, in order, by uuid of the VM. */
  readonly copyHolders: ReadonlyMap<string, readonly NodeId[]>;
  /** View: the images that are drafts, dropped or in doubt, and those that have a writer of each worker. */
  readonly unsettledImages: ReadonlySet<string>;
  readonly writtenImages: ReadonlyMap<NodeId, ReadonlySet<string>>;
  /** View: the MiB of all VMs in each pool but `default`, whatever their workers. */
  readonly poolUsage: ReadonlyMap<string, number>;
  /** View: the load that fails over if a worker is lost, and what each replicated VM contributes to it. */
  readonly failoverLoads: ReadonlyMap<NodeId, FailoverLoad>;
  readonly replicatedDemands: ReadonlyMap<string, Demand>;
  /** View: names of the VMs with a move in progress. */
  readonly migrating: ReadonlySet<string>;
  /** View: names of the VMs that have an origin. */
  readonly displaced: ReadonlySet<string>;
  /** View: names of the tasks that wait for a worker, and of those that have ended. */
  readonly waiting: ReadonlySet<string>;
  readonly finished: ReadonlySet<string>;
  /** View: names of the VMs that wait for capacity. */
  readonly queued: ReadonlySet<string>;
  /** View: names of the VMs whose start must be confirmed before a deadline. */
  readonly unconfirmed: ReadonlySet<string>;
  /** View: the name of each VM, by its uuid. */
  readonly vmUuids: ReadonlyMap<string, string>;
  /** Index of the last entry that changed a row. It only grows. */
  readonly lastIndex: number;
}

/** Write access to the state, for `apply` and the restart. */
export interface Store extends ReplicatedState {
  readonly cluster: Table<ClusterRecord>;
  readonly kv: Table<KvRecord>;
  readonly kvKeys: SortedKeys;
  readonly vms: Table<VmRecord>;
  readonly workers: Table<WorkerRecord>;
  readonly leases: Table<LeaseRecord>;
  readonly former: Table<FormerRecord>;
  readonly formerWorkers: Table<FormerWorkerRecord>;
  readonly formerDisks: Table<FormerDiskRecord>;
  readonly reservations: Table<ReservationRecord>;
  readonly tokens: Table<TokenRecord>;
  readonly images: Table<ImageRecord>;
  readonly copies: Table<CopyRecord>;
  readonly cephPools: Table<CephPoolRecord>;
  readonly cephVolumes: Table<CephVolumeRecord>;
  readonly projects: Table<ProjectRecord>;
  readonly networks: Table<NetworkRecord>;
  readonly nodeAddresses: Table<NodeAddressRecord>;
  readonly dataAddresses: Table<DataAddressRecord>;
  readonly credentials: Table<CredentialRecord>;
  readonly authorities: Table<AuthorityRecord>;
  readonly web: Table<WebRecord>;
  readonly logins: Table<LoginRecord>;
  readonly checkpoints: Table<CheckpointRecord>;
  readonly acknowledgements: Table<AcknowledgementRecord>;
  readonly schedules: Table<ScheduleRecord>;
  readonly backups: Table<BackupRecord>;
  readonly rounds: Table<RoundRecord>;
  readonly targets: Table<TargetRecord>;
  readonly incidents: Table<IncidentRecord>;
  readonly layout: Table<LayoutRecord>;
  readonly shards: Table<ShardRecord>;
  readonly batches: Table<BatchRecord>;
  readonly outcomes: Table<BatchRecord>;
  readonly share: Table<ShareRecord>;
  readonly locks: Table<number>;
  readonly events: Table<EventRecord>;
  readonly eventKeys: SortedKeys;
  readonly scalars: Table<number>;
  readonly sessions: Map<string, Session>;
  readonly singleUse: Map<string, Session>;
  readonly userSessions: Map<string, readonly Session[]>;
  readonly usage: Map<NodeId, Usage>;
  readonly projectUsage: Map<string, Usage>;
  readonly needingAction: Map<NodeId, Set<string>>;
  readonly active: Map<NodeId, Set<string>>;
  readonly vmsByAffinityKey: Map<NodeId, Map<string, number>>;
  readonly publishing: Map<string, Set<string>>;
  readonly connected: Map<string, Set<string>>;
  readonly networkVms: Map<string, Set<string>>;
  readonly replicaHolders: Map<string, NodeId>;
  readonly copyHolders: Map<string, readonly NodeId[]>;
  readonly unsettledImages: Set<string>;
  readonly writtenImages: Map<NodeId, Set<string>>;
  readonly poolUsage: Map<string, number>;
  readonly failoverLoads: Map<NodeId, FailoverLoad>;
  readonly replicatedDemands: Map<string, Demand>;
  readonly migrating: Set<string>;
  readonly displaced: Set<string>;
  readonly waiting: Set<string>;
  readonly finished: Set<string>;
  readonly queued: Set<string>;
  readonly unconfirmed: Set<string>;
  readonly vmUuids: Map<string, string>;
  lastIndex: number;
  /** Sum of the hashes of all rows. */
  readonly sum: Lanes;
}

/** The key of the only row of the table `cluster`. */
export const clusterKey = "cluster";

/** The state before the first entry. */
export function emptyState(): ReplicatedState {
  return emptyStore();
}

/**
 * Returns the state that stored rows describe, after a restart or from a snapshot. The rows can be in any order. The
 * result is equal to the state that reported them. Throws `UserError DATABASE_DAMAGED` if a row cannot be read.
 */
export function stateFromRows(rows: Iterable<RowText>): ReplicatedState {
  const loader = new StateLoader();
  loader.add(rows);
  return loader.finish();
}

/** Builds a state from rows that arrive in portions, so that a million rows do not block the event loop for long. */
export class StateLoader {
  readonly #store = emptyStore();
  readonly #tables = new Map(tablesOf(this.#store).map((table) => [table.name, table]));
  /** Keys of the tree that are not packed, in the order of arrival. They are mostly sorted. */
  readonly #others: string[] = [];

  /** The level of the cluster according to the rows so far. */
  get level(): number {
    return levelOf(this.#store);
  }

  /** Adds rows. Each row must be added once. */
  add(rows: Iterable<RowText>): void {
    for (const { table, key, value } of rows) {
      try {
        loadRow(this.#store, this.#tables, table, key, value ?? "");
        if (table === "kv") this.#others.push(key);
      } catch (cause) {
        throw unreadable(`row ${key} of table ${table}`, cause);
      }
    }
  }

  /** Adds packed rows. The rows of the tree, which may be a million, stay packed until they are needed. */
  addPacked(rows: PackedRows): void {
    const [from, to] = isAscii(rows.bytes) ? rowsOfTable("kv", rows) : [0, 0];
    this.add(rows.rows(0, from));
    try {
      if (to > from) this.#store.kv.loadPacked(rows, from, to);
    } catch (cause) {
      throw unreadable("a row of table kv", cause);
    }
    this.add(rows.rows(to));
  }

  /** Returns the state. Call it after the last row. */
  finish(): ReplicatedState {
    const store = this.#store;
    checkLevel(store);
    const packed = store.kv.packedRuns();
    if (packed === null) store.kvKeys.fill(this.#others);
    else {
      store.kvKeys.fillRuns(packed);
      for (const key of this.#others) store.kvKeys.add(key);
    }
    store.lastIndex = Math.max(settleSessions(store), settleEvents(store));
    return store;
  }
}

/** Refuses a state of a higher level: this program would apply the next entries differently from the other nodes. */
function checkLevel(state: ReplicatedState): void {
  const level = levelOf(state);
  if (level <= lastLevel) return;
  throw new UserError(
    "DATA_DIR_FOREIGN",
    `the replicated state is at level ${level}; this program knows ${lastLevel}`,
    {
      next: "Start the version that wrote it, or a newer one.",
    },
  );
}

function unreadable(what: string, cause: unknown): UserError {
  return new UserError("DATABASE_DAMAGED", `${what} cannot be read: ${String(cause)}`, {
    next: `Let this node join again with a new data directory; the other nodes hold the state. ${oldDirectoryAdvice}`,
  });
}

/** Returns all rows of the state, which are its snapshot, table by table and ordered by key. */
export function* rowsOf(state: ReplicatedState): Generator<RowText> {
  const store = state as Store;
  const tables = tablesOf(store);
  for (const table of tables) if (table.name < "session") yield* table.stored();
  yield* sessionRows(store);
  for (const table of tables) if (table.name > "session") yield* table.stored();
}

/** Returns all tables except that of the sessions, by name. */
function tablesOf(store: Store): readonly Table<unknown>[] {
  const tables = Object.values(store).filter((part): part is Table<unknown> => part instanceof Table);
  return tables.sort((one, other) => (one.name < other.name ? -1 : 1));
}

/**
 * Returns 16 hexadecimal digits for all rows. They are equal on all nodes at the same index (row P1). The sum is always
 * up to date, so calls are cheap.
 */
export function digest(state: ReplicatedState): string {
  return hexLanes((state as Store).sum);
}

function emptyStore(): Store {
  const sum = { low: 0, high: 0 };
  return {
    cluster: new Table("cluster", json<ClusterRecord>(), sum),
    kv: new Table("kv", kvCodec, sum, LeafRow, new SplitMap()),
    kvKeys: new SortedKeys(),
    vms: new Table("vm", json<VmRecord>(), sum),
    workers: new Table("worker", json<WorkerRecord>(), sum),
    leases: new Table("lease", json<LeaseRecord>(), sum),
    former: new Table("former", json<FormerRecord>(), sum),
    formerWorkers: new Table("former-worker", json<FormerWorkerRecord>(), sum),
    formerDisks: new Table("former-disk", json<FormerDiskRecord>(), sum),
    reservations: new Table("reservation", json<ReservationRecord>(), sum),
    tokens: new Table("token", json<TokenRecord>(), sum),
    images: new Table("image", json<ImageRecord>(), sum),
    copies: new Table("copy", json<CopyRecord>(), sum),
    cephPools: new Table("shared-pool", json<CephPoolRecord>(), sum),
    cephVolumes: new Table("shared-volume", json<CephVolumeRecord>(), sum),
    networks: new Table("network", json<NetworkRecord>(), sum),
    nodeAddresses: new Table("node-address", json<NodeAddressRecord>(), sum),
    dataAddresses: new Table("data-address", json<DataAddressRecord>(), sum),
    projects: new Table("project", json<ProjectRecord>(), sum),
    credentials: new Table("credential", json<CredentialRecord>(), sum),
    authorities: new Table("authority", json<AuthorityRecord>(), sum),
    web: new Table("web", json<WebRecord>(), sum),
    logins: new Table("login", json<LoginRecord>(), sum),
    checkpoints: new Table("checkpoint", json<CheckpointRecord>(), sum),
    acknowledgements: new Table("acknowledgement", json<AcknowledgementRecord>(), sum),
    schedules: new Table("schedule", json<ScheduleRecord>(), sum),
    backups: new Table("backup", json<BackupRecord>(), sum),
    rounds: new Table("round", json<RoundRecord>(), sum),
    targets: new Table("target", json<TargetRecord>(), sum),
    incidents: new Table("incident", json<IncidentRecord>(), sum),
    layout: new Table("layout", json<LayoutRecord>(), sum),
    shards: new Table("shard", json<ShardRecord>(), sum),
    batches: new Table("batch", batchCodec, sum),
    outcomes: new Table("outcome", batchCodec, sum),
    share: new Table("share", json<ShareRecord>(), sum),
    locks: new Table("lock", json<number>(), sum),
    events: new Table("event", eventCodec, sum),
    eventKeys: new SortedKeys(),
    scalars: new Table("mark", json<number>(), sum),
    sessions: new Map(),
    singleUse: new Map(),
    userSessions: new Map(),
    ...emptyViews(),
    lastIndex: 0,
    sum,
  };
}

function emptyViews() {
  return {
    usage: new Map(),
    projectUsage: new Map(),
    needingAction: new Map(),
    active: new Map(),
    vmsByAffinityKey: new Map(),
    publishing: new Map(),
    connected: new Map(),
    networkVms: new Map(),
    replicaHolders: new Map(),
    copyHolders: new Map(),
    unsettledImages: new Set(),
    writtenImages: new Map(),
    poolUsage: new Map(),
    failoverLoads: new Map(),
    replicatedDemands: new Map(),
    migrating: new Set(),
    displaced: new Set(),
    waiting: new Set(),
    finished: new Set(),
    queued: new Set(),
    unconfirmed: new Set(),
    vmUuids: new Map(),
  } satisfies Partial<Store>;
}

function loadRow(
  store: Store,
  tables: ReadonlyMap<string, Table<unknown>>,
  table: string,
  key: string,
  text: string,
): void {
  switch (table) {
    case "session":
      return loadChunk(store, key, text);
    case "vm":
      return viewVm(store, undefined, store.vms.load(key, text));
    case "reservation":
      return viewReservation(store, undefined, store.reservations.load(key, text));
    case "copy":
      return viewCopy(store, undefined, store.copies.load(key, text));
    case "shared-volume":
      return viewCephVolume(store, undefined, store.cephVolumes.load(key, text));
    default: {
      const plain = tables.get(table);
      if (plain === undefined) throw new Error("no such table in this version");
      plain.load(key, text);
    }
  }
}

function json<R>(): RowCodec<R> {
  return jsonCodec as RowCodec<R>;
}

const jsonCodec: RowCodec<unknown> = {
  encode: (record) => JSON.stringify(record),
  decode: (_key, text) => JSON.parse(text) as unknown,
  hash: (into, seed, key, record) => hashRow(into, seed, key, JSON.stringify(record)),
};

const batchCodec: RowCodec<BatchRecord> = { ...json<BatchRecord>(), bytesOf: ({ bytes }) => bytes };
