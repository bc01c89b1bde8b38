/** Pools in the replicated state: placement, the room of each pool, and where volumes and copies are (row D7). */

import { expect, test } from "vitest";
import {
  poolUsers,
  unassignedMib,
} from "../../../../../../src/core/state-machine/decisions/placement/pool-capacity.ts";
import { isProtected } from "../../../../../../src/core/state-machine/decisions/failover/takeover.ts";
import type { Command } from "../../../../../../src/core/state-machine/model/commands.ts";
import { storageLevel } from "../../../../../../src/core/state-machine/model/level.ts";
import type { WorkerPool } from "../../../../../../src/core/state-machine/model/disks/pool-record.ts";
import type { VmRecord } from "../../../../../../src/core/state-machine/model/records.ts";
import { getVm, listCopies, replicaOf } from "../../../../../../src/core/state-machine/state/query.ts";
import { IncidentWatch } from "../../../../../../src/core/worker/duties/incident-watch.ts";
import { observationOf } from "../../../worker/duties/trouble-survey.ts";
import { create, StateLog, name, report, uuidFor, worker } from "../../state-log.ts";

const db = name("db");
const uuid = uuidFor("db");
const fast = name("fast");
const slow = name("slow");

function pool(text: string, more: Partial<WorkerPool> = {}): WorkerPool {
  const sizes = { sizeMib: 100, snapshotMib: 0, totalMib: 1_000, freeMib: 1_000 };
  return { name: name(text), kind: "directory", path: `/mnt/${text}`, ...sizes, ...more };
}

const pools = (node: string, ...all: WorkerPool[]): Command => ({ kind: "worker-report", node, pools: all });
const vmOf = ({ state }: StateLog): VmRecord => getVm(state, db)!;

/** n1 and n2 have both pools, n3 has `slow`. The data directories have room for 50 MiB. */
function cluster(): StateLog {
  const log = StateLog.started(storageLevel);
  for (const node of ["n1", "n2", "n3"]) {
    log.accept(worker(node, { diskMib: 50, drivers: ["qemu"] }));
    log.accept(pools(node, pool("slow"), ...(node === "n3" ? [] : [pool("fast")])));
  }
  return log;
}

function withStoppedVm(replicas = 1): StateLog {
  const log = cluster();
  log.accept(create("db", { node: "n1", driver: "qemu", diskMib: 60, storage: fast, start: false, replicas }));
  log.accept({ kind: "volume-made", name: db, uuid, node: "n1", made: true });
  return log;
}

/** Returns the room in `default`, `fast` and `slow`. A node that restarts must count the same. */
function roomOn(log: StateLog, node: string): readonly number[] {
  expect(StateLog.restarted(log).state.usage).toEqual(log.state.usage);
  const record = log.state.workers.get(node)!;
  return [name("default"), fast, slow].map((it) => unassignedMib(log.state, record, it));
}

function finishMove(log: StateLog, node: string, failure: string | null): void {
  const { migration, generation } = vmOf(log);
  log.accept({ kind: "volume-copied", name: db, uuid, node, move: migration!.sinceIndex, failure });
  log.accept({ kind: "vm-switch", name: db, uuid, generation });
}

test("below their level, pools are in no command", () => {
  const log = StateLog.started(storageLevel - 1);
  log.accept(worker("n1"));
  const commands: readonly Command[] = [
    pools("n1", pool("fast")),
    { kind: "worker-report", node: "n1", stored: [{ uuid, pool: fast }] },
    create("db", { storage: fast }),
    { kind: "vm-set", name: db, settings: { storage: fast } },
    { kind: "vm-migrate", name: db, storage: fast },
    { kind: "vm-carry", name: db, storage: fast },
  ];
  for (const command of commands) expect(log.refuse(command)).toMatch(/^INVALID_ARGUMENT .*(pools|stored|storage)/);
});

test("a VM and its replica take room only in their pool, on workers that have it", () => {
  const log = withStoppedVm(2);
  expect(replicaOf(log.state, uuid)).toMatchObject({ node: "n2", storage: "fast" });
  for (const node of ["n1", "n2"]) expect(roomOn(log, node)).toEqual([50, 40, 100]);
  const refusal = log.refuse(create("web", { driver: "qemu", diskMib: 41, storage: fast }));
  expect(refusal).toMatch(/n1 .* 40 of 41 MiB in pool fast.*n3 .* has no pool fast/);
  expect(log.refuse({ kind: "vm-set", name: db, diskMib: 101 })).toMatch(/^NO_CAPACITY/);
  log.accept({ kind: "vm-set", name: db, diskMib: 100 });
  for (const node of ["n1", "n2"]) expect(roomOn(log, node)).toEqual([50, 0, 100]);
  expect(poolUsers(log.state, "n2", fast)).toEqual(["db"]);
});

test("snapshots take room in their own pool, and a new registration keeps the pools", () => {
  const log = cluster();
  log.accept({ kind: "worker-report", node: "n1", snapshots: { count: 2, usedMib: 30 } });
  log.accept(pools("n1", pool("fast", { snapshotMib: 20 }), pool("slow")));
  log.accept(worker("n1", { diskMib: 60, drivers: ["qemu"] }));
  expect(roomOn(log, "n1")).toEqual([50, 80, 100]);
  log.accept(pools("n1"));
  expect(log.state.workers.get("n1")).not.toHaveProperty("pools");
});

test("an unavailable pool gets no VM, and its copy stays but protects nothing", () => {
  const log = withStoppedVm(2);
  const since = replicaOf(log.state, uuid)!.sinceIndex;
  log.accept({ kind: "volume-in-sync", name: db, uuid, node: "n1", since });
  expect(isProtected(log.state, vmOf(log))).toBe(true);
  log.accept(pools("n2", pool("fast", { problem: "is not mounted" })));
  expect(isProtected(log.state, vmOf(log))).toBe(false);
  expect(replicaOf(log.state, uuid)).toMatchObject({ node: "n2", state: "in-sync" });
  expect(log.refuse(create("web", { node: "n2", driver: "qemu", diskMib: 1, storage: fast }))).toMatch(/not mounted/);
  const reported = new IncidentWatch().report(observationOf(log.state));
  expect(reported).toMatchObject({ begun: [{ kind: "pool-unavailable", subject: "fast of worker n2" }] });
});

test("after a change of the pool, both have the room until the worker has moved the files", () => {
  const log = withStoppedVm(2);
  const set = (storage: string): Command => ({ kind: "vm-set", name: db, settings: { storage: name(storage) } });
  expect(log.refuse(set("none"))).toMatch(/worker n1 has no pool none/);
  expect(log.refuse(set("default"))).toMatch(/50 of 60 MiB in pool default/);
  log.accept(pools("n2", pool("fast")));
  expect(log.refuse(set("slow"))).toMatch(/worker n2 has no pool slow/);
  log.accept(pools("n2", pool("fast"), pool("slow")));
  log.accept(set("slow"));
  expect(vmOf(log)).toMatchObject({ spec: { storage: "slow" }, storedIn: { pool: "fast" } });
  expect(roomOn(log, "n1")).toEqual([50, 40, 40]);
  for (const node of ["n1", "n2"]) {
    log.accept({ kind: "worker-report", node, stored: [{ uuid, pool: slow }] });
    expect(roomOn(log, node)).toEqual([50, 100, 40]);
  }
  expect(vmOf(log)).not.toHaveProperty("storedIn");
});

test("a move gives the VM a pool that only the target has, and the former worker keeps its copy in the old one", () => {
  const log = withStoppedVm();
  log.accept(pools("n1", pool("fast")));
  log.accept({ kind: "vm-migrate", name: db, to: "n3", storage: slow });
  expect([roomOn(log, "n1"), roomOn(log, "n3")]).toEqual([
    [50, 40, 0],
    [50, 0, 40],
  ]);
  finishMove(log, "n3", null);
  expect(vmOf(log)).toMatchObject({ owner: "n3", spec: { storage: "slow" } });
  expect(vmOf(log)).not.toHaveProperty("storedIn");
  expect(listCopies(log.state, uuid)).toMatchObject([{ node: "n1", storage: "fast" }]);
});

test("after a move that fails, the VM has its former pool", () => {
  const log = withStoppedVm();
  log.accept({ kind: "vm-migrate", name: db, to: "n3", storage: slow });
  finishMove(log, "n3", "the disk is full");
  expect(vmOf(log)).toMatchObject({ owner: "n1", spec: { storage: "fast" } });
  expect([roomOn(log, "n1"), roomOn(log, "n3")]).toEqual([
    [50, 40, 100],
    [50, 0, 100],
  ]);
});

test("a live move into another pool is refused where the target would write its copy in the old one", () => {
  const log = withStoppedVm(2);
  log.accept({ kind: "vm-start", name: db });
  log.accept(report("db", "running", vmOf(log).generation));
  const since = replicaOf(log.state, uuid)!.sinceIndex;
  log.accept({ kind: "volume-in-sync", name: db, uuid, node: "n1", since });
  const carry = { kind: "vm-carry", name: db, disk: true, storage: slow } as const;
  expect(log.refuse({ ...carry, to: "n2" })).toMatch(/n2 has a copy .* in pool fast/);
  log.accept({ ...carry, to: "n3" });
});

test("a pool that fills up is a problem from a tenth of free space on, until it has more than that again", () => {
  const log = cluster();
  const settings = { webhook: "https://example.org/", everyMs: 1_000 };
  log.accept({ kind: "notify-set", name: name("ops"), settings });
  const reportWith = (freeMib: number) => {
    log.accept(pools("n1", pool("fast", { freeMib })));
    return new IncidentWatch().report(observationOf(log.state));
  };
  expect(reportWith(100)).toBeNull();
  const begun = reportWith(99);
  expect(begun).toMatchObject({ begun: [{ kind: "pool-filling", detail: "99 of 1000 MiB are free" }] });
  log.accept(begun!);
  expect([120, 150].map(reportWith)).toMatchObject([null, { over: [expect.any(String)] }]);
});
