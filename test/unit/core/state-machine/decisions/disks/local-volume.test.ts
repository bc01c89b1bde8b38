/** VMs that stay where their disk is: the commands that the leader proposes for them. */

import { beforeEach, describe, expect, test } from "vitest";
import { LeaseBook } from "../../../../../../src/core/worker/duties/lease-book.ts";
import {
  volumeWait,
  waitingForVolumesOf,
} from "../../../../../../src/core/state-machine/decisions/disks/local-volume.ts";
import { pendingMigrations } from "../../../../../../src/core/state-machine/decisions/migrations/migration.ts";
import { Pace } from "../../../../../../src/core/worker/duties/pace.ts";
import { getVm } from "../../../../../../src/core/state-machine/state/query.ts";
import { ReservationBook } from "../../../../../../src/core/worker/duties/reservation-book.ts";
import { create, StateLog, name, report, worker } from "../../state-log.ts";

const exit = { how: "host-stop", code: null, signal: null } as const;
const policy = { failoverAfterMs: 1, driftPermille: 0, degradedAfterMs: 1, failedAfterMs: 1, movesPerMinute: 99 };
let log: StateLog;
const vm = (it: string) => getVm(log.state, it)!;
const ended = (it: string) => log.accept(report(it, "stopped", vm(it).generation, { node: vm(it).owner, exit }));
const loseWorker = (): void => {
  log.accept({ kind: "lease-acquire", node: "n1", epoch: 0, leaseMs: 1_000, killBudgetMs: 100 });
  log.accept({ kind: "lease-expire", node: "n1", epoch: log.index });
};
const moves = () => new LeaseBook(policy).moves(log.state, 0, () => false).map(({ spec }) => spec.name);

beforeEach(() => {
  log = StateLog.started();
  for (const node of ["n1", "n2"]) log.accept(worker(node));
});

function running(it: string, diskMib: number, options = {}): void {
  log.accept(create(it, { node: "n1", diskMib, memoryMib: 100, ...options }));
  log.accept(report(it, "running", 1));
}

test("only VMs without data on their disks leave a lost worker", () => {
  running("plain", 0);
  running("db", 8);
  running("old", 8);
  log.accept({ kind: "vm-delete", name: name("old") });
  log.accept(create("booting", { node: "n1", diskMib: 8 }));
  log.accept(create("new", { node: "n1", diskMib: 8, memoryMib: 100, start: false }));
  expect([volumeWait(log.state, vm("db")), waitingForVolumesOf(log.state, "n1")]).toEqual([null, []]);
  loseWorker();
  expect(moves()).toEqual(["old", "plain", "new"]);
  expect(waitingForVolumesOf(log.state, "n1")).toEqual(["booting", "db"]);
  expect(volumeWait(log.state, vm("db"))).toBe("worker n1, which holds its disk and does not answer");
  expect(volumeWait(log.state, vm("new"))).toBeNull();
});

test("a drain moves no VM with a disk", () => {
  running("plain", 0);
  running("db", 8);
  log.accept({ kind: "worker-admin", node: "n1", admin: "draining" });
  expect(pendingMigrations(log.state)).toEqual([{ kind: "vm-migrate", name: "plain" }]);
});

describe("a preempted VM with a disk", () => {
  test("waits for its worker, not for capacity, when that has failed", () => {
    running("db", 8, { memoryMib: 1_024, priority: 1 });
    log.accept(create("urgent", { node: "n1", memoryMib: 1_024, priority: 5, preempt: true }));
    pendingMigrations(log.state).forEach((command) => log.run(command));
    loseWorker();
    expect(volumeWait(log.state, vm("db"))).toBe("worker n1, which holds its disk and does not answer");
  });

  test("starts again at the worker of its disk when there is room", () => {
    running("db", 8, { memoryMib: 1_024, priority: 1 });
    log.accept(create("urgent", { node: "n1", memoryMib: 1_024, priority: 5, preempt: true }));
    const submitPendingMigrations = (): void => pendingMigrations(log.state).forEach((command) => log.run(command));
    submitPendingMigrations();
    ended("db");
    submitPendingMigrations();
    expect([vm("urgent").waiting, vm("db").owner, vm("db").desired]).toEqual([undefined, "n1", "stopped"]);
    expect([pendingMigrations(log.state), volumeWait(log.state, vm("db"))]).toEqual([
      [],
      "capacity on worker n1, which holds its disk",
    ]);
    log.accept(report("urgent", "running", vm("urgent").generation));
    log.accept({ kind: "vm-stop", name: name("urgent"), force: false });
    ended("urgent");
    expect(pendingMigrations(log.state)).toEqual([{ kind: "vm-start", name: "db" }]);
    submitPendingMigrations();
    expect(vm("db")).toMatchObject({ owner: "n1", desired: "running" });
    expect([vm("db").migration, pendingMigrations(log.state)]).toEqual([undefined, []]);
  });
});

test("an unconfirmed start is cancelled only if another worker can take the VM", () => {
  log.accept(create("plain", { node: "n1" }));
  log.accept(create("db", { node: "n1", diskMib: 8 }));
  const book = new ReservationBook(new Pace(99));
  const lapsed = (nowMs: number) =>
    book
      .lapsed(
        log.state,
        1,
        nowMs,
        () => false,
        () => true,
      )
      .map((lapse) => lapse.vm);
  for (let nowMs = 0; nowMs < 600_000; nowMs += 4_000)
    if (lapsed(nowMs).includes(name("db"))) throw new Error("its data may be there");
  expect(lapsed(600_000)).toEqual(["plain"]);
});
