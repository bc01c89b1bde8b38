/** The pools that a project may use, and its limit of snapshots, in the replicated state (row Y8). */

import { beforeEach, expect, test } from "vitest";
import type { Command } from "../../../../../src/core/state-machine/model/commands.ts";
import { create, StateLog, name, worker } from "../state-log.ts";

let log: StateLog;
const shop = name("shop");
const db = name("db");
const fast = name("fast");
const limit = (more: object): Command => ({ kind: "project-set", name: shop, limits: {}, ...more });
const vm = (vmName: string, more: object = {}) =>
  create(vmName, { driver: "qemu", project: shop, diskMib: 8, start: false, ...more });

function start(level: number): void {
  log = StateLog.started(level);
  log.accept(worker("n1", { drivers: ["qemu"] }));
  const sizes = { sizeMib: 100, snapshotMib: 0, totalMib: 100, freeMib: 100 };
  log.accept({ kind: "worker-report", node: "n1", pools: [{ name: fast, kind: "directory", path: "/f", ...sizes }] });
  log.accept({ kind: "project-create", name: shop, limits: {} });
}

beforeEach(() => start(8));

test("without the setting, a project uses every pool; each setting stays until it is removed", () => {
  log.accept(limit({ pools: ["fast", "b"], snapshotMib: 5 }));
  log.accept(limit({ limits: { vms: 9 } }));
  expect(log.state.projects.get(shop)).toMatchObject({ pools: ["b", "fast"], snapshotMib: 5 });
  log.accept(limit({ pools: null, snapshotMib: null }));
  expect(Object.keys(log.state.projects.get(shop)!)).toEqual(["vms", "identity"]);
  log.accept(vm("a"));
  log.accept(vm("b", { storage: fast }));
});

test("no command gives the project space in another pool, and the disks that are there stay", () => {
  log.accept(vm("db"));
  log.accept(vm("cache", { storage: fast }));
  log.accept(create("loose", { driver: "qemu", diskMib: 8, start: false }));
  log.accept(limit({ pools: [fast] }));
  log.accept(vm("diskless", { diskMib: 0 }));
  for (const command of [
    vm("new"),
    { kind: "vm-set", name: db, diskMib: 16 },
    { kind: "vm-set", name: "diskless", diskMib: 8 },
    { kind: "vm-set", name: db, volumes: [{ name: "data", diskMib: 1 }] },
    { kind: "vm-set", name: "loose", settings: { project: shop } },
    { kind: "vm-set", name: "cache", settings: { storage: null } },
  ] as Command[])
    expect(log.refuse(command), JSON.stringify(command)).toMatch(/^NO_CAPACITY .* project shop may use only fast/);
  log.accept(vm("new", { storage: fast }));
  log.accept({ kind: "vm-set", name: db, cpus: 2 });
  log.accept({ kind: "vm-start", name: db });
});

test("a migration does not bring the disks into another pool", () => {
  log.accept(vm("db"));
  log.accept(worker("n2", { drivers: ["qemu"] }));
  log.accept({ kind: "worker-report", node: "n2", pools: log.state.workers.get("n1")!.pools! });
  log.accept(limit({ pools: ["default"] }));
  const move = { kind: "vm-migrate", name: db, to: "n2", storage: fast } as const;
  expect(log.refuse(move)).toContain("project shop may use only default");
  log.accept(limit({ pools: ["default", fast] }));
  log.accept(move);
});

test("level 7 has neither setting", () => {
  start(7);
  for (const more of [{ pools: [fast] }, { snapshotMib: 5 }]) expect(log.refuse(limit(more))).toContain("is unknown");
});
