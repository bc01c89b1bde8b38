/** The replica of a volume in the replicated state (row D5). */

import { beforeEach, expect, test, vi } from "vitest";
import { failsOverToCopy, volumeWait } from "../../../../../../src/core/state-machine/decisions/disks/local-volume.ts";
import type { Command } from "../../../../../../src/core/state-machine/model/commands.ts";
import { eventsAfter } from "../../../../../../src/core/state-machine/state/events.ts";
import { applyRecovery } from "../../../../../../src/core/state-machine/state/group-events.ts";
import { getVm, listCopies, replicaOf } from "../../../../../../src/core/state-machine/state/query.ts";
import { emptyState, rowsOf, stateFromRows } from "../../../../../../src/core/state-machine/state/state.ts";
import { create, StateLog, name, report, uuidFor, worker } from "../../state-log.ts";

let log: StateLog;
const db = name("db");
const uuid = uuidFor("db");
const withCopy = { diskMib: 100, driver: "qemu", replicas: 2 } as const;
const vm = () => getVm(log.state, "db")!;
const since = (): number => replicaOf(log.state, uuid)?.sinceIndex ?? 0;
const owner = () => ({ name: db, uuid, node: vm().owner });
const inSync = (): Command => ({ kind: "volume-in-sync", ...owner(), since: since() });
const exclude = (): Command => ({ kind: "volume-exclude", ...owner(), reason: "it hangs" });
const place = (): Command => ({ kind: "volume-place", ...owner(), since: since() });
const reassign = (): Command => ({
  kind: "vm-reassign",
  name: db,
  uuid,
  from: vm().owner,
  generation: vm().generation,
});
const setReplicas = (replicas: number): Command => ({ kind: "vm-set", name: db, settings: { replicas } });
const copies = (): readonly string[] =>
  listCopies(log.state, uuid).map(
    ({ node, state, isOnly, isForgotten }) =>
      `${node} ${state ?? (isForgotten ? "forgotten" : isOnly ? "only" : "kept")}`,
  );

function lose(node: string): void {
  log.accept({ kind: "lease-acquire", node, epoch: 0, leaseMs: 1, killBudgetMs: 1 });
  log.accept({ kind: "lease-expire", node, epoch: log.index });
}

beforeEach(() => begin(5));

function begin(level: number): void {
  log = new StateLog(emptyState());
  log.accept({ kind: "cluster-init", clusterId: "c", level });
  for (const node of ["n1", "n2", "n3"]) log.accept(worker(node, { drivers: ["process", "qemu"] }));
  log.accept(create("db", { node: "n1", ...withCopy }));
  log.accept({ kind: "volume-made", ...owner(), made: true });
  log.accept(report("db", "running", 1, { node: "n1" }));
}

test("a new VM gets an empty copy on another worker, whose room is reserved, also after a restart", () => {
  expect(copies()).toEqual(["n2 empty"]);
  expect(log.state.usage.get("n2")).toMatchObject({ diskMib: 100, vms: 0 });
  expect(stateFromRows(rowsOf(log.state)).replicaHolders).toEqual(new Map([[uuid, "n2"]]));
});

test("a VM that cannot have a replica is refused, and nothing is left of it", () => {
  const refusal = (options: object) => log.run(create("web", { node: "n1", ...withCopy, ...options }));
  expect(refusal({ driver: "process" })).toMatchObject({
    code: "INVALID_ARGUMENT",
    message: expect.stringContaining("only the driver qemu"),
  });
  expect(refusal({ diskMib: 0 })).toMatchObject({ code: "INVALID_ARGUMENT" });
  expect(refusal({ replicas: 3 })).toMatchObject({ ok: false });
  for (const node of ["n2", "n3"]) log.accept(worker(node, { drivers: ["qemu"], diskMib: 199 }));
  expect(refusal({ diskMib: 200 })).toMatchObject({ code: "NO_CAPACITY" });
  expect([getVm(log.state, "web"), listCopies(log.state).length]).toEqual([undefined, 1]);
  expect(refusal({ diskMib: 199 })).toMatchObject({ ok: true });
});

test("a backup is restored although no worker can have its replica", () => {
  for (const node of ["n2", "n3"]) log.accept(worker(node, { drivers: ["process"] }));
  log.accept({ ...create("web", { node: "n1", ...withCopy }), hasDisk: true } as Command);
  expect(replicaOf(log.state, uuidFor("web"))).toBeUndefined();
});

test("the copy goes to another zone, and to a worker on which the VM could start", () => {
  const placed = (vm: string) => (
    log.accept(create(vm, { node: "n1", ...withCopy })),
    log.state.replicaHolders.get(uuidFor(vm))
  );
  const register = (node: string, zone: string, memoryMib: number) =>
    log.accept({ ...worker(node, { drivers: ["qemu"], memoryMib }), labels: [`zone=${zone}`] } as Command);
  register("n1", "a", 4_096);
  register("n2", "a", 4_096);
  register("n3", "b", 1_024);
  expect(placed("one")).toBe("n3");
  register("n3", "b", 1);
  expect(placed("two")).toBe("n2");
});

test("a report counts only if it comes from the owner, and no exclusion has come between", () => {
  const late = inSync();
  expect(log.refuse({ ...late, node: "n2" } as Command)).toMatch("CONFLICT");
  expect(log.refuse({ ...exclude(), node: "n2" } as Command)).toMatch("CONFLICT");
  log.accept(exclude());
  expect(log.refuse(late)).toMatch("CONFLICT");
  log.accept(inSync());
  expect(copies()).toEqual(["n2 in-sync"]);
  log.accept(exclude());
  expect(copies()).toEqual(["n2 behind"]);
});

test("a copy in sync takes over, also against a late exclusion or a user who gives up the disk", () => {
  log.accept(inSync());
  lose("n1");
  expect(log.refuse(exclude())).toMatch("WRONG_STATE");
  log.accept({ kind: "volume-give-up", name: db });
  expect(failsOverToCopy(log.state, vm())).toBe(true);
  log.accept(reassign());
  expect([vm().owner, vm().disk, copies()]).toEqual(["n2", "made", ["n1 behind"]]);
});

test("if the worker of the copy has no room, the VM waits and goes to no other worker", () => {
  log.accept(inSync());
  log.accept(worker("n2", { drivers: ["qemu"], memoryMib: 1 }));
  lose("n1");
  expect(log.refuse(reassign())).toMatch("NO_CAPACITY");
  expect(volumeWait(log.state, vm())).toContain("worker n2");
});

test.for([
  ["behind", "made"],
  ["empty", "absent"],
])("a copy that is %s does not take over before a user gives up the disk", ([state, disk]) => {
  if (state === "behind") for (const command of [inSync, exclude]) log.accept(command());
  lose("n1");
  expect(failsOverToCopy(log.state, vm())).toBe(false);
  expect(log.refuse(reassign())).toMatch("WRONG_STATE");
  log.accept({ kind: "volume-give-up", name: db });
  log.accept(reassign());
  expect([vm().owner, vm().disk, copies()]).toEqual(["n2", disk, ["n1 only"]]);
  log.accept({
    kind: "lease-acquire",
    node: "n1",
    epoch: log.state.leases.get("n1")!.epoch,
    leaseMs: 1,
    killBudgetMs: 1,
  });
  log.accept(place());
  expect(copies()).toEqual(["n1 only", "n3 empty"]);
});

test("a copy that is replaced or not wanted any more is kept, unless it is empty", () => {
  const repeated = place();
  log.accept(repeated);
  expect(log.refuse(repeated)).toMatch("CONFLICT");
  expect(copies()).toEqual(["n2 forgotten", "n3 empty"]);
  const late = inSync();
  log.accept(late);
  expect(log.refuse({ kind: "volume-forget", uuid, node: "n3" })).toMatch("CONFLICT");
  log.accept(setReplicas(1));
  expect(copies()).toEqual(["n2 forgotten", "n3 kept"]);
  log.accept(setReplicas(2));
  expect(log.refuse(late)).toMatch("CONFLICT");
  expect(copies()).toEqual(["n2 forgotten", "n3 behind"]);
});

test("after a recovery the copy neither takes over nor is replaced", () => {
  log.accept(inSync());
  const members = ["n1", "n2", "n3"].map((id) => ({ id, name: id, address: id, role: "voter" }));
  applyRecovery(log.state, { index: log.index + 1, timeMs: 0 }, 2, members as never, members[0] as never);
  expect([copies(), log.state.replicaHolders.size]).toEqual([["n2 only"], 0]);
});

test("a command about one VM does not pass over the copies of the others", () => {
  const keys = vi.spyOn(log.state.copies, "keys");
  log.accept(create("other", { node: "n1", ...withCopy }));
  log.accept(inSync());
  log.accept(setReplicas(1));
  expect(copies()).toEqual(["n2 kept"]);
  expect(keys).not.toHaveBeenCalled();
  expect(stateFromRows(rowsOf(log.state)).copyHolders).toEqual(log.state.copyHolders);
});

test("a copy stays while the disk moves to it, or its worker would delete what has arrived", () => {
  log.accept({ kind: "cluster-level", level: 6 });
  log.accept({ kind: "vm-migrate", name: db, to: "n2" });
  expect(log.run(place())).toMatchObject({ ok: false, code: "CONFLICT" });
  expect(copies()).toEqual(["n2 empty"]);
});

test.for<[string, () => void, readonly string[]]>([
  ["a failover", () => (lose("n1"), log.accept(reassign())), ["copy-ended"]],
  ["one copy less", () => log.accept(setReplicas(1)), ["copy-ended"]],
  ["an exclusion", () => log.accept(exclude()), ["copy-excluded"]],
  ["a larger disk, which ends nothing", () => log.accept({ kind: "vm-set", name: db, diskMib: 200 }), []],
])("from level 9 on, the end of a replica in sync has one event: %s", ([, change, wanted]) => {
  const eventsAt = (level: number): readonly string[] => {
    begin(level);
    log.accept(inSync());
    const { index } = log;
    change();
    return eventsAfter(log.state, index, 100).events.flatMap(({ what }) => (what.startsWith("copy-") ? what : []));
  };
  expect(eventsAt(9)).toEqual(wanted);
  expect(eventsAt(8)).not.toContain("copy-ended");
});
