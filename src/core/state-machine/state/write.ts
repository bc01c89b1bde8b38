/** Carries out the writes of decisions. Only this file writes to the tables (row P1). */

import { type Pinning, pinningOf } from "../model/vms/pinning.ts";
import type { Write } from "../model/decision.ts";
import type { LeaseRecord, NodeId, VmDesired, VmObserved, VmRecord, WorkerRecord } from "../model/records.ts";
import type { RowChange } from "../tables/row-change.ts";
import type { Table } from "../tables/table.ts";
import type { Store } from "./state.ts";
import { type ReservationRecord, startWithinMs } from "../model/placement/reservation.ts";
import { neededSize, type VmSize } from "../model/vms/vm-size.ts";
import { viewCopy, viewReservation, viewVm } from "./views.ts";
import { type Claims, claimsOf } from "../model/networks/vm-claims.ts";
import { viewCephVolume } from "./ceph-views.ts";

/** The requested and the observed state of a VM. */
export interface VmState {
  readonly desired: VmDesired;
  readonly observed: VmObserved;
}

/** A step of a VM for the trace: a change of `VmState`, of the generation, or of a move. */
export interface VmChange {
  readonly vm: string;
  readonly uuid: string;
  readonly owner: NodeId;
  readonly from: VmState | "absent";
  readonly to: VmState | "absent";
  /** The generation after the step, or the last one of a deleted VM. */
  readonly generation: number;
  /** The move that is in progress after the step. */
  readonly move?: VmRecord["migration"];
  /** The capacity that the VM needs, if the step changes it. Its priority and its time for a start, if these change. */
  readonly size?: VmSize & { readonly priority?: number; readonly ttlMs?: number };
  /** Whether the VM is pinned after the step. */
  readonly bond?: Pinning;
  /** What the VM has in networks after the step. */
  readonly claims?: Claims;
  /** Kind of the command that caused the step. */
  readonly command: string;
}

/** A change of a worker's lease, for the trace. */
export type LeaseChange = Pick<LeaseRecord, "node" | "epoch" | "held"> & { readonly off?: true };

export function leaseChange({ node, epoch, held, off }: LeaseRecord): LeaseChange {
  return off === undefined ? { node, epoch, held } : { node, epoch, held, off: true };
}

/** A change of a VM's reservation, for the trace. `released` means that it was deleted. */
export interface ReservationChange extends Pick<ReservationRecord, "vm" | "node" | "generation"> {
  readonly state: ReservationRecord["state"] | "released";
}

/** The resources that a worker offers, for the trace. They are 0 if the node is not a worker any more. */
export interface OfferChange {
  readonly node: NodeId;
  readonly cpus: number;
  readonly memoryMib: number;
}

/** Writes one row of the tree. */
export function writeLeaf(store: Store, { key, record, formerVersion }: Extract<Write, { table: "kv" }>): RowChange {
  if (record === null) {
    store.kvKeys.remove(key);
    return store.kv.delete(key);
  }
  if (formerVersion === 0) store.kvKeys.add(key);
  return store.kv.set(key, record);
}

function put<R>(table: Table<R>, { key, record }: { readonly key: string; readonly record: R | null }): RowChange {
  return record === null ? table.delete(key) : table.set(key, record);
}

/** Writes one row and updates the views. */
export function carryOut(store: Store, write: Write, changes: RowChange[]): void {
  const { key } = write;
  switch (write.table) {
    case "kv":
      changes.push(writeLeaf(store, write));
      return;
    case "vm":
      viewVm(store, store.vms.get(write.formerKey ?? key), write.record ?? undefined);
      if (write.formerKey !== undefined) changes.push(store.vms.delete(write.formerKey));
      changes.push(write.record === null ? store.vms.delete(key) : store.vms.set(key, withSharedShape(write.record)));
      return;
    case "copy":
      viewCopy(store, store.copies.get(key), write.record ?? undefined);
      return void changes.push(put(store.copies, write));
    case "shared-volume":
      viewCephVolume(store, store.cephVolumes.get(key), write.record ?? undefined);
      return void changes.push(put(store.cephVolumes, write));
    case "reservation":
      viewReservation(store, store.reservations.get(key), write.record ?? undefined);
      return void changes.push(put(store.reservations, write));
    case "event":
      // `keepEvents` writes the events, because their keys contain their number within the entry.
      return;
    default:
      changes.push(put<unknown>(store[plainTables[write.table]], write));
  }
}

/** The tables that have no view. */
const plainTables = {
  worker: "workers",
  image: "images",
  network: "networks",
  "node-address": "nodeAddresses",
  "data-address": "dataAddresses",
  project: "projects",
  token: "tokens",
  credential: "credentials",
  authority: "authorities",
  checkpoint: "checkpoints",
  lease: "leases",
  web: "web",
  login: "logins",
  "former-worker": "formerWorkers",
  "former-disk": "formerDisks",
  "shared-pool": "cephPools",
  schedule: "schedules",
  backup: "backups",
  cluster: "cluster",
  mark: "scalars",
  layout: "layout",
  shard: "shards",
  share: "share",
  batch: "batches",
  outcome: "outcomes",
  lock: "locks",
  acknowledgement: "acknowledgements",
  round: "rounds",
  target: "targets",
  incident: "incidents",
} as const;

/** Returns the trace line for the change of a VM from `before` to `after`, or undefined if there is no step. */
export function vmChange(before: VmRecord | undefined, after: VmRecord | null, command: string): VmChange | undefined {
  const vm = after ?? before;
  if (vm === undefined) return undefined;
  const { desired, observed, generation, migration } = vm;
  const size = before === undefined || after === null ? undefined : changedSize(before, after);
  const bond = after === null ? undefined : pinningOf(after);
  const claims = after === null ? undefined : claimsOf(after);
  const isUnchanged =
    before?.desired === desired &&
    before.observed === observed &&
    before.generation === generation &&
    pinningOf(before) === bond &&
    JSON.stringify(claimsOf(before)) === JSON.stringify(claims);
  const isNamed = before?.spec.name === vm.spec.name;
  if (after !== null && isUnchanged && isNamed && before.migration?.sinceIndex === migration?.sinceIndex && !size)
    return undefined;
  return {
    vm: vm.spec.name,
    uuid: vm.uuid,
    owner: vm.owner,
    from: before === undefined ? "absent" : { desired: before.desired, observed: before.observed },
    to: after === null ? "absent" : { desired, observed },
    generation,
    ...(after?.migration === undefined ? {} : { move: after.migration }),
    ...(size === undefined ? {} : { size }),
    ...(bond === undefined ? {} : { bond }),
    ...(claims === undefined ? {} : { claims }),
    command,
  };
}

function changedSize(before: VmRecord, after: VmRecord): VmChange["size"] {
  if (before.next === undefined && after.next === undefined && before.spec === after.spec) return undefined;
  const was = neededSize(before);
  const size = neededSize(after);
  const priority = after.spec.priority ?? 0;
  const ttlMs = startWithinMs(after.spec);
  const rules = {
    ...(priority === (before.spec.priority ?? 0) ? {} : { priority }),
    ...(ttlMs === startWithinMs(before.spec) ? {} : { ttlMs }),
  };
  const isSame = was.cpus === size.cpus && was.memoryMib === size.memoryMib && Object.keys(rules).length === 0;
  return isSame ? undefined : { ...size, ...rules };
}

/** Returns the trace line for the change of a worker, or undefined if its resources are unchanged. */
export function offerChange(
  before: WorkerRecord | undefined,
  after: WorkerRecord | null,
  node: NodeId,
): OfferChange | undefined {
  const { cpus, memoryMib } = after ?? { cpus: 0, memoryMib: 0 };
  return before?.cpus === cpus && before.memoryMib === memoryMib ? undefined : { node, cpus, memoryMib };
}

/**
 * Copies a record field by field. V8 gives each object that a spread has extended a hidden class of its own, and a pass
 * over thousands of such records takes ten times as long.
 */
function withSharedShape(vm: VmRecord): VmRecord {
  const copy = <T extends object>(fields: T): T => Object.fromEntries(Object.entries(fields)) as T;
  return copy({ ...vm, spec: copy(vm.spec) });
}
