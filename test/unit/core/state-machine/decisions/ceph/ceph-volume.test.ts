/** The life of a volume in Ceph, and the moves of a VM whose volume is on no worker (row D7). */

import { describe, expect, test } from "vitest";
import { damageAdvice } from "../../../../../../src/core/state-machine/decisions/disks/damage-advice.ts";
import { planBalance } from "../../../../../../src/core/state-machine/decisions/placement/balance.ts";
import { mustLeave } from "../../../../../../src/core/state-machine/decisions/failover/failover-order.ts";
import { planFailover } from "../../../../../../src/core/state-machine/decisions/failover/failover-plan.ts";
import { surveyFailovers } from "../../../../../../src/core/state-machine/decisions/failover/failover-survey.ts";
import { volumeWait } from "../../../../../../src/core/state-machine/decisions/disks/local-volume.ts";
import { pendingMigrations } from "../../../../../../src/core/state-machine/decisions/migrations/migration.ts";
import { unassignedCephMib } from "../../../../../../src/core/state-machine/decisions/placement/pool-capacity.ts";
import type { Command } from "../../../../../../src/core/state-machine/model/commands.ts";
import { listCopies } from "../../../../../../src/core/state-machine/state/query.ts";
import { Pace } from "../../../../../../src/core/worker/duties/pace.ts";
import { ReservationBook } from "../../../../../../src/core/worker/duties/reservation-book.ts";
import { create, name, report, worker } from "../../state-log.ts";
import { addPool, big, createDb, db, pools, reportedPool, CephCluster, uuid } from "../ceph-cluster.ts";

function resultOf<Result>(work: Generator<unknown, Result, undefined>): Result {
  for (;;) {
    const step = work.next();
    if (step.done === true) return step.value;
  }
}

const setStorage = (storage: string | null): Command => {
  return { kind: "vm-set", name: db, settings: { storage: storage === null ? null : name(storage) } };
};

/** `db` is stopped on n1, in its data directory. */
function withLocalVm(): CephCluster {
  const cluster = new CephCluster();
  cluster.log.accept(create("db", { node: "n1", driver: "qemu", diskMib: 30, start: false }));
  cluster.log.accept({ kind: "volume-made", name: db, uuid, node: "n1", made: true });
  return cluster;
}

/** `db` has moved to n2, and there into Ceph. n1 keeps an older copy with a snapshot. */
function withOlderCopy(): CephCluster {
  const cluster = withLocalVm();
  const { log } = cluster;
  log.accept({ kind: "vm-migrate", name: db, to: "n2" });
  log.accept({ kind: "volume-copied", name: db, uuid, node: "n2", move: log.index, failure: null });
  log.accept({ kind: "vm-switch", name: db, uuid, generation: cluster.vm.generation });
  const snapshots = { count: 1, usedMib: 1, first: [{ uuid, name: "old", usedMib: 1 }] };
  log.accept({ kind: "worker-report", node: "n1", snapshots });
  log.accept(setStorage("big"));
  cluster.use(cluster.draft("n2"), "n2");
  log.accept({ kind: "volume-dropped", uuid, node: "n2" });
  return cluster;
}

/** Applies what the leader proposes, and lets the guest stop when it should. */
function settle(cluster: CephCluster): void {
  for (let round = 0; round < 5; round += 1) {
    for (const command of pendingMigrations(cluster.log.state)) cluster.log.accept(command);
    const { desired, generation, observedGeneration } = cluster.vm;
    if (desired === "stopped" && observedGeneration < generation) cluster.report("stopped");
  }
}

describe("a VM in Ceph", () => {
  test("is placed only on workers that reach the pool", () => {
    const { log } = new CephCluster();
    log.accept(pools("n1", reportedPool("big", { problem: "does not answer" })));
    log.accept(pools("n2", reportedPool("big", { kind: "directory" })));
    expect(log.refuse(createDb())).toContain("cannot use its pool big, which does not answer");
    for (const node of ["n2", "n4"]) expect(log.refuse(createDb({ node }))).toContain("has no pool big");
    expect(log.accept(create("db", { driver: "qemu", diskMib: 60, storage: big }))).toMatchObject({ node: "n3" });
  });

  test("gets no replica and no other driver, however that is asked for", () => {
    const reason = "Ceph replicates its disks";
    expect(new CephCluster().log.refuse(createDb({ replicas: 2 }))).toContain(reason);
    expect(new CephCluster().log.refuse(createDb({ driver: "process" }))).toContain("only the driver qemu");
    const { log } = CephCluster.withRunningVm();
    expect(log.refuse({ kind: "vm-set", name: db, settings: { replicas: 2 } })).toContain(reason);
    expect(log.refuse({ kind: "vm-set", name: db, settings: { replicas: 2, storage: null } })).toContain(reason);
    const local = withLocalVm().log;
    local.accept({ kind: "vm-set", name: db, settings: { replicas: 2 } });
    expect(local.refuse(setStorage("big"))).toContain(reason);
  });

  test.each(["running", "stopped"])("fails over while it is %s, also if the pool has no room left", (desired) => {
    const cluster = desired === "running" ? CephCluster.withRunningVm() : CephCluster.withStoppedVm();
    const { log, volume } = cluster;
    log.accept({ ...addPool, sizeMib: 10 });
    log.accept(pools("n2"));
    cluster.expire("n1");
    expect([mustLeave(log.state, cluster.vm), volumeWait(log.state, cluster.vm)]).toEqual([true, null]);
    expect(log.refuse({ kind: "volume-give-up", name: db })).toContain("no data needs to be given up");
    log.accept(cluster.reassignment());
    expect(cluster.vm).toMatchObject({ owner: "n3", desired, disk: "shared", sharedImage: volume.image });
    expect(log.state.copies.size).toBe(0);
    log.accept({ kind: "worker-remove", node: "n1" });
  });

  test("waits for its worker if it is pinned to it", () => {
    const cluster = CephCluster.withRunningVm({ failover: "never" });
    const { log } = cluster;
    expect(resultOf(planFailover(log.state, "n1"))[0]?.reason).toContain("because it is pinned to it");
    cluster.expire("n1");
    expect(log.refuse(cluster.reassignment())).toMatch(/^WRONG_STATE/);
    log.accept({ kind: "lease-off", node: "n1", epoch: log.state.leases.get("n1")!.epoch, asserted: "it is off" });
    log.accept(cluster.reassignment());
  });

  test("counts in plans and risks of a failover like a VM without a disk", () => {
    const cluster = CephCluster.withRunningVm();
    const { log } = cluster;
    expect(log.state.failoverLoads.get("n1")?.diskless.size).toBe(1);
    expect(resultOf(planFailover(log.state, "n1"))).toMatchObject([{ action: "restart" }]);
    expect(resultOf(surveyFailovers(log.state))).toEqual([]);
    for (const node of ["n2", "n3"]) log.accept(pools(node));
    expect(resultOf(surveyFailovers(log.state))).toMatchObject([{ worker: { node: "n1" }, vms: ["db"] }]);
  });

  test("does not ask for more capacity while Ceph is down", () => {
    const { log } = CephCluster.withRunningVm();
    for (const node of ["n1", "n2", "n3"]) log.accept(pools(node, reportedPool("big", { problem: "is full" })));
    expect(resultOf(surveyFailovers(log.state))).toEqual([]);
  });

  test("is drained without a transfer", () => {
    const cluster = CephCluster.withRunningVm();
    const { log } = cluster;
    log.accept({ kind: "worker-admin", node: "n1", admin: "draining" });
    settle(cluster);
    expect(log.state.workers.get("n1")?.admin).toBe("drained");
    expect(cluster.vm).toMatchObject({ owner: "n2", desired: "running", disk: "shared" });
    expect(log.state.copies.size).toBe(0);
  });

  test("is balanced before a VM whose disk would be sent", () => {
    const { log } = CephCluster.withRunningVm();
    log.accept(create("a", { node: "n1", driver: "qemu", diskMib: 10 }));
    log.accept({ kind: "volume-made", name: name("a"), uuid: "uuid-a", node: "n1", made: true });
    log.accept(report("a", "running", 1));
    expect(resultOf(planBalance(log.state, 1)).moves).toMatchObject([{ vm: { uuid }, action: "live" }]);
  });

  test("goes to another worker when it is preempted", () => {
    const cluster = CephCluster.withRunningVm();
    cluster.log.accept(create("urgent", { node: "n1", memoryMib: 1_024, priority: 5, preempt: true }));
    settle(cluster);
    expect(cluster.vm).toMatchObject({ owner: "n2", desired: "running", disk: "shared" });
  });

  test("is not rolled back while its start waits, not even the first", () => {
    const { log } = new CephCluster();
    log.accept(createDb());
    log.accept(create("other"));
    const book = new ReservationBook(new Pace(1_000));
    const lapsed = new Set<string>();
    for (let nowMs = 0; nowMs < 3_600_000; nowMs += 4_000)
      for (const { vm } of book.lapsed(
        log.state,
        1,
        nowMs,
        () => false,
        () => true,
      ))
        lapsed.add(vm);
    expect([...lapsed]).toEqual(["other"]);
  });

  test("is not drawn to an older copy, whose row stays wherever the VM goes", () => {
    const cluster = withOlderCopy();
    const { log } = cluster;
    log.accept(worker("n3", { memoryMib: 4_096, drivers: ["qemu"] }));
    expect(cluster.failOver()).toBe("n3");
    cluster.migrate("n1");
    expect(listCopies(log.state)).toMatchObject([{ node: "n1", diskMib: 30 }]);
    expect(log.refuse(setStorage(null))).toContain("keeps an older copy");
    log.accept({ kind: "volume-forget", uuid, node: "n1" });
    log.accept(setStorage(null));
  });

  test("holds up no drain with older copies or snapshots, also while its owner is lost", () => {
    const cluster = withOlderCopy();
    cluster.expire("n2");
    cluster.log.accept({ kind: "worker-admin", node: "n1", admin: "draining" });
    cluster.log.accept(cluster.reassignment());
    settle(cluster);
    expect(cluster.log.state.workers.get("n1")?.admin).toBe("drained");
  });

  test("is not told to start without its data if the image is missing", () => {
    const { log, vm, volume } = CephCluster.withStoppedVm();
    const advice = damageAdvice(log.state, vm, { kind: "missing", detail: "" });
    expect(advice).toContain(`${volume.namespace}/${volume.image}`);
    expect(advice).not.toContain("--accept-data-loss");
  });
});

describe("an image", () => {
  test("of a VM that is deleted without its worker is deleted by another one, after the fence", () => {
    const cluster = CephCluster.withRunningVm();
    const { log } = cluster;
    const { image } = cluster.volume;
    const deleted: Command = { kind: "shared-deleted", image, node: "n2" };
    log.accept({ kind: "vm-delete", name: db });
    for (const kind of ["shared-drop", "shared-deleted"] as const)
      expect(log.refuse({ kind, image, node: "n1" })).toContain("is in use");
    cluster.expire("n1");
    log.accept(cluster.reassignment());
    expect([cluster.vm, cluster.row(image)?.state, log.state.copies.size]).toEqual([undefined, "dropped", 0]);
    expect(log.refuse(deleted)).toContain("a:0/1 may still write");
    const fencingEpoch = cluster.fence("n2", ["a:0/1"], image);
    expect(log.refuse({ kind: "writer-admit", image, node: "n2", addresses: ["b:0/1"], turn: fencingEpoch })).toContain(
      "deleted",
    );
    cluster.expectSameAfterRestart();
    log.accept(deleted);
    expect(log.accept(deleted)).toEqual({ changed: false });
    expect(log.state.cephVolumes.size).toBe(0);
  });

  test("of a restore has its room before the VM exists, which then takes it", () => {
    const cluster = new CephCluster();
    const { log } = cluster;
    const restore = (node: string) => ({ ...createDb({ node }), hasDisk: true }) as Command;
    expect(log.refuse(restore("n1"))).toContain("not in pool big any more");
    const image = cluster.draft();
    expect(log.refuse({ kind: "shared-draft", uuid: "b", pool: big, node: "n2", diskMib: 41 })).toContain("has 40 MiB");
    expect(log.refuse(restore("n2"))).toContain("not in pool big any more");
    log.accept(restore("n1"));
    expect(cluster.volume).toMatchObject({ image, state: "used" });
    expect(unassignedCephMib(log.state, big)).toBe(40);
    cluster.expectSameAfterRestart();
  });

  test("of a restore is dropped by another worker only if its own is lost, and is then not taken", () => {
    const cluster = new CephCluster();
    const { log } = cluster;
    const image = cluster.draft();
    const admit = { kind: "writer-admit", image, node: "n1", addresses: ["a:0/1"] } as const;
    const fencingEpoch = cluster.fence("n1", [], image);
    expect(log.refuse({ ...admit, turn: fencingEpoch, isGuest: true })).toContain("is not complete");
    log.accept({ ...admit, turn: fencingEpoch });
    expect(log.refuse({ kind: "shared-drop", image, node: "n2" })).toMatch(/^CONFLICT/);
    cluster.expire("n1");
    log.accept({ kind: "shared-drop", image, node: "n2" });
    log.accept({
      kind: "lease-acquire",
      node: "n1",
      epoch: log.state.leases.get("n1")!.epoch,
      leaseMs: 1,
      killBudgetMs: 0,
    });
    expect(log.refuse({ ...createDb(), hasDisk: true } as Command)).toContain("not in pool big any more");
  });

  test("that is half made is dropped when its VM gets another owner", () => {
    const cluster = new CephCluster();
    cluster.log.accept(createDb());
    const image = cluster.draft();
    cluster.failOver();
    expect(cluster.row(image)?.state).toBe("dropped");
    expect(cluster.log.refuse({ kind: "shared-draft", uuid, pool: big, node: "n1", diskMib: 60 })).toMatch(/^CONFLICT/);
  });
});

describe("a move between pools", () => {
  test("into Ceph is decided by one entry, after which the file may be deleted", () => {
    const cluster = withLocalVm();
    const { log } = cluster;
    log.accept(setStorage("big"));
    log.accept({ kind: "worker-report", node: "n1", stored: [{ uuid, pool: big }] });
    expect(cluster.vm).toMatchObject({ disk: "made", storedIn: { pool: "default" } });
    cluster.use(cluster.draft());
    log.accept({ kind: "worker-report", node: "n1", stored: [{ uuid, pool: name("default") }] });
    log.accept({ kind: "volume-made", name: db, uuid, node: "n1", made: true });
    expect([cluster.vm.disk, cluster.vm.storedIn]).toEqual(["shared", undefined]);
    expect(listCopies(log.state)).toEqual([expect.objectContaining({ node: "n1", isForgotten: true })]);
    expect(listCopies(log.state)[0]?.storage).toBeUndefined();
    cluster.expectSameAfterRestart();
  });

  test.each<[string, Command]>([
    ["a rollback", { kind: "volume-replace", name: db, uuid, node: "n1", reason: "" }],
    ["another wish", setStorage(null)],
    ["a migration", { kind: "vm-migrate", name: db, to: "n2" }],
    ["a deletion", { kind: "vm-delete", name: db }],
  ])("into Ceph does not happen after %s", (_, command) => {
    const cluster = withLocalVm();
    cluster.log.accept(setStorage("big"));
    const image = cluster.draft();
    const fencingEpoch = cluster.fence("n1", [], image);
    cluster.log.accept(command);
    cluster.log.refuse({ kind: "shared-use", image, node: "n1", turn: fencingEpoch });
    expect(cluster.vm.disk).toBe("made");
  });

  test("that has not happened is cancelled by a migration, and none is combined with one", () => {
    const cluster = withLocalVm();
    const { log } = cluster;
    expect(log.refuse({ kind: "vm-migrate", name: db, storage: big })).toContain("into or out of Ceph");
    log.accept(setStorage("big"));
    log.accept({ kind: "vm-migrate", name: db, to: "n4" });
    expect([cluster.vm.spec.storage, cluster.vm.storedIn]).toEqual([undefined, undefined]);
    const inCeph = CephCluster.withRunningVm().log;
    expect(inCeph.refuse({ kind: "vm-carry", name: db, storage: name("default") })).toContain("into or out of Ceph");
  });

  test("out of Ceph needs the turn in which the image was read", () => {
    const cluster = CephCluster.withStoppedVm();
    const { log } = cluster;
    const { image } = cluster.volume;
    const leave = (fencingEpoch: number): Command => ({
      kind: "shared-leave",
      image,
      node: "n1",
      turn: fencingEpoch,
      pool: name("default"),
    });
    expect(log.refuse(leave(cluster.fence("n1")))).toContain("has changed");
    log.accept(setStorage(null));
    const late = leave(cluster.fence("n1"));
    const fencingEpoch = cluster.fence("n1");
    expect(log.refuse(late)).toContain("another operation has begun");
    log.accept({ kind: "shared-replace", image, node: "n1", turn: fencingEpoch, snapshot: "before-1" });
    expect(log.refuse(leave(fencingEpoch))).toContain("must be copied back");
    log.accept({ kind: "shared-replaced", image, node: "n1", turn: fencingEpoch });
    log.accept(leave(fencingEpoch));
    expect([cluster.vm.disk, cluster.vm.sharedImage, cluster.vm.storedIn]).toEqual(["made", undefined, undefined]);
    expect(cluster.row(image)?.state).toBe("dropped");
    cluster.expectSameAfterRestart();
  });

  test("out of Ceph that has not happened does not hinder a failover", () => {
    const cluster = CephCluster.withStoppedVm();
    cluster.log.accept(pools("n1", reportedPool("big"), reportedPool("fast", { kind: "directory" })));
    cluster.log.accept(setStorage("fast"));
    cluster.log.accept(pools("n2"));
    expect(cluster.failOver()).toBe("n3");
    expect(cluster.vm).toMatchObject({ disk: "shared", storedIn: { pool: "big" } });
  });

  test("to another pool in Ceph needs the turns of both images", () => {
    const cluster = CephCluster.withStoppedVm();
    const { log, volume: former } = cluster;
    log.accept({ ...addPool, name: name("next"), cephPool: "next" });
    log.accept(pools("n1", reportedPool("big"), reportedPool("next")));
    log.accept(setStorage("next"));
    const image = cluster.draft("n1", name("next"));
    const use = { kind: "shared-use", image, node: "n1", turn: cluster.fence("n1", [], image) } as const;
    expect(log.refuse(use)).toContain("another operation has begun");
    log.accept({ ...use, formerTurn: cluster.fence("n1") });
    expect([cluster.volume.pool, cluster.row(former.image)?.state]).toEqual(["next", "dropped"]);
  });
});
