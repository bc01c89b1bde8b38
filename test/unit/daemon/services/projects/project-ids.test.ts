/** A project gets nothing of an earlier one with its name: no backup, no event, no right (row Y8). */

import { expect, test } from "vitest";
import type { Command } from "../../../../../src/core/state-machine/model/commands.ts";
import { eventLimit, eventsAfter } from "../../../../../src/core/state-machine/state/events.ts";
import { projectIdOf } from "../../../../../src/core/state-machine/state/project-ids.ts";
import { mayListFile, requireRestore } from "../../../../../src/daemon/services/projects/backup-rights.ts";
import { ProjectScope } from "../../../../../src/daemon/services/projects/project-scope.ts";
import { create, StateLog, name, report, spec, worker } from "../../../core/state-machine/state-log.ts";

let log: StateLog;
const staging = name("staging");
const anna = { kind: "user", name: "anna", role: "operator", number: 9, projects: [staging] } as const;
const scope = () => ProjectScope.of({ state: log.state }, anna)!;
const raise = () => log.accept({ kind: "cluster-level", level: 8 });
const seenEvents = () => eventsAfter(log.state, 0, eventLimit).events.filter((event) => scope().hasEvent(event));
const seenVms = () => [...new Set(seenEvents().map(({ subject }) => subject))];

function start(level: number): void {
  log = StateLog.started(level);
  log.accept(worker("n1", { drivers: ["process", "qemu"] }));
  log.accept({ kind: "project-create", name: staging, limits: {} });
}

/** Creates a VM and deletes it. Returns what its backup says. */
function liveAndGo(vm: string) {
  log.timeMs += 60_000;
  log.accept(create(vm, { project: staging, start: false }));
  log.accept({ kind: "vm-delete", name: name(vm) });
  log.accept(report(vm, "gone", log.state.vms.get(vm)!.generation));
  return { takenMs: log.timeMs, projectId: projectIdOf(log.state, staging) || undefined, clusterId: "ours" };
}

function reuseName(): void {
  log.timeMs += 60_000;
  log.accept({ kind: "project-delete", name: staging });
  log.accept({ kind: "project-create", name: staging, limits: {} });
}

function isOwn(origin: ReturnType<typeof liveAndGo>): boolean {
  const file = { file: "f", vm: "db", tag: "t", takenMs: 0, bytes: 0, owner: { ...origin, project: staging } };
  const saved = { ...origin, uuid: "u", spec: spec("db", { driver: "qemu", project: staging }) };
  const restore = () => requireRestore(scope(), "ours", saved, { file: "f", name: "x", inPlace: false, start: false });
  const isListed = mayListFile(scope(), "ours", file, "");
  if (isListed) expect(restore).not.toThrow();
  else expect(restore).toThrow("not a backup that this cluster has taken");
  return isListed;
}

function addUser(user: string, projects: readonly string[]) {
  log.accept({ kind: "user-add", name: name(user), role: "operator", sha256: "a".repeat(64), ttlMs: 1, projects });
  const client = `u${log.index}`;
  return (command: Command) =>
    log.send({ client: `${client}:${log.index}`, sequence: 1, acknowledged: 1, projects, command }).reply;
}

test("a project keeps its id, and the next one with its name has neither its backups nor its events", () => {
  start(8);
  const former = liveAndGo("ledger");
  log.accept({ kind: "project-set", name: staging, limits: { vms: 5 } });
  expect([isOwn(former), seenVms()]).toEqual([true, ["ledger"]]);
  reuseName();
  // A wrong clock of the worker does not matter.
  expect([isOwn({ ...former, takenMs: Infinity }), seenVms()]).toEqual([false, []]);
  expect([isOwn({ ...liveAndGo("cart"), takenMs: 0 }), seenVms()]).toEqual([true, ["cart"]]);
});

test("what level 7 has written stays with the name, unless the project is known to be younger", () => {
  start(7);
  const former = liveAndGo("ledger");
  reuseName();
  const own = liveAndGo("cart");
  expect(projectIdOf(log.state, staging)).toBe("");
  raise();
  expect(projectIdOf(log.state, staging)).not.toBe("");
  expect([isOwn(former), isOwn(own), seenVms()]).toEqual([false, true, ["cart"]]);
  reuseName();
  expect([isOwn(own), seenVms()]).toEqual([false, []]);
});

test("a project whose creation is forgotten at level 8 keeps all backups with its name", () => {
  start(7);
  const old = liveAndGo("ledger");
  for (let count = 0; count < eventLimit; count++) log.accept({ kind: "access", what: "x", subject: "y", node: "n1" });
  log.timeMs += 60_000;
  raise();
  expect(isOwn(old)).toBe(true);
});

test("a request that is still under way has no rights in the next project of that name", () => {
  start(8);
  const asBob = addUser("bob", [staging]);
  const late = create("late", { driver: "qemu", project: staging, start: false });
  log.accept({ kind: "user-remove", name: name("bob") });
  reuseName();
  const asNewBob = addUser("bob", [staging]);
  expect(asBob(late)).toMatchObject({ code: "FORBIDDEN" });
  expect(asNewBob(late)).toMatchObject({ ok: true });
});

test("a team reads its own refusals, but not those of others about its VM", () => {
  start(8);
  log.accept({ kind: "project-create", name: name("bank"), limits: {} });
  log.accept(create("db", { project: staging, start: false }));
  const asBob = addUser("bob", ["bank"]);
  asBob(create("db", { driver: "qemu", project: "bank", nics: [{ bridge: "of-bank" }] }));
  const attempt = { what: "vm-stop", subject: "db", node: "n1", isWorkload: true, count: 1 };
  expect(asBob({ kind: "access-refused", ...attempt, code: "NOT_FOUND", message: "of-bank" }).ok).toBe(true);
  addUser("anna", [staging])({ kind: "vm-set", name: name("db"), settings: { preempt: true } });
  const refusals = eventsAfter(log.state, 0, 100).events.filter(({ kind }) => kind === "access");
  expect(refusals.map(({ by, vmUuid }) => `${by} ${vmUuid}`)).toEqual(["bob uuid-db", "bob uuid-db", "anna uuid-db"]);
  expect(seenEvents().flatMap(({ kind, by }) => (kind === "access" ? by : []))).toEqual(["anna"]);
});
