/**
 * The disk of a VM in the replicated state (`spec/Volumes.tla`): its location, the workers to which it may move, and
 * the copies that must be kept (rows D1 to D4).
 */

import { beforeEach, describe, expect, test } from "vitest";
import { LeaseBook } from "../../../../../../src/core/worker/duties/lease-book.ts";
import { volumeWait } from "../../../../../../src/core/state-machine/decisions/disks/local-volume.ts";
import { pendingMigrations } from "../../../../../../src/core/state-machine/decisions/migrations/migration.ts";
import type { Command } from "../../../../../../src/core/state-machine/model/commands.ts";
import { volumeLevel } from "../../../../../../src/core/state-machine/model/level.ts";
import type { VmRecord } from "../../../../../../src/core/state-machine/model/records.ts";
import { applyMembers } from "../../../../../../src/core/state-machine/state/group-events.ts";
import { getVm, listCopies } from "../../../../../../src/core/state-machine/state/query.ts";
import { digest, emptyState, rowsOf, stateFromRows } from "../../../../../../src/core/state-machine/state/state.ts";
import { Chance } from "../../../../../../src/sim/world/chance.ts";
import { drawEnvelope, opening } from "../../../../../upgrade/random-steps.ts";
import { create, StateLog, name, report, uuidFor, worker } from "../../state-log.ts";

let log: StateLog;
const db = name("db");
const uuid = uuidFor("db");
const vm = (it = "db"): VmRecord => getVm(log.state, it)!;
const exit = { how: "host-stop", code: null, signal: null } as const;
const reportVm = (observed: "running" | "stopped") =>
  log.accept(report("db", observed, vm().generation, { node: vm().owner, exit: observed === "stopped" ? exit : null }));
const made = (node = vm().owner, isMade = true): Command => ({
  kind: "volume-made",
  name: db,
  uuid,
  node,
  made: isMade,
});
const copied = (failure: string | null = null, node = "n2"): Command => ({
  kind: "volume-copied",
  name: db,
  uuid,
  node,
  move: vm().migration?.sinceIndex ?? 1,
  failure,
});
const submitPendingMigrations = (): void => pendingMigrations(log.state).forEach((command) => log.run(command));
const copies = () => listCopies(log.state).map(({ node, isOnly, isForgotten }) => ({ node, isOnly, isForgotten }));
const loseWorker = (node: string): void => {
  log.accept({
    kind: "lease-acquire",
    node,
    epoch: log.state.leases.get(node)?.epoch ?? 0,
    leaseMs: 1,
    killBudgetMs: 1,
  });
  log.accept({ kind: "lease-expire", node, epoch: log.index });
};
const policy = { failoverAfterMs: 1, driftPermille: 0, degradedAfterMs: 1, failedAfterMs: 1, movesPerMinute: 99 };
const leaves = () => new LeaseBook(policy).moves(log.state, 0, () => false).map(({ spec }) => spec.name);
const reassign = (): Command => ({
  kind: "vm-reassign",
  name: db,
  uuid,
  from: vm().owner,
  generation: vm().generation,
});

beforeEach(() => {
  log = new StateLog(emptyState(), volumeLevel);
  log.accept({ kind: "cluster-init", clusterId: "c", level: volumeLevel });
  for (const node of ["n1", "n2"]) log.accept(worker(node, { drivers: ["process", "qemu"] }));
  log.accept(create("db", { node: "n1", diskMib: 100, driver: "qemu" }));
  log.accept(made());
  reportVm("running");
});

test("a VM that is created with its disk keeps it: it starts only there, and no other worker creates an empty one", () => {
  const restored = { ...create("restored", { node: "n2", diskMib: 100, start: false }), hasDisk: true } as Command;
  log.accept(restored);
  expect(vm("restored")).toMatchObject({ disk: "made", owner: "n2", desired: "stopped" });
  loseWorker("n2");
  log.accept({ kind: "vm-start", name: name("restored") });
  expect(volumeWait(log.state, vm("restored"))).toContain("worker n2");
  const refusal = log.run({
    ...restored,
    spec: { ...vm("restored").spec, name: name("other"), diskMib: 0 },
  } as Command);
  expect(refusal).toMatchObject({ ok: false, code: "INVALID_ARGUMENT" });
});

describe("a move", () => {
  beforeEach(() => {
    log.accept({ kind: "vm-migrate", name: db, to: "n2" });
  });

  test("changes the owner and the disk in one entry after the target has a complete copy", () => {
    expect(log.refuse(copied())).toContain("CONFLICT");
    reportVm("stopped");
    expect(pendingMigrations(log.state)).toEqual([]);
    const { generation } = vm();
    expect(log.refuse({ kind: "vm-switch", name: db, uuid, generation })).toContain("is being copied to worker n2");
    log.accept(copied());
    submitPendingMigrations();
    expect(vm()).toMatchObject({ owner: "n2", disk: "made", desired: "running" });
    expect(copies()).toEqual([{ node: "n1" }]);
    expect(log.state.usage.get("n1")).toMatchObject({ diskMib: 100, vms: 0 });
    expect(log.state.usage.get("n2")).toMatchObject({ diskMib: 100, vms: 1 });
  });

  test("ends where the disk is, if the copy fails or its target does not answer", () => {
    reportVm("stopped");
    log.accept(copied("the disk is full"));
    submitPendingMigrations();
    expect(vm()).toMatchObject({ owner: "n1", desired: "running", disk: "made" });
    expect(vm().failure).toEqual(["disk-not-moved", "n2", "the disk is full"]);
    reportVm("running");
    log.accept({ kind: "vm-migrate", name: db });
    reportVm("stopped");
    loseWorker("n2");
    submitPendingMigrations();
    expect(vm()).toMatchObject({ owner: "n1", desired: "running" });
    expect([vm().migration, copies()]).toEqual([undefined, []]);
  });

  test("ends when the VM is started, and the copy becomes invalid", () => {
    reportVm("stopped");
    log.accept(copied());
    const { generation } = vm();
    log.accept({ kind: "vm-start", name: db });
    expect(log.refuse({ kind: "vm-switch", name: db, uuid, generation })).toContain("CONFLICT");
    expect(copies()).toEqual([{ node: "n2" }]);
    reportVm("running");
    log.accept({ kind: "vm-migrate", name: db, to: "n2" });
    reportVm("stopped");
    expect(pendingMigrations(log.state)).toEqual([]);
  });

  test("waits for the source until the copy is complete", () => {
    loseWorker("n1");
    expect(volumeWait(log.state, vm())).toBe("worker n1, which holds its disk and does not answer");
    expect(leaves()).toEqual([]);
    expect(log.refuse(reassign())).toContain("the disk of VM db is on node n1");
    reportVm("stopped");
    log.accept(copied());
    submitPendingMigrations();
    expect(vm().owner).toBe("n2");
  });

  test("does not wait for a target that was removed before it had a lease", () => {
    reportVm("stopped");
    expect(pendingMigrations(log.state)).toEqual([]);
    applyMembers(
      log.state,
      { index: log.index + 1, timeMs: 2_000_000 },
      [{ id: "n2", name: "n2", address: "n2:1", role: "voter" }],
      [],
    );
    expect(pendingMigrations(log.state)).toMatchObject([{ kind: "vm-switch" }]);
  });
});

describe("a disk that is created after the move began", () => {
  const young = vm.bind(null, "young");
  const ofYoung = { name: name("young"), uuid: uuidFor("young") };
  const begin = (diskMib: number): void => {
    log.accept(create("young", { node: "n1", diskMib }));
    log.accept({ kind: "vm-migrate", name: ofYoung.name });
    log.accept({ kind: "volume-made", ...ofYoung, node: "n1", made: true });
    log.accept(report("young", "stopped", young().generation, { node: "n1" }));
  };

  test("is copied before the owner changes", () => {
    begin(100);
    expect(pendingMigrations(log.state)).toEqual([]);
    log.accept({
      kind: "volume-copied",
      ...ofYoung,
      node: "n2",
      move: young().migration!.sinceIndex,
      failure: null,
    });
    submitPendingMigrations();
    expect(young()).toMatchObject({ owner: "n2", disk: "made", desired: "running" });
  });

  test("stays with its VM if no other worker has room by then", () => {
    log.accept(create("young", { node: "n1", diskMib: 100 }));
    log.accept({ kind: "vm-migrate", name: ofYoung.name });
    loseWorker("n2");
    log.accept({ kind: "volume-made", ...ofYoung, node: "n1", made: true });
    log.accept(report("young", "stopped", young().generation, { node: "n1" }));
    log.accept({
      kind: "lease-acquire",
      node: "n2",
      epoch: log.state.leases.get("n2")!.epoch,
      leaseMs: 1,
      killBudgetMs: 1,
    });
    submitPendingMigrations();
    expect(young()).toMatchObject({ owner: "n1", disk: "made", desired: "running" });
    expect(young().migration).toBeUndefined();
  });
});

describe("a live migration", () => {
  const handOver = (): Command => ({
    kind: "vm-hand-over",
    name: db,
    uuid,
    node: "n2",
    generation: vm().generation,
    move: vm().migration?.sinceIndex ?? 1,
  });

  beforeEach(() => {
    log.accept({ kind: "vm-carry", name: db, to: "n2", disk: true });
  });

  test("changes the owner and the disk in one entry, when the target has the disk and the memory", () => {
    expect(log.state.usage.get("n2")).toMatchObject({ diskMib: 100, vms: 1 });
    expect(pendingMigrations(log.state)).toEqual([]);
    expect(log.refuse(handOver())).toContain("the disk of VM db is on node n1");
    log.accept(copied());
    log.accept(handOver());
    expect(vm()).toMatchObject({ owner: "n2", disk: "made", desired: "running" });
    expect(copies()).toEqual([{ node: "n1" }]);
    reportVm("running");
    expect(log.state.usage.get("n1")).toMatchObject({ diskMib: 100, vms: 0 });
    expect(log.state.usage.get("n2")).toMatchObject({ diskMib: 100, vms: 1 });
  });

  test.each([false, true])("that fails leaves the disk where it is (copy complete: %s)", (isComplete) => {
    if (isComplete) log.accept(copied());
    const move = vm().migration?.sinceIndex ?? 1;
    log.accept({ kind: "vm-keep", name: db, uuid, move, reason: "the target is gone" });
    expect(vm()).toMatchObject({ owner: "n1", disk: "made", observed: "running" });
    expect(copies()).toEqual(isComplete ? [{ node: "n2" }] : []);
    expect(log.refuse({ ...copied(), move } as Command)).toContain("CONFLICT");
  });

  test("needs a command that names the disk: older programs do not send it", () => {
    log.accept({ kind: "vm-keep", name: db, uuid, move: vm().migration?.sinceIndex ?? 1, reason: "" });
    expect(log.refuse({ kind: "vm-carry", name: db, to: "n2" })).toContain("has a disk");
  });
});

test("a drain moves VMs with their disks", () => {
  log.accept({ kind: "worker-admin", node: "n1", admin: "draining" });
  submitPendingMigrations();
  reportVm("stopped");
  log.accept(copied());
  submitPendingMigrations();
  submitPendingMigrations();
  expect([vm().owner, log.state.workers.get("n1")?.admin]).toEqual(["n2", "drained"]);
});

test("copies are listed until an entry releases them and the worker has deleted them", () => {
  const drop: Command = { kind: "volume-dropped", uuid, node: "n1" };
  log.accept({ kind: "vm-migrate", name: db });
  reportVm("stopped");
  log.accept(copied());
  submitPendingMigrations();
  expect(log.refuse(drop)).toContain("must be kept");
  log.accept({ kind: "volume-forget", uuid, node: "n1" });
  expect(log.refuse({ kind: "vm-migrate", name: db })).toContain("is deleting an older copy");
  log.accept(drop);
  expect(copies()).toEqual([]);
  log.accept({ kind: "vm-migrate", name: db });
  expect(log.refuse({ kind: "volume-forget", uuid, node: "n1" })).toContain("NOT_FOUND");
});

test("deleting a VM releases all copies, also those on workers that do not answer", () => {
  log.accept({ kind: "vm-migrate", name: db });
  reportVm("stopped");
  log.accept(copied());
  submitPendingMigrations();
  log.accept({ kind: "vm-delete", name: db });
  loseWorker("n2");
  log.accept(reassign());
  expect(copies()).toEqual([
    { node: "n1", isForgotten: true },
    { node: "n2", isForgotten: true },
  ]);
});

test("a disk can be given up only explicitly and if its worker does not answer, and its copy is kept", () => {
  const giveUp: Command = { kind: "volume-give-up", name: db };
  expect(log.refuse(giveUp)).toContain("has not lost its lease");
  loseWorker("n1");
  expect(leaves()).toEqual([]);
  log.accept(giveUp);
  expect(leaves()).toEqual(["db"]);
  log.accept(reassign());
  expect(vm()).toMatchObject({ owner: "n2", disk: "absent", desired: "running" });
  expect(copies()).toEqual([{ node: "n1", isOnly: true }]);
  expect(log.refuse({ kind: "volume-forget", uuid, node: "n1" })).toContain("every copy is kept");
  log.accept(made());
  reportVm("running");
  log.accept({
    kind: "lease-acquire",
    node: "n1",
    epoch: log.state.leases.get("n1")!.epoch,
    leaseMs: 1,
    killBudgetMs: 1,
  });
  expect(log.refuse({ kind: "vm-migrate", name: db })).toContain("may have data of its own");
  log.accept({ kind: "volume-forget", uuid, node: "n1" });
});

test("without its disk a VM starts from the latest older copy, if there is one", () => {
  log.accept({ kind: "vm-migrate", name: db });
  reportVm("stopped");
  log.accept(copied());
  submitPendingMigrations();
  loseWorker("n2");
  log.accept({ kind: "volume-give-up", name: db });
  log.accept(reassign());
  expect([vm().owner, vm().disk, copies()]).toEqual(["n1", "made", [{ node: "n2", isOnly: true }]]);
});

test("after the raise workers report their disks, and until then no disk is deleted", () => {
  log = new StateLog(emptyState(), volumeLevel);
  log.accept({ kind: "cluster-init", clusterId: "c", level: volumeLevel - 1 });
  for (const node of ["n1", "n2"]) log.accept(worker(node));
  log.accept(create("db", { node: "n1", diskMib: 100 }));
  log.accept(create("new", { node: "n1", diskMib: 100, start: false }));
  reportVm("running");
  expect(log.refuse(made())).toContain("unknown kind");
  log.accept({ kind: "cluster-level", level: volumeLevel });
  expect(log.refuse({ kind: "vm-migrate", name: db })).toContain("has not reported yet");
  // The disk is missing. The VM has run, so it must have had one.
  log.accept(made("n1", false));
  log.accept({ kind: "volume-made", name: name("new"), uuid: uuidFor("new"), node: "n1", made: false });
  expect([vm().disk, vm("new").disk]).toEqual(["made", "absent"]);
  log.accept({ kind: "vm-migrate", name: db });
});

/** The disks of the workers in a random log. The version of a disk counts the writes of the guest. */
class Disks {
  readonly #files = new Map<string, number>();
  readonly #written = new Map<string, number>();

  /** Updates the disks after an entry. Returns an error text, or null. */
  follow(state: StateLog["state"], command: Command): string | null {
    for (const key of state.vms.keys()) {
      const it = state.vms.get(key)!;
      const at = `${it.uuid}/${it.owner}`;
      if (it.disk === "absent") this.#written.set(it.uuid, 0);
      if (it.disk !== "made") continue;
      const version = this.#files.get(at);
      if (command.kind === "volume-made" && command.name === key && version === undefined) this.#files.set(at, 0);
      else if (version === undefined) return `${key} has no disk on ${it.owner}`;
      else if (version < (this.#written.get(it.uuid) ?? 0)) return `${key} has an old disk on ${it.owner}`;
      const runs = it.desired === "running" && it.observed === "running" && it.observedGeneration === it.generation;
      if (runs) {
        this.#files.set(at, this.#files.get(at)! + 1);
        this.#written.set(it.uuid, this.#files.get(at)!);
      }
      const disk = it.migration?.disk;
      if (command.kind === "volume-copied" && command.name === key && disk?.state === "complete")
        this.#files.set(`${it.uuid}/${disk.to}`, this.#files.get(at)!);
    }
    for (const { uuid: of, node, isForgotten } of listCopies(state)) {
      if (isForgotten === true) this.#files.delete(`${of}/${node}`);
      else if (!this.#files.has(`${of}/${node}`) && command.kind !== "volume-found") return `a copy on ${node} is gone`;
    }
    return null;
  }

  /** Records that the user has accepted the present content of the disk. */
  accept({ uuid: of, owner }: VmRecord): void {
    this.#written.set(of, this.#files.get(`${of}/${owner}`) ?? 0);
  }
}

function drawVolume(state: StateLog["state"], chance: Chance): Command | null {
  const vms = state.vms
    .keys()
    .map((key) => state.vms.get(key)!)
    .filter(({ spec }) => spec.diskMib > 0);
  if (vms.length === 0) return null;
  const { spec, uuid: of, owner, migration } = chance.pick(vms);
  const copy = listCopies(state)[0];
  const about = { name: spec.name, uuid: of };
  switch (chance.below(5)) {
    case 0:
      return { kind: "volume-made", ...about, node: owner, made: true };
    case 1:
    case 2:
      return {
        kind: "volume-copied",
        ...about,
        node: migration?.disk?.to ?? "n1",
        move: migration?.sinceIndex ?? 1,
        failure: chance.happens(0.1) ? "it broke" : null,
      };
    case 3:
      return copy === undefined
        ? null
        : { kind: chance.happens(0.5) ? "volume-forget" : "volume-dropped", uuid: copy.uuid, node: copy.node };
    default:
      return { kind: chance.happens(0.3) ? "volume-give-up" : "vm-migrate", name: spec.name };
  }
}

/** Returns how many VMs with data have moved. */
function playRandomLog(seed: number): number {
  let moved = 0;
  const chance = new Chance(seed);
  const disks = new Disks();
  log = new StateLog(emptyState(), volumeLevel);
  log.accept({ kind: "cluster-init", clusterId: "c", level: volumeLevel });
  for (const command of opening.slice(1)) log.accept(command);
  for (let step = 0; step < 4_000; step += 1) {
    const owed = chance.happens(0.2) ? pendingMigrations(log.state)[0] : undefined;
    const command =
      owed ??
      (chance.happens(0.4) ? drawVolume(log.state, chance) : null) ??
      drawEnvelope(log.state, chance, step).command;
    if (command.kind === "cluster-init") continue;
    const before = "name" in command ? log.state.vms.get(command.name) : undefined;
    const reply = log.run(command);
    const after = before === undefined ? undefined : log.state.vms.get(before.spec.name);
    if (reply.ok && after !== undefined && before?.disk === "given-up" && after.disk !== "given-up")
      disks.accept(after);
    if (after?.disk === "made" && before?.disk === "made" && before.owner !== after.owner) moved += 1;
    const problem = disks.follow(log.state, reply.ok ? command : { kind: "cluster-level", level: 1 });
    if (problem !== null) throw new Error(`seed ${seed}, step ${step}, ${JSON.stringify(command)}: ${problem}`);
  }
  expect(digest(stateFromRows(rowsOf(log.state)))).toBe(digest(log.state));
  return moved;
}

test("in random logs, a VM keeps all data that it wrote after any move", () => {
  const moved = [1, 2, 3, 4, 5, 6].map(playRandomLog).reduce((sum, count) => sum + count);
  expect(moved).toBeGreaterThan(10);
});
