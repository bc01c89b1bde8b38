/**
 * Queries for lists and lookups. They are pure functions of the applied state, and their results have a fixed order.
 */

import { checkLevel, levelOf } from "../model/level.ts";
import { present } from "../../../base/assert.ts";
import { type AuthorityRecord, type UserRecord, userSubject } from "../model/access/credential-record.ts";
import type { CheckpointRecord } from "../model/cluster/checkpoint-record.ts";
import type { ImageRecord } from "../model/vms/image-record.ts";
import type { ClusterRecord, KvRecord, LeaseRecord, NodeId, VmRecord, WorkerRecord } from "../model/records.ts";
import type { ReservationRecord } from "../model/placement/reservation.ts";
import { copyKey, type CopyRecord } from "../model/disks/volume-record.ts";
import { clusterKey, type ReplicatedState } from "./state.ts";
import { noUsage, type Usage } from "./views.ts";
import type { ReadableTable } from "../tables/table.ts";
import type { NetworkRecord } from "../model/networks/network-record.ts";

/** A worker and the resources that its VMs use. */
export interface WorkerView {
  readonly worker: WorkerRecord;
  readonly usage: Usage;
}

export interface KvPage {
  readonly records: readonly KvRecord[];
  /** True if there are more keys. To continue, pass the last key as `after`. */
  readonly more: boolean;
}

/** Returns the record of the cluster, or undefined before the first entry. */
export function clusterOf(state: ReplicatedState): ClusterRecord | undefined {
  return state.cluster.get(clusterKey);
}

export interface VoterSetting {
  /** How many members should vote. */
  readonly count: number;
  /** Voters that fail are not replaced. */
  readonly isHeld: boolean;
}

/** The default number of voters. Two of them may fail. */
const defaultVoters = 5;

/** Returns the setting of the cluster, or null if nobody has set it. */
export function voterSettingOf(state: ReplicatedState): VoterSetting | null {
  const count = state.scalars.get("voters");
  return count === undefined ? null : { count, isHeld: state.scalars.get("votersHeld") === 1 };
}

export function wantedVoters(state: ReplicatedState): VoterSetting {
  return voterSettingOf(state) ?? { count: defaultVoters, isHeld: false };
}

/** Returns whether the members should check the traces of the cluster. */
export function isCheckOn(state: ReplicatedState): boolean {
  return levelOf(state) >= checkLevel && (state.scalars.peek("checkOff") ?? 0) === 0;
}

/** An authority with its pin. */
export interface Authority extends AuthorityRecord {
  readonly pin: string;
}

/** Returns the certificate authorities, the newest first. That one signs certificates. */
export function listAuthorities(state: ReplicatedState): readonly Authority[] {
  if (state.authorities.size === 0) return [];
  const all = state.authorities
    .keys()
    .map((pin) => ({ pin, ...present(state.authorities.get(pin), "a key of a table has a record") }));
  return all.sort((one, other) => other.createdIndex - one.createdIndex);
}

/** Returns the pin of the authority that signs certificates, or null if the cluster has none. */
export function signingPin(state: ReplicatedState): string | null {
  return listAuthorities(state)[0]?.pin ?? null;
}

/** A user with the SHA-256 of the public keys. */
export interface User {
  readonly name: string;
  readonly keys: readonly string[];
  readonly user: UserRecord;
}

export function getUser(state: ReplicatedState, name: string): User | undefined {
  const { keys = [], user } = state.credentials.get(userSubject(name)) ?? {};
  return user === undefined ? undefined : { name, keys, user };
}

/** Returns all users, by name. */
export function listUsers(state: ReplicatedState): readonly User[] {
  const prefix = userSubject("");
  const subjects = state.credentials.keys().filter((subject) => subject.startsWith(prefix));
  return subjects.map((subject) => present(getUser(state, subject.slice(prefix.length)), "this row is that of a user"));
}

/** Returns all VMs, or those of one owner, by name. */
export function listVms(state: ReplicatedState, owner?: NodeId): readonly VmRecord[] {
  const vms = recordsOf(state.vms);
  return owner === undefined ? vms : vms.filter((vm) => vm.owner === owner);
}

/** Returns the latest lease of each worker that ever had one, by node id. */
export function listLeases(state: ReplicatedState): readonly LeaseRecord[] {
  return recordsOf(state.leases);
}

/** Returns all reservations, by name of the VM. */
export function listReservations(state: ReplicatedState): readonly ReservationRecord[] {
  return recordsOf(state.reservations);
}

export function getVm(state: ReplicatedState, name: string): VmRecord | undefined {
  return state.vms.get(name);
}

export function getVmByUuid(state: ReplicatedState, uuid: string): VmRecord | undefined {
  const name = state.vmUuids.get(uuid);
  return name === undefined ? undefined : state.vms.get(name);
}

/** Returns the images of the catalogue by name, without the built-in one. */
export function listImages(state: ReplicatedState): readonly ImageRecord[] {
  return recordsOf(state.images);
}

export function getImage(state: ReplicatedState, name: string): ImageRecord | undefined {
  return state.images.get(name);
}

/** Returns the latest checkpoints of the traces, the oldest first. */
export function listCheckpoints(state: ReplicatedState): readonly (CheckpointRecord & { readonly index: number })[] {
  const keys = [...state.checkpoints.keys()].sort();
  return keys.flatMap((key) => {
    const record = state.checkpoints.get(key);
    return record === undefined ? [] : [{ index: Number(key), ...record }];
  });
}

/** Returns the copies of volumes other than the primary ones, for all VMs or for one. */
export function listCopies(state: ReplicatedState, uuid?: string): readonly CopyRecord[] {
  if (state.copies.size === 0) return [];
  if (uuid === undefined) return recordsOf(state.copies);
  return (state.copyHolders.get(uuid) ?? []).flatMap((node) => state.copies.get(copyKey(uuid, node)) ?? []);
}

/** Returns the copy that a VM writes besides its volume, in whatever state. */
export function replicaOf(state: ReplicatedState, uuid: string): CopyRecord | undefined {
  const node = state.replicaHolders.get(uuid);
  return node === undefined ? undefined : state.copies.get(copyKey(uuid, node));
}

/** Returns the copy that is filled to replace the replica. */
export function successorOf(state: ReplicatedState, uuid: string): CopyRecord | undefined {
  return listCopies(state, uuid).find(({ isSuccessor }) => isSuccessor === true);
}

/** Returns the copy from which another worker can start the VM without a loss. */
export function copyInSync(state: ReplicatedState, { uuid }: Pick<VmRecord, "uuid">): CopyRecord | undefined {
  const copy = replicaOf(state, uuid);
  return copy?.state === "in-sync" ? copy : undefined;
}

/** Returns whether the node has neither lost its lease nor left the cluster. */
export function isAlive(state: ReplicatedState, node: NodeId): boolean {
  return state.leases.get(node)?.held !== false && !state.former.has(node);
}

/** Returns the name of a worker, or the id of a node that is none. */
export function workerName(state: ReplicatedState, node: NodeId): string {
  return state.workers.get(node)?.name ?? node;
}

/** Returns all workers by node id. */
export function listWorkers(state: ReplicatedState): readonly WorkerView[] {
  return recordsOf(state.workers).map((worker) => ({ worker, usage: state.usage.get(worker.node) ?? noUsage }));
}

export function getWorker(state: ReplicatedState, node: NodeId): WorkerView | undefined {
  const worker = state.workers.get(node);
  return worker === undefined ? undefined : { worker, usage: state.usage.get(node) ?? noUsage };
}

export function kvGet(state: ReplicatedState, key: string): KvRecord | undefined {
  return state.kv.get(key);
}

/** Maximum size of a record's message in addition to its key and value: three numbers, and the header of each field. */
const recordHeadBytes = 40;

/**
 * Returns the keys that begin with `prefix`, in order, after the key `after` if it is given. The page has at most
 * `limit` keys, and only as many as fit into a message of `bytes`, but at least one.
 */
export function kvList(
  state: ReplicatedState,
  prefix: string,
  limit: number,
  after?: string,
  bytes = Infinity,
  isWanted?: (key: string) => boolean,
): KvPage {
  function* records(): Generator<KvRecord> {
    for (const key of state.kvKeys.from(after !== undefined && after >= prefix ? after : prefix)) {
      if (!key.startsWith(prefix)) return;
      if (key !== after && isWanted?.(key) !== false) yield present(state.kv.peek(key), "a key in order has a record");
    }
  }
  return pageOf(records(), limit, bytes);
}

/** Returns the first records, as many as `kvList` would. */
export function pageOf(all: Iterable<KvRecord>, limit: number, bytes: number): KvPage {
  const records: KvRecord[] = [];
  let left = bytes;
  for (const record of all) {
    if (records.length >= limit) return { records, more: true };
    left -= recordHeadBytes + Buffer.byteLength(record.key) + Buffer.byteLength(record.value);
    if (left < 0 && records.length > 0) return { records, more: true };
    records.push(record);
  }
  return { records, more: false };
}

function recordsOf<R>(table: ReadableTable<R>): readonly R[] {
  return table.keys().map((key) => present(table.get(key), "a key of a table has a record"));
}

/** Returns all networks, ordered by name. */
export function listNetworks({ networks }: ReplicatedState): readonly NetworkRecord[] {
  return networks.keys().flatMap((name) => networks.get(name) ?? []);
}
