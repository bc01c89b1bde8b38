/**
 * Rules for pools that apply to every command. They keep track of the pool in which each volume and each copy is, while
 * `storage` says where it belongs. Data that arrives on a worker joins the files that its VM has there already.
 */

import type { Command, VmCommand } from "../../model/commands.ts";
import { type Decision, refuse, type Refused, type Write } from "../../model/decision.ts";
import { levelOf, storageLevel } from "../../model/level.ts";
import { defaultPool, presentPoolOf, storageOf, type StoredVolume } from "../../model/disks/pool-record.ts";
import type { Name, NodeId, VmRecord } from "../../model/records.ts";
import { usedMib } from "../../model/disks/volume-layout.ts";
import { copyKey, type CopyRecord, hasVolume } from "../../model/disks/volume-record.ts";
import { recordVmEvent } from "../../state/events.ts";
import { withRows } from "../../state/forecast.ts";
import { getVmByUuid, replicaOf, workerName } from "../../state/query.ts";
import type { ReplicatedState } from "../../state/state.ts";
import { phrase } from "../../texts/wording.ts";
import { poolLack, poolUnavailable, unassignedMib } from "../placement/pool-capacity.ts";
import { wantsCephPool } from "../../state/ceph-volumes.ts";

type MoveCommand = Extract<VmCommand, { kind: "vm-migrate" | "vm-carry" }>;

/** Decides a move that may give the VM another pool. Its present worker need not have that pool. */
export function decideWithStorage(
  state: ReplicatedState,
  command: MoveCommand,
  decideMove: (state: ReplicatedState) => Decision,
): Decision {
  const { name } = command;
  const vm = state.vms.get(name);
  if (vm === undefined) return decideMove(state);
  // A migration cannot write into Ceph. So migrating the VM, as in a drain, cancels a pending disk move to Ceph.
  const awaitsCeph = vm.disk === "made" && wantsCephPool(state, vm.spec);
  const storage = command.storage ?? (awaitsCeph ? presentPoolOf(vm) : storageOf(vm.spec));
  const staysPut = vm.disk === "shared" && storage === storageOf(vm.spec);
  if (!staysPut && (vm.disk === "shared" || (vm.disk === "made" && wantsCephPool(state, { storage }))))
    return refuse("WRONG_STATE", "move-across-ceph", name, storage);
  if (storage === storageOf(vm.spec)) return decideMove(state);
  if (!hasVolume(vm.spec)) return refuse("WRONG_STATE", "vm-without-disk", name);
  const wanted = { ...vm, spec: awaitsCeph ? inPool(vm.spec, storage) : { ...vm.spec, storage } };
  const decision = decideMove({ ...state, vms: withRows(state.vms, new Map([[name, wanted]])) });
  if (!decision.accepted) return decision;
  const marked = (write: Write): Write =>
    write.table === "vm" && write.record?.migration !== undefined
      ? { ...write, record: { ...write.record, migration: { ...write.record.migration, setsStorage: true } } }
      : write;
  const isCancelled = awaitsCeph && decision.writes.length > 0;
  const events = isCancelled ? [recordVmEvent(state, vm, "changed", phrase("stays-local", storageOf(vm.spec)))] : [];
  return { ...decision, writes: [...decision.writes.map(marked), ...events] };
}

/** Adds the pools to the rows of a decision. Returns a refusal if a worker cannot give a VM its new pool. */
export function withPools(state: ReplicatedState, command: Command, decision: Decision): Decision {
  if (!decision.accepted || levelOf(state) < storageLevel || command.kind === "worker-report") return decision;
  if (!decision.writes.some(({ table }) => table === "vm" || table === "copy")) return decision;
  const writes: Write[] = [];
  for (const write of decision.writes) {
    if (write.table === "vm" && write.record !== null) {
      const before = getVmByUuid(state, write.record.uuid);
      const refusal = before === undefined ? null : storageRefusal(state, command, before, write.record);
      if (refusal !== null) return refusal;
      writes.push(before === undefined ? write : { ...write, record: located(state, command, before, write.record) });
    } else if (write.table === "copy" && write.record !== null) {
      const pool = poolOfCopy(state, decision.writes, write.record);
      writes.push({ ...write, record: inPool(write.record, state.cephPools.has(pool) ? defaultPool : pool) });
    } else writes.push(write);
  }
  return { ...decision, writes };
}

/** The worker that the VM stays on or moves to needs the new pool, and so does that of its replica. */
function storageRefusal(state: ReplicatedState, command: Command, before: VmRecord, vm: VmRecord): Refused | null {
  const { name } = vm.spec;
  const storage = storageOf(vm.spec);
  const target = vm.migration?.disk?.to ?? vm.migration?.to;
  if (command.kind === "vm-carry" && command.storage !== undefined && target != null) {
    const there = poolOnWorker(state, before, target);
    if (there !== undefined && there !== storage)
      return refuse("WRONG_STATE", "files-in-other-pool", name, workerName(state, target), there);
  }
  if (storage === storageOf(before.spec)) return null;
  const nodes = [vm.migration === undefined ? vm.owner : target, replicaOf(state, vm.uuid)?.node];
  for (const worker of nodes.flatMap((node) => (node == null ? [] : (state.workers.get(node) ?? [])))) {
    if (poolOnWorker(state, before, worker.node) === storage) continue;
    const freeMib = Math.max(0, unassignedMib(state, worker, storage));
    const lacksSpace = freeMib < usedMib(vm.spec);
    const lack =
      poolLack(state, worker, storage) ??
      poolUnavailable(worker, storage) ??
      (lacksSpace ? phrase("lacks-room", phrase("free-in-pool", freeMib, usedMib(vm.spec), storage)) : null);
    if (lack !== null) return refuse("NO_CAPACITY", "storage-without-place", name, storage, worker.name, lack);
  }
  return null;
}

/** Returns the pool in which a worker has data of the VM, if it has some. */
function poolOnWorker(state: ReplicatedState, vm: VmRecord, node: NodeId): Name | undefined {
  if (vm.disk === "shared") return presentPoolOf(vm);
  if (node === vm.owner) return vm.disk === "absent" || !hasVolume(vm.spec) ? undefined : presentPoolOf(vm);
  const copy = state.copies.get(copyKey(vm.uuid, node));
  return copy === undefined || copy.state === "empty" ? undefined : storageOf(copy);
}

function located(state: ReplicatedState, command: Command, before: VmRecord, vm: VmRecord): VmRecord {
  if (command.kind === "shared-use" || command.kind === "shared-leave") return vm;
  const pool = poolOnWorker(state, before, vm.owner);
  if (vm.owner !== before.owner) return storedIn(vm, pool, command.kind === "vm-reassign" ? vm.generation : undefined);
  // After a move that has failed, the VM keeps its pool, because its worker may lack the other one.
  if (before.migration?.setsStorage === true && vm.migration === undefined)
    return storedIn({ ...vm, spec: inPool(vm.spec, pool ?? storageOf(vm.spec)) }, pool);
  return storedIn(vm, pool, before.storedIn?.failedOver);
}

function storedIn(vm: VmRecord, pool: Name | undefined, failedOver?: number): VmRecord {
  const { storedIn: former, ...rest } = vm;
  if (pool === undefined || pool === storageOf(vm.spec)) return former === undefined ? vm : rest;
  return { ...rest, storedIn: { pool, ...(failedOver !== undefined && { failedOver }) } };
}

function poolOfCopy(state: ReplicatedState, writes: readonly Write[], { uuid, node }: CopyRecord): Name {
  const known = state.copies.get(copyKey(uuid, node));
  if (known !== undefined) return storageOf(known);
  const before = getVmByUuid(state, uuid);
  if (before?.owner === node) return presentPoolOf(before);
  const [written] = writes.flatMap((write) =>
    write.table === "vm" && write.record?.uuid === uuid ? write.record : [],
  );
  return storageOf((written ?? before)?.spec ?? {});
}

function inPool<Row extends { readonly storage?: Name }>(row: Row, pool: Name): Row {
  if (storageOf(row) === pool) return row;
  const { storage: _, ...rest } = row;
  return (pool === defaultPool ? rest : { ...rest, storage: pool }) as Row;
}

/** Returns the writes for a worker that says in which pools it has its files. */
export function storedWrites(state: ReplicatedState, node: NodeId, stored: readonly StoredVolume[]): readonly Write[] {
  return [...new Map(stored.map(({ uuid, pool }) => [uuid, pool]))].flatMap(([uuid, pool]): readonly Write[] => {
    const key = copyKey(uuid, node);
    const copy = state.copies.get(key);
    const vm = getVmByUuid(state, uuid);
    // A report cannot move a volume into or out of Ceph; that takes a separate command.
    if (state.cephPools.has(pool)) return [];
    if (vm?.owner !== node || vm.disk === "shared")
      return copy === undefined || storageOf(copy) === pool ? [] : [{ table: "copy", key, record: inPool(copy, pool) }];
    if (presentPoolOf(vm) === pool) return [];
    return [
      { table: "vm", key: vm.spec.name, record: storedIn(vm, pool) },
      recordVmEvent(state, vm, "changed", phrase("disks-in-pool", pool, presentPoolOf(vm))),
    ];
  });
}
