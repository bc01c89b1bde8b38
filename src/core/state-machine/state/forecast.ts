/**
 * The state as it would be after some changes, for plans of several moves. The real state is not changed. A forecast
 * updates only what placement reads, and copies no table, so it is cheap also with thousands of VMs.
 */

import type { Write } from "../model/decision.ts";
import type { LeaseRecord, NodeId, VmRecord, WorkerRecord } from "../model/records.ts";
import { reservationOf } from "../model/placement/reservation.ts";
import { usedMib } from "../model/disks/volume-layout.ts";
import { copyKey, type CopyRecord } from "../model/disks/volume-record.ts";
import type { ReadableTable } from "../tables/table.ts";
import { replicaOf } from "./query.ts";
import { emptyState, type ReplicatedState, type Store } from "./state.ts";
import { viewCopy, viewReservation, viewVm } from "./views.ts";
import { presentPoolOf } from "../model/disks/pool-record.ts";

/** Returns a table in which `rows` replace those of `table`. Its keys stay those of `table`. */
export function withRows<R>(table: ReadableTable<R>, rows: ReadonlyMap<string, R | undefined>): ReadableTable<R> {
  const get = (key: string): R | undefined => (rows.has(key) ? rows.get(key) : table.get(key));
  return {
    size: table.size,
    bytes: table.bytes,
    get,
    peek: get,
    has: (key) => get(key) !== undefined,
    keys: () => table.keys(),
    firstKey: () => table.firstKey(),
  };
}

export class Forecast {
  readonly state: ReplicatedState;
  readonly #views: Store;
  readonly #vms = new Map<string, VmRecord | undefined>();
  readonly #workers = new Map<NodeId, WorkerRecord>();
  readonly #copies = new Map<string, CopyRecord | undefined>();
  readonly #leases = new Map<NodeId, LeaseRecord>();
  readonly #scalars = new Map<string, number>();

  constructor(real: ReplicatedState) {
    const copied = {
      usage: new Map(real.usage),
      poolUsage: new Map(real.poolUsage),
      vmsByAffinityKey: new Map([...real.vmsByAffinityKey].map(([node, counts]) => [node, new Map(counts)])),
      publishing: new Map([...real.publishing].map(([port, names]) => [port, new Set(names)])),
      replicaHolders: new Map(real.replicaHolders),
      failoverLoads: new Map(real.failoverLoads),
      replicatedDemands: new Map(real.replicatedDemands),
    };
    // The real state may change while a plan is made, and `publishing` must name only VMs that have a record.
    for (const names of real.publishing.values())
      for (const name of names) this.#vms.set(name, real.vms.get(name) as VmRecord);
    this.#views = { ...(emptyState() as Store), ...copied };
    this.state = {
      ...real,
      ...copied,
      vms: withRows(real.vms, this.#vms),
      workers: withRows(real.workers, this.#workers),
      copies: withRows(real.copies, this.#copies),
      leases: withRows(real.leases, this.#leases),
      scalars: withRows(real.scalars, this.#scalars),
    };
  }

  setWorker(worker: WorkerRecord): void {
    this.#workers.set(worker.node, worker);
  }

  expireLease(node: NodeId): void {
    this.#leases.set(node, {
      node,
      epoch: 0,
      leaseMs: 0,
      killBudgetMs: 0,
      ...this.state.leases.get(node),
      held: false,
    });
  }

  /** Carries out the writes of a decision that placement reads. Each VM may be written once. */
  carryOut(writes: readonly Write[]): void {
    for (const write of writes) {
      if (write.table === "vm") this.#setVm(write.key, write.record);
      if (write.table === "copy") this.#setCopy(write.key, write.record ?? undefined);
      if (write.table === "mark") this.#scalars.set(write.key, write.record);
    }
  }

  /** Gives a VM that is not moving another owner. The former one keeps a copy of the volume. */
  move(vm: VmRecord, to: NodeId): void {
    const { spec, uuid, owner } = vm;
    const moved = { ...vm, owner: to };
    viewVm(this.#views, vm, moved);
    this.#vms.set(spec.name, moved);
    const reservation = this.state.reservations.get(spec.name);
    if (reservation !== undefined)
      viewReservation(this.#views, { ...reservation, node: owner }, { ...reservation, node: to });
    if (vm.disk !== "made") return;
    const second = replicaOf(this.state, uuid);
    const kept = {
      vm: spec.name,
      uuid,
      node: owner,
      diskMib: usedMib(spec),
      sinceIndex: vm.changedIndex,
      storage: presentPoolOf(vm),
    };
    this.#setCopy(copyKey(uuid, to), undefined);
    this.#setCopy(copyKey(uuid, owner), second?.node === to ? { ...second, node: owner } : kept);
  }

  #setVm(name: string, vm: VmRecord | null): void {
    viewVm(this.#views, this.state.vms.get(name), vm ?? undefined);
    this.#vms.set(name, vm ?? undefined);
    const before = this.state.reservations.get(name);
    viewReservation(this.#views, before, reservationOf(before, vm, { index: 0, nowMs: 0, dateMs: 0 }) ?? undefined);
  }

  #setCopy(key: string, copy: CopyRecord | undefined): void {
    viewCopy(this.#views, this.state.copies.get(key), copy);
    this.#copies.set(key, copy);
  }
}
