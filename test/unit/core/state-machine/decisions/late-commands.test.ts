/** Commands of leaders and workers may arrive after their VM has changed, or after another VM has taken its name. */

import { beforeEach, describe, expect, test } from "vitest";
import { pendingMigrations } from "../../../../../src/core/state-machine/decisions/migrations/migration.ts";
import type { Command } from "../../../../../src/core/state-machine/model/commands.ts";
import { newestLevel } from "../../../../../src/core/state-machine/model/level.ts";
import { getVm } from "../../../../../src/core/state-machine/state/query.ts";
import { create, StateLog, name, report, uuidFor, worker } from "../state-log.ts";

let log: StateLog;
const web = { name: name("web"), uuid: uuidFor("web"), generation: 1 };

beforeEach(() => {
  log = StateLog.started(newestLevel);
  for (const node of ["n1", "n2"]) log.accept(worker(node, { drivers: ["qemu"] }));
});

const createWeb = (diskMib = 0) => log.accept(create("web", { node: "n1", driver: "qemu", memoryMib: 1_024, diskMib }));
const made: Command = { kind: "volume-made", name: web.name, uuid: web.uuid, node: "n1", made: true };

const running = () => log.accept(report("web", "running", 1));
const pending = (): Command => pendingMigrations(log.state)[0]!;

/** Each returns a command that is valid now. */
const commands: Readonly<Record<string, () => Command>> = {
  "vm-rollback": () => ({ kind: "vm-rollback", ...web }),
  "vm-reassign"() {
    log.accept({ kind: "lease-acquire", node: "n1", epoch: 0, leaseMs: 10_000, killBudgetMs: 5_000 });
    log.accept({ kind: "lease-expire", node: "n1", epoch: log.index });
    return { kind: "vm-reassign", ...web, from: "n1" };
  },
  "vm-switch"() {
    running();
    log.accept({ kind: "vm-migrate", name: web.name, to: "n2" });
    log.accept(report("web", "stopped", 2));
    return pending();
  },
  "vm-preempt"() {
    running();
    log.accept(create("urgent", { node: "n1", driver: "qemu", priority: 5, preempt: true }));
    return pending();
  },
  "vm-hand-over"() {
    running();
    log.accept({ kind: "vm-carry", name: web.name, to: "n2" });
    return { kind: "vm-hand-over", ...web, node: "n2", move: log.index };
  },
  "volume-made": () => made,
  "volume-copied"() {
    log.accept(made);
    running();
    log.accept({ kind: "vm-migrate", name: web.name, to: "n2" });
    const move = log.index;
    log.accept(report("web", "stopped", 2));
    return { kind: "volume-copied", name: web.name, uuid: web.uuid, node: "n2", move, failure: null };
  },
  "volume-found": () => ({ kind: "volume-found", name: web.name, uuid: web.uuid, node: "n2" }),
};

test.each(Object.keys(commands))("%s is refused if any field names something else", (kind) => {
  createWeb(kind.startsWith("volume-") ? 8 : 0);
  const command = commands[kind]!();
  expect(command.kind).toBe(kind);
  const node = "node" in command && command.node === "n1" ? "n2" : "n1";
  const others = { name: "gone", uuid: "another", generation: 9, node, from: "n2", move: 1, by: "web" };
  for (const [field, value] of Object.entries(others).filter(([field]) => field in command))
    expect(log.refuse({ ...command, [field]: value }), field).toMatch(/^(CONFLICT|NOT_FOUND|WRONG_STATE)/);
  log.accept(command);
});

describe.each([
  ["that moves", /^CONFLICT/, { kind: "vm-migrate", name: web.name, to: "n2" }],
  ["that is being deleted", /^WRONG_STATE/, { kind: "vm-delete", name: web.name }],
] as const)("a VM %s", (_, refusal, begin) => {
  test.each<Command>([
    { kind: "vm-set", name: web.name, cpus: 2 },
    { kind: "vm-rename", name: web.name, newName: name("www") },
    { kind: "vm-migrate", name: web.name, to: "n1" },
    { kind: "volume-add", name: web.name, disk: { name: "data", diskMib: 8 } },
    { kind: "volume-attach", name: web.name, disk: "data", isAttached: false },
  ])("refuses $kind", (command) => {
    createWeb();
    running();
    log.accept(begin);
    expect(log.refuse(command)).toMatch(refusal);
  });
});

test("a VM that was interrupted starts again, unless it has failed or was stopped meanwhile", () => {
  const exit = { how: "unknown", code: null, signal: null } as const;
  const interrupted = (generation: number) =>
    report("web", "failed", generation, { interrupted: true, exit, failure: "off" });
  createWeb();
  running();
  log.accept(interrupted(1));
  expect(getVm(log.state, "web")).toMatchObject({ generation: 2, observed: "pending" });
  log.accept(report("web", "failed", 2, { failure: "crash" }));
  expect(log.refuse(interrupted(2))).toMatch(/^WRONG_STATE/);
  log.accept({ kind: "vm-stop", name: web.name, force: false });
  expect(log.refuse(interrupted(3))).toMatch(/^WRONG_STATE/);
});

test("the copy at the target of a move is not reported as unknown, and the disk does not grow meanwhile", () => {
  createWeb(8);
  commands["volume-copied"]!();
  expect(log.refuse(commands["volume-found"]!())).toMatch(/^CONFLICT/);
  expect(log.refuse({ kind: "volume-grow", name: web.name, diskMib: 9 })).toMatch(/^CONFLICT/);
});
