/** What a request expects of its object is checked in the same step as its command. */

import { expect, test } from "vitest";
import type { Command } from "../../../../../../src/core/state-machine/model/commands.ts";
import { type Expectation, expectationLevel } from "../../../../../../src/core/state-machine/model/expectation.ts";
import { type ObjectKind, versionOf } from "../../../../../../src/core/state-machine/state/versions.ts";
import { create, StateLog, name, report, worker } from "../../state-log.ts";

const x = name("x");
const target = (everyMs: number): Command => ({
  kind: "notify-set",
  name: x,
  settings: { webhook: "https://chat.example/hook", everyMs },
});
const schedule = (days: number, id = "first"): Command => ({
  kind: "backup-schedule",
  name: x,
  id,
  settings: { all: true, cluster: false, minutes: [0], zone: "UTC", to: "/backups", local: true, keep: { days } },
});
const user: Command = { kind: "user-add", name: x, role: "viewer", sha256: "a".repeat(64), ttlMs: 1 };
const project: Command = { kind: "project-create", name: x, limits: {} };
const network: Command = { kind: "network-create", name: x };

function started(level = expectationLevel): StateLog {
  const log = StateLog.started(level);
  log.accept(worker("n1"));
  return log;
}

/** Returns the code of the refusal, or `ok`. */
function send(log: StateLog, command: Command, expected: Expectation, client = `c${log.index}`): string {
  const { reply } = log.send({ client, sequence: 1, acknowledged: 1, command, expected });
  return reply.ok ? "ok" : reply.code;
}

test.each([
  ["schedule", schedule(7), schedule(1)],
  ["notification target", target(1_000), target(2_000)],
] as const)("the creation of a %s never replaces, and its repetition gets the first answer", (kind, first, second) => {
  const log = started();
  expect(send(log, first, { isAbsent: true }, "first")).toBe("ok");
  const version = versionOf(log.state, kind, x);
  expect(send(log, first, { isAbsent: true }, "first")).toBe("ok");
  expect(send(log, second, { isAbsent: true })).toBe("ALREADY_EXISTS");
  expect(versionOf(log.state, kind, x)).toBe(version);
});

const removalOf = (kind: "backup-remove" | "notify-remove" | "project-delete" | "network-delete" | "user-remove") =>
  ({ kind, name: x }) as Command;

test.each<[ObjectKind, Command, readonly Command[], Command]>([
  ["workload", create("x"), [{ kind: "vm-set", name: x, labels: ["a=b"] }], { kind: "vm-set", name: x, labels: [] }],
  ["schedule", schedule(7), [schedule(30)], schedule(1)],
  ["schedule", schedule(7), [removalOf("backup-remove")], schedule(1)],
  ["schedule", schedule(7), [removalOf("backup-remove"), schedule(7, "second")], removalOf("backup-remove")],
  ["notification target", target(1_000), [target(2_000)], removalOf("notify-remove")],
  ["project", project, [{ kind: "project-set", name: x, limits: { vms: 1 } }], removalOf("project-delete")],
  ["project", project, [removalOf("project-delete"), project], { kind: "project-set", name: x, limits: { vms: 1 } }],
  ["network", network, [removalOf("network-delete"), network], removalOf("network-delete")],
  ["user", user, [{ kind: "user-role", name: x, role: "operator" }], { kind: "user-role", name: x, role: "admin" }],
  ["user", user, [removalOf("user-remove"), user], removalOf("user-remove")],
])("a request about a %s that has changed since is refused (%#)", (kind, creation, meanwhile, command) => {
  const log = started();
  log.accept(creation);
  const version = versionOf(log.state, kind, x)!;
  expect(versionOf(StateLog.restarted(log).state, kind, x)).toBe(version);
  for (const other of meanwhile) log.accept(other);
  const present = versionOf(log.state, kind, x);
  expect(send(log, command, { version })).toBe("OBJECT_CHANGED");
  expect(versionOf(log.state, kind, x)).toBe(present);
  expect(send(log, command, present === undefined ? {} : { version: present })).toBe("ok");
});

test("a VM keeps its version while only its state changes, and another uuid is refused", () => {
  const log = started();
  log.accept(create("x"));
  const version = versionOf(log.state, "workload", x)!;
  log.accept(report("x", "running", 1));
  const stop: Command = { kind: "vm-stop", name: x, force: true };
  expect(send(log, stop, { uuid: "another" })).toBe("OBJECT_CHANGED");
  expect(send(log, stop, { uuid: log.state.vms.get(x)!.uuid, version })).toBe("ok");
});

test("a condition that does not apply is refused, and so is each one below the level", () => {
  const log = started();
  expect(send(log, project, { isAbsent: true })).toBe("INVALID_ARGUMENT");
  expect(send(log, target(1_000), { uuid: "one" })).toBe("INVALID_ARGUMENT");
  expect(send(started(expectationLevel - 1), target(1_000), { isAbsent: true })).toBe("INVALID_ARGUMENT");
});
