/** Decisions at their limits: exactly enough is accepted, and the smallest difference counts. */

import { beforeEach, expect, test } from "vitest";
import type { Command } from "../../../../../src/core/state-machine/model/commands.ts";
import { newestLevel } from "../../../../../src/core/state-machine/model/level.ts";
import { diskLimit } from "../../../../../src/core/state-machine/model/disks/volume-layout.ts";
import { create, StateLog, name, report, worker } from "../state-log.ts";

let log: StateLog;
const db = name("db");
const add = (disk: string, diskMib: number): Command => ({
  kind: "volume-add",
  name: db,
  disk: { name: disk, diskMib },
});

beforeEach(() => {
  log = StateLog.started(newestLevel);
  log.accept(worker("n1", { drivers: ["qemu"], cpus: 4, memoryMib: 1_000, diskMib: 100 }));
  log.accept(create("other", { driver: "qemu", cpus: 1, memoryMib: 100, diskMib: 10 }));
  log.accept(create("db", { driver: "qemu", cpus: 1, memoryMib: 100, diskMib: 10 }));
});

test.each<readonly [string, number, (amount: number) => Command]>([
  ["a larger disk", 90, (diskMib) => ({ kind: "volume-grow", name: db, diskMib })],
  ["another disk", 80, (diskMib) => add("data", diskMib)],
  ["more memory", 900, (memoryMib) => ({ kind: "vm-set", name: db, memoryMib })],
  ["more processors", 3, (cpus) => ({ kind: "vm-set", name: db, cpus })],
])("%s may take all that the worker has left", (_, most, command) => {
  log.accept(report("db", "running", 1));
  expect(log.refuse(command(most + 1))).toMatch(/^NO_CAPACITY/);
  log.accept(command(most));
});

test("a disk may grow to its own size, but not to less", () => {
  expect(log.accept({ kind: "volume-grow", name: db, diskMib: 10 })).toMatchObject({ changed: false });
  expect(log.refuse({ kind: "volume-grow", name: db, diskMib: 9 })).toMatch(/^INVALID_ARGUMENT/);
});

test("a VM has a limited number of disks", () => {
  for (let disks = 1; disks < diskLimit; disks += 1) log.accept(add(`d${disks}`, 1));
  expect(log.refuse(add("more", 1))).toMatch(/^WRONG_STATE/);
});

test("the time for a start may be that of the boot, but not less", () => {
  const within = (startWithinMs: number) =>
    create("web", { driver: "qemu", memoryMib: 100, bootDeadlineMs: 10_000, startWithinMs });
  expect(log.refuse(within(9_999))).toContain("before its boot deadline");
  log.accept(within(10_000));
});

test.each([{ name: "new" }, { cpus: 5 }, { diskMib: 101 }, { drivers: ["process", "qemu"] }, { labels: ["zone=a"] }])(
  "a worker that registers again with %j is changed",
  (change) => {
    const same = worker("n1", { drivers: ["qemu"], cpus: 4, memoryMib: 1_000, diskMib: 100 });
    expect(log.accept(same)).toMatchObject({ changed: false });
    expect(log.accept({ ...same, ...change } as Command)).toMatchObject({ changed: true });
  },
);
