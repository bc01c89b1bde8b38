/** Projects and their limits in the replicated state (row W11). */

import { beforeEach, expect, test } from "vitest";
import type { Command } from "../../../../../../src/core/state-machine/model/commands.ts";
import { emptyState, rowsOf, stateFromRows } from "../../../../../../src/core/state-machine/state/state.ts";
import { create, StateLog, name, worker } from "../../state-log.ts";

let log: StateLog;
const web = name("web");
const a = name("a");
const inWeb = (vm: string, more: object = {}) => create(vm, { project: "web", cpus: 1, memoryMib: 64, ...more });
const limit = (limits: object) => log.accept({ kind: "project-set", name: web, limits });
const set = (settings: object): Command => ({ kind: "vm-set", name: a, settings });
const replyTo = (command: Command) => log.run(command);
const full = (text: string) => ({ ok: false, code: "NO_CAPACITY", message: expect.stringContaining(text) });

beforeEach(() => {
  log = new StateLog(emptyState());
  log.accept({ kind: "cluster-init", clusterId: "c", level: 5 });
  for (const node of ["n1", "n2"]) log.accept(worker(node, { cpus: 64, drivers: ["process", "qemu"] }));
  log.accept({ kind: "project-create", name: web, limits: {} });
});

test.each([
  [{ cpus: 2 }, "2 of 2 CPUs"],
  [{ memoryMib: 191 }, "128 of 191 MiB of memory"],
  [{ diskMib: 20 }, "20 of 20 MiB of disk"],
  [{ vms: 2 }, "2 of 2 VMs"],
])("the limit %j admits two VMs, also stopped ones, and not a third", (limits, text) => {
  limit(limits);
  for (const vm of ["a", "b"]) log.accept({ ...inWeb(vm, { diskMib: 10 }), start: false } as Command);
  expect(replyTo(inWeb("c", { diskMib: 10 }))).toMatchObject(full(`project web uses ${text}`));
  log.accept(create("c"));
  const again = stateFromRows(rowsOf(log.state));
  expect([again.projects.get("web"), again.projectUsage]).toEqual([limits, log.state.projectUsage]);
});

test("each way to grow is checked, and a limit below the use refuses nothing else", () => {
  log.accept({ ...inWeb("a", { cpus: 4, diskMib: 10, driver: "qemu" }), start: false } as Command);
  log.accept(create("other"));
  limit({ cpus: 1, diskMib: 15 });
  for (const command of [
    set({ cpus: 5 }),
    set({ replicas: 2 }),
    { kind: "volume-grow", name: a, diskMib: 16 },
    { kind: "volume-add", name: a, disk: { name: "data", diskMib: 6 } },
    { kind: "vm-set", name: name("other"), settings: { project: "web" } },
  ] as Command[])
    expect(replyTo(command), JSON.stringify(command)).toMatchObject(full("project web uses"));
  for (const command of [set({ cpus: 3 }), set({ memoryMib: 128 }), { kind: "vm-start", name: a } as const])
    log.accept(command);
  expect(log.state.projectUsage.get("web")).toEqual({ cpus: 3, memoryMib: 128, diskMib: 10, vms: 1 });
  limit({ cpus: null });
  expect(log.state.projects.get("web")).toEqual({ diskMib: 15 });
});

test("a project must exist, and is deleted only without workloads", () => {
  expect(replyTo(inWeb("a", { project: "typo" }))).toMatchObject({ code: "NOT_FOUND" });
  expect(replyTo({ kind: "project-create", name: web, limits: {} })).toMatchObject({ code: "ALREADY_EXISTS" });
  log.accept(inWeb("a"));
  expect(replyTo({ kind: "project-delete", name: web })).toMatchObject({ code: "WRONG_STATE" });
  log.accept(set({ project: null }));
  log.accept({ kind: "project-delete", name: web });
  expect([log.state.projects.size, log.state.projectUsage.size]).toEqual([0, 0]);
});
