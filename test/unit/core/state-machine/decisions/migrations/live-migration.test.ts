import { beforeEach, expect, test } from "vitest";
import { textOf } from "../../../../../../src/core/state-machine/texts/wording.ts";
import { arrivalsAt } from "../../../../../../src/core/state-machine/decisions/migrations/live-migration.ts";
import { latestOf } from "../../../../../../src/core/state-machine/state/vm-mismatch.ts";
import { eventsAfter } from "../../../../../../src/core/state-machine/state/events.ts";
import { getVm } from "../../../../../../src/core/state-machine/state/query.ts";
import { emptyState } from "../../../../../../src/core/state-machine/state/state.ts";
import { create, StateLog, name, report, worker } from "../../state-log.ts";

let log: StateLog;
const vm = () => getVm(log.state, "web")!;
const migrateLive = (to?: string) =>
  ({ kind: "vm-carry", name: name("web"), ...(to === undefined ? {} : { to }) }) as const;
const handOver = (node = "n2") =>
  ({
    kind: "vm-hand-over",
    name: name("web"),
    uuid: "uuid-web",
    node,
    generation: vm().generation,
    move: vm().migration?.sinceIndex ?? 1,
  }) as const;
const keep = () =>
  ({
    kind: "vm-keep",
    name: name("web"),
    uuid: "uuid-web",
    move: vm().migration?.sinceIndex ?? 1,
    reason: "tried",
  }) as const;
const room = (node: string) => log.state.usage.get(node)?.memoryMib ?? 0;

beforeEach(() => {
  log = new StateLog(emptyState(), 2);
  log.accept({ kind: "cluster-init", clusterId: "cluster-1" });
  for (const node of ["n1", "n2", "n3"]) log.accept(worker(node, { drivers: ["process", "qemu"] }));
  log.accept(create("web", { node: "n1", driver: "qemu", memoryMib: 128 }));
  log.accept(report("web", "running", 1, { node: "n1" }));
});

test("the VM runs at the source, with resources reserved at both workers, until the target is the owner", () => {
  log.accept(migrateLive("n2"));
  expect(vm()).toMatchObject({
    owner: "n1",
    desired: "running",
    observed: "running",
    generation: 1,
    migration: { to: "n2", live: true },
  });
  expect([room("n1"), room("n2")]).toEqual([128, 128]);
  expect(arrivalsAt(log.state, "n2").map(({ spec }) => spec.name)).toEqual(["web"]);
  expect(arrivalsAt(log.state, "n3")).toEqual([]);
  log.accept(handOver());
  expect(vm()).toMatchObject({ owner: "n2", desired: "running", observed: "pending", generation: 2, carriedTo: 2 });
  expect(vm().migration).toBeUndefined();
  expect([room("n1"), room("n2")]).toEqual([0, 128]);
  expect(log.refuse(report("web", "running", 1, { node: "n1" }))).toMatch(/CONFLICT/);
});

test.each([
  [9, ["moved", "pending", "starting", "running"], ""],
  [10, ["moved", "running"], "after its live migration, without a reboot"],
])("at level %i, the events of a live migration are %j", (level, whats, text) => {
  log = StateLog.started(level);
  for (const node of ["n1", "n2"]) log.accept(worker(node, { drivers: ["qemu"] }));
  log.accept(create("web", { node: "n1", driver: "qemu", memoryMib: 128 }));
  log.accept(report("web", "running", 1));
  log.accept(migrateLive("n2"));
  const since = log.index;
  log.accept(handOver());
  for (const observed of ["starting", "running"] as const) log.accept(report("web", observed, 2, { node: "n2" }));
  const { events } = eventsAfter(log.state, since, 100);
  expect([events.map(({ what }) => what), events.at(-1)?.text]).toEqual([whats, text]);
});

test("the target of a move cannot be removed, and from level 2 on the refusal names the VM", () => {
  log.accept(migrateLive("n2"));
  const remove = { kind: "worker-remove", node: "n2" } as const;
  expect(log.refuse(remove)).toBe("WRONG_STATE worker n2 (n2) holds ; delete them first");
  log.accept({ kind: "cluster-level", level: 2 });
  expect(log.refuse(remove)).toBe("WRONG_STATE worker n2 (n2) holds 1 VM; drain it first");
});

test("after a failed move the VM stays and shows the reason, and later reports about the move are refused", () => {
  log.accept(migrateLive("n2"));
  const late = handOver();
  log.accept(keep());
  expect(vm()).toMatchObject({ owner: "n1", observed: "running", generation: 1 });
  expect(vm().failure).toMatch(/was to move with its memory to worker n2 and stays: tried/);
  expect([room("n1"), room("n2")]).toEqual([128, 0]);
  expect(log.refuse(late)).toMatch(/CONFLICT/);
  log.accept(migrateLive("n2"));
  expect(log.refuse(late)).toMatch(/CONFLICT/);
});

test("a command based on the record before the move is refused", () => {
  const read = vm();
  log.accept(migrateLive("n2"));
  expect(latestOf(log.state, read)).toBe(vm());
  log.accept({ kind: "vm-restart", name: name("web"), force: false });
  expect(latestOf(log.state, read)).toBe(read);
});

test("a VM has one move at a time, and cannot be paused meanwhile", () => {
  log.accept(migrateLive("n2"));
  expect(log.refuse(migrateLive("n3"))).toMatch(/CONFLICT/);
  expect(log.refuse({ kind: "vm-migrate", name: name("web") })).toMatch(/CONFLICT/);
  expect(log.refuse({ kind: "vm-pause", name: name("web") })).toMatch(/CONFLICT/);
});

test.each(["vm-stop", "vm-restart", "vm-delete"] as const)("%s ends the move", (kind) => {
  log.accept(migrateLive("n2"));
  const late = handOver();
  log.accept(kind === "vm-delete" ? { kind, name: name("web") } : { kind, name: name("web"), force: false });
  expect(vm().migration).toBeUndefined();
  expect(room("n2")).toBe(0);
  expect(log.refuse(late)).toMatch(/CONFLICT/);
});

test("a move ends if the guest ends", () => {
  log.accept(migrateLive("n2"));
  log.accept(
    report("web", "failed", 1, { node: "n1", exit: { how: "crash", code: 1, signal: null }, failure: "it crashed" }),
  );
  expect(vm()).toMatchObject({ owner: "n1", observed: "failed" });
  expect(vm().migration).toBeUndefined();
});

test("a target that lost its lease does not become the owner", () => {
  const { epoch } = log.accept<{ epoch: number }>({
    kind: "lease-acquire",
    node: "n2",
    epoch: 0,
    leaseMs: 1_000,
    killBudgetMs: 500,
  });
  log.accept(migrateLive("n2"));
  log.accept({ kind: "lease-expire", node: "n2", epoch });
  expect(log.refuse(handOver())).toMatch(/WRONG_STATE.*lost its lease/);
});

test("a live migration that is not possible is refused with advice", () => {
  log.accept(create("plain", { node: "n1", driver: "process" }));
  log.accept(report("plain", "running", 1, { node: "n1" }));
  expect(log.refuse({ kind: "vm-carry", name: name("plain") })).toMatch(
    /WRONG_STATE.*the driver process.*without --live/,
  );
  log.accept(create("disk", { node: "n1", driver: "qemu", diskMib: 64 }));
  log.accept(report("disk", "running", 1, { node: "n1" }));
  expect(log.refuse({ kind: "vm-carry", name: name("disk") })).toMatch(/WRONG_STATE.*has a disk/);
  log.accept(create("idle", { node: "n1", driver: "qemu", start: false }));
  expect(log.refuse({ kind: "vm-carry", name: name("idle") })).toMatch(/WRONG_STATE.*only one that runs/);
});

test("a refusal during a restart does not say that the VM is running as wanted, except in the frozen texts of level 1", () => {
  log.accept({ kind: "vm-restart", name: name("web"), force: false });
  expect(log.refuse(migrateLive("n2"))).toMatch(/VM web is running, wanted running: only one that runs/);
  expect(textOf(["vm-without-memory", "web", "running", "running"], 2)).toMatch(
    /^VM web is not running yet after its latest change: only a running VM can migrate live/,
  );
});
