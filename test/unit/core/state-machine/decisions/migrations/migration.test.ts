import { beforeEach, expect, test } from "vitest";
import { pendingMigrations } from "../../../../../../src/core/state-machine/decisions/migrations/migration.ts";
import { getVm } from "../../../../../../src/core/state-machine/state/query.ts";
import { create, StateLog, name, report, worker } from "../../state-log.ts";

let log: StateLog;
const vm = () => getVm(log.state, "web")!;
const migrate = (to?: string) =>
  ({ kind: "vm-migrate", name: name("web"), ...(to === undefined ? {} : { to }) }) as const;
const ended = (observed: "stopped" | "failed" = "stopped") =>
  log.accept(report("web", observed, vm().generation, { node: vm().owner }));
/** Applies all commands that the leader must submit, until there are none left. */
function submitPendingMigrations(): void {
  for (const command of pendingMigrations(log.state)) log.run(command);
}

beforeEach(() => {
  log = StateLog.started();
  for (const node of ["n1", "n2", "n3"]) log.accept(worker(node));
  log.accept(create("web", { node: "n1" }));
  log.accept(report("web", "running", 1, { node: "n1" }));
});

test("the VM is stopped first, and gets its new owner after the old one has reported the end", () => {
  log.accept(migrate("n2"));
  expect(vm()).toMatchObject({
    owner: "n1",
    desired: "stopped",
    generation: 2,
    migration: { to: "n2", restart: true },
  });
  expect(pendingMigrations(log.state)).toEqual([]);
  expect(log.refuse({ kind: "vm-switch", name: name("web"), uuid: "uuid-web", generation: 2 })).toMatch(/WRONG_STATE/);
  ended();
  expect(pendingMigrations(log.state)).toEqual([{ kind: "vm-switch", name: "web", uuid: "uuid-web", generation: 2 }]);
  submitPendingMigrations();
  expect(vm()).toMatchObject({ owner: "n2", desired: "running", observed: "pending", generation: 3 });
  expect(vm().migration).toBeUndefined();
  expect(log.refuse({ kind: "vm-switch", name: name("web"), uuid: "uuid-web", generation: 2 })).toMatch(/CONFLICT/);
  expect(log.refuse(report("web", "running", 3, { node: "n1" }))).toMatch(/CONFLICT/);
});

test("a stopped VM moves at once and stays stopped", () => {
  log.accept({ kind: "vm-stop", name: name("web"), force: false });
  ended();
  log.accept(migrate());
  submitPendingMigrations();
  expect(vm()).toMatchObject({ desired: "stopped", observed: "stopped" });
  expect(vm().owner).not.toBe("n1");
  expect(pendingMigrations(log.state)).toEqual([]);
});

test("a VM that never ran moves at once, too", () => {
  log.accept(create("idle", { node: "n1", start: false }));
  log.accept({ kind: "vm-migrate", name: name("idle"), to: "n3" });
  submitPendingMigrations();
  expect(getVm(log.state, "idle")).toMatchObject({ owner: "n3", desired: "stopped", observed: "stopped" });
});

test("a VM has one move at a time, and is not stopped if no worker has room", () => {
  log.accept(migrate("n2"));
  expect(log.refuse(migrate("n3"))).toMatch(/CONFLICT/);
  log.accept(create("other", { node: "n2", memoryMib: 700 }));
  ended();
  // The planned worker is full by now, so the next best one is used.
  log.accept(create("full", { node: "n2", memoryMib: 100 }));
  submitPendingMigrations();
  expect(vm().owner).toBe("n3");
  log.accept(create("filler", { node: "n1", memoryMib: 1_000 }));
  expect(log.refuse(migrate("n1"))).toMatch(/NO_CAPACITY/);
  expect(vm()).toMatchObject({ desired: "running", owner: "n3" });
});

test("if no worker has room any more, the VM continues at its old worker and shows the reason", () => {
  log.accept(migrate("n2"));
  for (const node of ["n2", "n3"]) log.accept(create(`fills-${node}`, { node, memoryMib: 1_000 }));
  ended();
  submitPendingMigrations();
  expect(vm()).toMatchObject({ owner: "n1", desired: "running", observed: "pending", generation: 3 });
  expect(vm().failure).toMatch(/has no other place/);
  expect(vm().migration).toBeUndefined();
});

test.each([
  ["vm-start", "running"],
  ["vm-stop", "stopped"],
  ["vm-delete", "deleted"],
] as const)("%s while it is to move: it stays", (kind, desired) => {
  log.accept(migrate("n2"));
  log.accept(kind === "vm-stop" ? { kind, name: name("web"), force: false } : { kind, name: name("web") });
  expect(vm()).toMatchObject({ owner: "n1", desired });
  expect(vm().migration).toBeUndefined();
  expect(pendingMigrations(log.state)).toEqual([]);
});

test("if the source fails during a move, the VM fails over as usual", () => {
  const { epoch } = log.accept<{ epoch: number }>({
    kind: "lease-acquire",
    node: "n1",
    epoch: 0,
    leaseMs: 1_000,
    killBudgetMs: 500,
  });
  log.accept(migrate("n2"));
  log.accept({ kind: "lease-expire", node: "n1", epoch });
  log.accept({ kind: "vm-reassign", name: name("web"), uuid: "uuid-web", from: "n1", generation: 2 });
  submitPendingMigrations();
  expect(vm()).toMatchObject({ desired: "running", observed: "pending" });
  expect(vm().owner).not.toBe("n1");
  expect(vm().migration).toBeUndefined();
});

test("a drain moves the VMs of a worker one by one, and the worker gets none until it is active again", () => {
  log.accept({ kind: "worker-admin", node: "n1", admin: "draining" });
  expect(log.refuse({ kind: "worker-admin", node: "n1", admin: "drained" })).toMatch(/WRONG_STATE.*still holds 1 VM/);
  expect(log.refuse(create("more", { node: "n1" }))).toMatch(/NO_CAPACITY.*is draining/);
  submitPendingMigrations();
  expect(vm()).toMatchObject({ desired: "stopped", migration: { to: null, restart: true } });
  submitPendingMigrations();
  ended();
  submitPendingMigrations();
  expect(vm().owner).not.toBe("n1");
  submitPendingMigrations();
  expect(log.state.workers.get("n1")).toMatchObject({ admin: "drained" });
  expect(pendingMigrations(log.state)).toEqual([]);
  log.accept({ kind: "worker-admin", node: "n1", admin: "active" });
  log.accept(create("back", { node: "n1" }));
});

test("a drain does not stop a VM for which no other worker has room", () => {
  for (const node of ["n2", "n3"]) log.accept(create(`fills-${node}`, { node, memoryMib: 1_000 }));
  log.accept({ kind: "worker-admin", node: "n1", admin: "draining" });
  expect(pendingMigrations(log.state)).toEqual([]);
  expect(vm()).toMatchObject({ owner: "n1", desired: "running", observed: "running" });
});
