/** The cluster counts the room of snapshots, and a drain waits for those that can follow their VM (row D6). */

import { beforeEach, expect, test } from "vitest";
import { drainObstacles } from "../../../../../../src/core/state-machine/decisions/migrations/drain.ts";
import { pendingMigrations } from "../../../../../../src/core/state-machine/decisions/migrations/migration.ts";
import {
  snapshotObstacle,
  snapshotWorkers,
  storedSnapshots,
} from "../../../../../../src/core/state-machine/decisions/migrations/snapshot-drain.ts";
import type { Command } from "../../../../../../src/core/state-machine/model/commands.ts";
import { snapshotLevel } from "../../../../../../src/core/state-machine/model/level.ts";
import { summaryOf } from "../../../../../../src/core/state-machine/model/disks/snapshot-record.ts";
import { refuseOccupied } from "../../../../../../src/daemon/membership/occupied-worker.ts";
import { create, StateLog, name, uuidFor, worker } from "../../state-log.ts";

let log: StateLog;
const db = { name: name("db"), uuid: uuidFor("db") };
const drained = [{ kind: "worker-admin", node: "n1", admin: "drained" }];

/** The report of n1 about snapshots of these sizes. */
function stores(...sizesMib: readonly number[]): Command {
  const snapshots = summaryOf(sizesMib.map((usedMib, at) => ({ uuid: db.uuid, name: `s${at}`, usedMib })));
  return { kind: "worker-report", node: "n1", snapshots };
}

function fail(node: string): void {
  const acquire = { kind: "lease-acquire", node, epoch: 0, leaseMs: 1_000, killBudgetMs: 400 } as const;
  log.accept({ kind: "lease-expire", node, epoch: log.accept<{ epoch: number }>(acquire).epoch });
}

const drain = (): unknown => log.accept({ kind: "worker-admin", node: "n1", admin: "draining" });
const obstacles = () => storedSnapshots(log.state, "n1").map((one) => snapshotObstacle(log.state, one));
const remove = (): void => refuseOccupied(log.state, { id: "n1", name: "n1" });

// The VM is on n2, and n1 keeps a copy of its disk.
beforeEach(() => {
  log = StateLog.started(snapshotLevel);
  for (const node of ["n1", "n2", "n3"]) log.accept(worker(node, { diskMib: 1_000 }));
  log.accept(create("db", { node: "n2", diskMib: 100, start: false }));
  log.accept({ kind: "volume-made", ...db, node: "n2", made: true });
  log.accept({ kind: "volume-found", ...db, node: "n1" });
});

test("snapshots are searched on the owner and on the workers that keep a copy", () => {
  expect(snapshotWorkers(log.state, log.state.vms.get("db")!)).toEqual(["n2", "n1"]);
  log.accept({ kind: "volume-forget", uuid: db.uuid, node: "n1" });
  expect(snapshotWorkers(log.state, log.state.vms.get("db")!)).toEqual(["n2"]);
});

test("no VM gets the room of snapshots, also after a restart and another registration", () => {
  log.accept(stores(300, 200));
  log.accept(worker("n1", { diskMib: 1_000, cpus: 9 }));
  log = StateLog.restarted(log);
  expect(log.refuse(create("big", { node: "n1", diskMib: 401 }))).toMatch(/only 400 of 401 MiB/);
  log.accept(stores());
  log.accept(create("big", { node: "n1", diskMib: 900 }));
});

test("a report has a limited size, and counts all snapshots", () => {
  log.accept(stores(...Array.from({ length: 300 }, () => 2)));
  expect(log.state.workers.get("n1")?.snapshots).toMatchObject({ count: 300, usedMib: 600, first: { length: 200 } });
});

test("level 5 has no reports about snapshots", () => {
  log = StateLog.started(5);
  log.accept(worker("n1"));
  expect(log.refuse(stores(1))).toMatch(/"snapshots" is unknown/);
});

test("a drain and a removal wait until the snapshots have left", () => {
  log.accept(stores(50));
  drain();
  expect(pendingMigrations(log.state)).toEqual([]);
  expect(drainObstacles(log.state, "n1", 20)[0]?.reason).toMatch(/^snapshot s0 of VM db has not moved to n2 yet/);
  expect(remove).toThrow("n1 stores snapshot s0 of VM db");
  log.accept(stores());
  expect(pendingMigrations(log.state)).toEqual(drained);
  expect(remove).not.toThrow();
});

test("a snapshot without room stays: the drain ends, and the worker cannot be removed", () => {
  log.accept(stores(901));
  drain();
  expect(obstacles()).toEqual(["it needs 901 MiB, and worker n2 has 900 MiB free"]);
  expect(pendingMigrations(log.state)).toEqual(drained);
  expect(remove).toThrow("n1 stores snapshot s0 of VM db");
});

test.each(["n1", "n2"])("a drain does not wait for snapshots if %s has failed", (node) => {
  log.accept(stores(50));
  fail(node);
  drain();
  expect(obstacles()).toEqual([`worker ${node} does not answer`]);
  // Without n2, the copy of the disk on n1 is the last one, for which the drain does wait.
  const reasons = drainObstacles(log.state, "n1", 5).map(({ reason }) => reason);
  expect(reasons).toEqual(node === "n1" ? [] : [expect.stringMatching(/^VM db has its newest data here/)]);
  expect(pendingMigrations(log.state)).toEqual(node === "n1" ? drained : []);
});

test("a worker that has failed can be removed with its snapshots", () => {
  log.accept(stores(50));
  fail("n1");
  expect(remove).not.toThrow();
});

test("a drain does not wait for the snapshots of a deleted VM", () => {
  log.accept(stores(50));
  log.accept({ kind: "vm-delete", name: db.name });
  drain();
  expect(pendingMigrations(log.state)).toEqual(drained);
});
