/** A cluster with the pool `big` in Ceph, for tests of the machine and of the worker. */

import { expect } from "vitest";
import type { Command } from "../../../../../src/core/state-machine/model/commands.ts";
import type { WorkerPool } from "../../../../../src/core/state-machine/model/disks/pool-record.ts";
import type { VmRecord } from "../../../../../src/core/state-machine/model/records.ts";
import type {
  DraftCreated,
  CephVolumeRecord,
} from "../../../../../src/core/state-machine/model/disks/ceph-volume-record.ts";
import { applyRecovery } from "../../../../../src/core/state-machine/state/group-events.ts";
import { getVm } from "../../../../../src/core/state-machine/state/query.ts";
import { cephVolumeOf } from "../../../../../src/core/state-machine/state/ceph-volumes.ts";
import { digest, rowsOf, stateFromRows } from "../../../../../src/core/state-machine/state/state.ts";
import { create, StateLog, name, report, uuidFor, worker } from "../state-log.ts";

export const db = name("db");
export const uuid = uuidFor("db");
export const big = name("big");
export const secretKey = "AQBTZWNyZXRLZXlPZlRoZVBvb2w9PQ==";

export const addPool = {
  kind: "pool-set",
  name: big,
  fsid: "fsid-1",
  cephPool: "vms",
  user: "blixard",
  secretKey,
  config: { mon_host: "127.0.0.1", fsid: "fsid-1" },
  sizeMib: 100,
} as const satisfies Command;

export function reportedPool(pool: string, more: Partial<WorkerPool> = {}): WorkerPool {
  const sizes = { sizeMib: 100, snapshotMib: 0, totalMib: 1_000, freeMib: 1_000 };
  return { name: name(pool), kind: "ceph", path: "vms", ...sizes, ...more };
}

export const pools = (node: string, ...all: WorkerPool[]): Command => ({ kind: "worker-report", node, pools: all });

export function createDb(more: Parameters<typeof create>[1] = {}): Command {
  return create("db", { node: "n1", driver: "qemu", diskMib: 60, storage: big, ...more });
}

export class CephCluster {
  readonly log: StateLog;

  /** n1, n2 and n3 reach the pool, and n4 does not. Their data directories have 100 MiB. */
  constructor(log = StateLog.started(7)) {
    this.log = log;
    log.accept(addPool);
    for (const node of ["n1", "n2", "n3", "n4"]) {
      log.accept(worker(node, { diskMib: 100, drivers: ["qemu", "process"] }));
      log.accept({ kind: "lease-acquire", node, epoch: 0, leaseMs: 1_000, killBudgetMs: 0 });
      if (node !== "n4") log.accept(pools(node, reportedPool("big")));
    }
  }

  /** `db` is stopped on n1, and has its image. */
  static withStoppedVm(more: Parameters<typeof create>[1] = {}): CephCluster {
    const cluster = new CephCluster();
    cluster.log.accept(createDb({ start: false, ...more }));
    cluster.use(cluster.draft());
    return cluster;
  }

  /** `db` runs on n1 with the address `a:0/1`. */
  static withRunningVm(more: Parameters<typeof create>[1] = {}): CephCluster {
    const cluster = CephCluster.withStoppedVm(more);
    cluster.log.accept({ kind: "vm-start", name: db });
    cluster.log.accept(cluster.admission("n1", "a:0/1", cluster.fence("n1")));
    cluster.report("running");
    return cluster;
  }

  get vm(): VmRecord {
    return getVm(this.log.state, db)!;
  }

  get volume(): CephVolumeRecord {
    return cephVolumeOf(this.log.state, this.vm)!;
  }

  row(image: string): CephVolumeRecord | undefined {
    return this.log.state.cephVolumes.get(image);
  }

  draft(node = "n1", pool = big): string {
    return this.log.accept<DraftCreated>({ kind: "shared-draft", uuid, pool, node, diskMib: 60 }).image;
  }

  use(image: string, node = "n1"): void {
    this.log.accept({ kind: "shared-use", image, node, turn: this.fence(node, [], image) });
  }

  /** Returns the new turn. */
  fence(node: string, addresses: readonly string[] = [], image = this.volume.image): number {
    this.log.accept({ kind: "writer-fence", image, node, addresses });
    return this.log.index;
  }

  admission(node: string, address: string, fencingEpoch: number, isGuest = true): Command {
    const { image } = this.volume;
    return { kind: "writer-admit", image, node, addresses: [address], turn: fencingEpoch, ...(isGuest && { isGuest }) };
  }

  report(observed: "running" | "stopped" | "gone"): void {
    this.log.accept(report("db", observed, this.vm.generation, { node: this.vm.owner }));
  }

  expire(node: string): void {
    this.log.accept({ kind: "lease-expire", node, epoch: this.log.state.leases.get(node)!.epoch });
  }

  reassignment(): Command {
    return { kind: "vm-reassign", name: db, uuid, from: this.vm.owner, generation: this.vm.generation };
  }

  /** Returns the new owner. */
  failOver(): string {
    this.expire(this.vm.owner);
    this.log.accept(this.reassignment());
    return this.vm.owner;
  }

  migrate(to: string): void {
    this.log.accept({ kind: "vm-migrate", name: db, to });
    if (this.vm.observedGeneration !== this.vm.generation) this.report("stopped");
    this.log.accept({ kind: "vm-switch", name: db, uuid, generation: this.vm.generation });
  }

  recover(): void {
    const { log } = this;
    const founder = { id: "n1", name: "n1", address: "127.0.0.1:1", role: "voter" } as const;
    const entry = { index: ++log.index, timeMs: log.timeMs };
    for (const change of applyRecovery(log.state, entry, 2, [founder], founder)) {
      const key = `${change.table} ${change.key}`;
      if (change.value === null) log.rows.delete(key);
      else log.rows.set(key, { table: change.table, key: change.key, value: change.value });
    }
  }

  /** A node that restarts, or gets a snapshot, must have the same rows and views. */
  expectSameAfterRestart(): void {
    const { state } = this.log;
    for (const other of [StateLog.restarted(this.log).state, stateFromRows(rowsOf(state))]) {
      expect(digest(other)).toBe(digest(state));
      for (const view of ["unsettledImages", "writtenImages", "poolUsage", "failoverLoads", "usage"] as const)
        expect(other[view]).toEqual(state[view]);
    }
  }
}
