import { beforeEach, describe, expect, test } from "vitest";
import { pendingMigrations } from "../../../../../../src/core/state-machine/decisions/migrations/migration.ts";
import { requiredActions } from "../../../../../../src/core/state-machine/state/required-actions.ts";
import { planVm } from "../../../../../../src/core/state-machine/decisions/placement/plan.ts";
import { getVm, getWorker } from "../../../../../../src/core/state-machine/state/query.ts";
import type { VmSpec } from "../../../../../../src/core/state-machine/model/records.ts";
import { digest } from "../../../../../../src/core/state-machine/state/state.ts";
import { create, StateLog, name, report, spec, worker } from "../../state-log.ts";

let log: StateLog;
const vm = (it: string) => getVm(log.state, it)!;
const reservationState = (it: string) => log.state.reservations.get(it)?.state;
const reportVm = (it: string, observed: "running" | "stopped") =>
  log.accept(report(it, observed, vm(it).generation, { node: vm(it).owner }));
const run = (it: string, priority: number, memoryMib: number, more: Partial<VmSpec> & { node?: string } = {}) => {
  log.accept(create(it, { priority, memoryMib, ...more }));
  reportVm(it, "running");
};
const urgent = (priority: number, memoryMib = 512, more: Partial<VmSpec> & { node?: string } = {}) =>
  create("urgent", { priority, memoryMib, preempt: true, ...more });
const submitPendingMigrations = () => pendingMigrations(log.state).forEach((command) => log.run(command));
const victims = () => (vm("urgent").placement.preempts ?? []).map(({ vm: it }) => it);

beforeEach(() => {
  log = StateLog.started();
  for (const node of ["n1", "n2"]) log.accept(worker(node, { memoryMib: 1_024 }));
});

describe("preemption (row W2)", () => {
  test("a preempted VM is stopped by an entry, and keeps its resources until it has ended", () => {
    run("low", 1, 1_024, { node: "n1" });
    run("high", 9, 1_024, { node: "n2" });
    log.accept(urgent(5, 1_024));
    expect(vm("urgent")).toMatchObject({
      owner: "n1",
      desired: "running",
      observed: "pending",
      waiting: { reason: "waits until low made way" },
    });
    expect(vm("urgent").placement).toMatchObject({
      strategy: "most-available",
      node: "n1",
      score: 0,
      preempts: [{ vm: "low", uuid: "uuid-low", priority: 1 }],
    });
    expect([reservationState("urgent"), reservationState("low"), requiredActions(log.state, "n1")]).toEqual([
      undefined,
      "confirmed",
      [],
    ]);
    expect(pendingMigrations(log.state)).toEqual([
      { kind: "vm-preempt", name: "low", uuid: "uuid-low", generation: 1, by: "urgent" },
    ]);
    submitPendingMigrations();
    expect(vm("low")).toMatchObject({
      desired: "stopped",
      generation: 2,
      failure: "preempted by urgent (priority 5 over 1)",
    });
    expect(reservationState("low")).toBe("releasing");
    expect(pendingMigrations(log.state)).toEqual([]);
    reportVm("low", "stopped");
    expect(reservationState("low")).toBeUndefined();
    expect(log.refuse(create("thief", { memoryMib: 100, node: "n1" }))).toMatch(/NO_CAPACITY/);
    submitPendingMigrations();
    expect(reservationState("urgent")).toBe("held");
    reportVm("urgent", "running");
    expect(vm("low")).toMatchObject({ owner: "n1", desired: "running", observed: "pending" });
    expect(vm("low").waiting?.reason).toMatch(/was preempted by urgent and has no other place: no worker has room/);
    expect(getWorker(log.state, "n1")?.usage).toMatchObject({ memoryMib: 1_024, vms: 2 });
    expect(requiredActions(log.state, "n1")).toEqual([]);
    expect(pendingMigrations(log.state)).toEqual([]);
  });

  test("a preempted VM moves to another worker with room, or waits until there is one", () => {
    run("low", 1, 512, { node: "n1" });
    run("fills", 9, 512, { node: "n1" });
    run("most", 9, 512, { node: "n2" });
    log.accept(urgent(5, 512, { node: "n1" }));
    submitPendingMigrations();
    reportVm("low", "stopped");
    submitPendingMigrations();
    submitPendingMigrations();
    expect([vm("urgent").owner, vm("low").owner]).toEqual(["n1", "n2"]);
    expect([reservationState("urgent"), reservationState("low")]).toEqual(["held", "held"]);
  });

  test("waiting VMs start when there is room, the highest priority first", () => {
    run("low", 1, 1_024, { node: "n1" });
    run("other", 3, 1_024, { node: "n2" });
    for (const [it, node, victim] of [
      ["first", "n1", "low"],
      ["second", "n2", "other"],
    ] as const) {
      log.accept(create(it, { priority: 7, preempt: true, memoryMib: 1_024, node }));
      submitPendingMigrations();
      reportVm(victim, "stopped");
      submitPendingMigrations();
      reportVm(it, "running");
    }
    expect(["low", "other"].map((it) => vm(it).waiting !== undefined)).toEqual([true, true]);
    log.accept({ kind: "vm-delete", name: name("first") });
    log.accept(report("first", "gone", vm("first").generation, { node: "n1" }));
    submitPendingMigrations();
    expect([reservationState("low"), reservationState("other"), vm("other").owner]).toEqual([undefined, "held", "n1"]);
  });

  test.each([
    [5, "an equal"],
    [6, "a higher one"],
  ])("a VM with priority %i is not preempted by one with 5: %s", (priority) => {
    for (const node of ["n1", "n2"]) run(`there-${node}`, priority, 1_024, { node });
    expect(log.refuse(urgent(5))).toMatch(/NO_CAPACITY/);
    expect(
      log.refuse({
        kind: "vm-preempt",
        name: name("there-n1"),
        uuid: "uuid-there-n1",
        generation: 1,
        by: name("there-n2"),
      }),
    ).toMatch(/WRONG_STATE/);
  });

  test("no VM is preempted without --preempt, if there is room, or while it is paused", () => {
    run("low", 0, 1_024, { node: "n1" });
    log.accept(create("roomy", { priority: 5, preempt: true, memoryMib: 1_024 }));
    expect(vm("roomy")).toMatchObject({ owner: "n2", placement: { node: "n2" } });
    expect(vm("roomy").waiting).toBeUndefined();
    expect(log.refuse(create("meek", { priority: 5, memoryMib: 512 }))).toMatch(/NO_CAPACITY/);
    log.accept({ kind: "vm-pause", name: name("low") });
    expect(log.refuse(urgent(3))).toMatch(/NO_CAPACITY/);
  });

  test("VMs with the lowest priority are preempted first, then the fewest, then those with the least memory", () => {
    run("a", 1, 256, { node: "n1" });
    run("b", 1, 512, { node: "n1" });
    run("c", 2, 256, { node: "n1" });
    run("d", 2, 1_024, { node: "n2" });
    log.accept(urgent(5, 512));
    expect([vm("urgent").owner, victims()]).toEqual(["n1", ["b"]]);
    log.accept({ kind: "vm-delete", name: name("urgent") });
    log.accept(report("urgent", "gone", 2, { node: "n1" }));
    log.accept(urgent(5, 768));
    expect([vm("urgent").owner, victims()]).toEqual(["n1", ["b", "a"]]);
    log.accept({ kind: "vm-delete", name: name("urgent") });
    log.accept(report("urgent", "gone", 2, { node: "n1" }));
    // On n1, all VMs would have to stop, including one with the same priority as the VM on n2.
    log.accept(urgent(5, 1_024));
    expect([vm("urgent").owner, victims()]).toEqual(["n2", ["d"]]);
  });

  test("the plan names the VMs that would be preempted, and changes nothing", () => {
    run("low", 1, 1_024, { node: "n1" });
    run("high", 9, 1_024, { node: "n2" });
    const before = digest(log.state);
    const plan = planVm(log.state, spec("urgent", { priority: 5, memoryMib: 512, preempt: true }));
    expect(plan).toMatchObject({ fits: false, node: "n1", preempts: [{ vm: "low", uuid: "uuid-low", priority: 1 }] });
    expect(plan.workers.map(({ node, verdict, reason }) => [node, verdict, reason])).toEqual([
      ["n1", "chosen", "would have room when low made way"],
      ["n2", "rejected", "has free only 0 of 512 MiB memory"],
    ]);
    expect(planVm(log.state, spec("meek", { memoryMib: 512 }))).toMatchObject({
      fits: false,
      node: null,
      preempts: [],
    });
    expect(digest(log.state)).toBe(before);
  });

  test("a waiting VM can be stopped, deleted and started again, but neither moved nor paused", () => {
    run("low", 1, 1_024, { node: "n1" });
    run("high", 9, 1_024, { node: "n2" });
    log.accept(urgent(5));
    for (const kind of ["vm-pause", "vm-resume", "vm-migrate"] as const)
      expect(log.refuse({ kind, name: name("urgent") })).toMatch(/WRONG_STATE VM urgent has no room yet/);
    log.accept({ kind: "vm-stop", name: name("urgent"), force: false });
    expect([vm("urgent").waiting, pendingMigrations(log.state), reservationState("urgent")]).toEqual([
      undefined,
      [],
      undefined,
    ]);
    reportVm("urgent", "stopped");
    expect(log.refuse({ kind: "vm-start", name: name("urgent") })).toMatch(/NO_CAPACITY/);
    log.accept({ kind: "vm-delete", name: name("urgent") });
    log.accept(report("urgent", "gone", 3, { node: "n1" }));
    expect(reservationState("low")).toBe("confirmed");
  });
});

describe("the choice of victims", () => {
  const here = { node: "n1" };

  test("counts the free memory, and takes the smallest VM that frees exactly enough", () => {
    run("large", 1, 512, here);
    run("small", 1, 256, here);
    log.accept(urgent(5, 512, here));
    expect(victims()).toEqual(["small"]);
  });

  test("frees exactly enough processors as well", () => {
    run("few", 1, 1, { ...here, cpus: 3 });
    run("many", 1, 1, { ...here, cpus: 4 });
    log.accept(urgent(5, 1, { ...here, cpus: 5 }));
    expect(victims()).toEqual(["many"]);
  });

  test("prefers two VMs of a low priority to one of a higher", () => {
    run("higher", 2, 512, here);
    for (const it of ["one", "two"]) run(it, 1, 256, here);
    log.accept(urgent(5, 512, here));
    expect(victims()).toEqual(["one", "two"]);
  });

  test("spares a VM that later choices have made needless", () => {
    run("both", 1, 400, { ...here, cpus: 2 });
    run("cpus", 1, 1, { ...here, cpus: 5 });
    run("memory", 1, 623, { ...here, cpus: 1 });
    log.accept(urgent(5, 624, { ...here, cpus: 4 }));
    expect(victims().toSorted()).toEqual(["cpus", "memory"]);
  });
});
