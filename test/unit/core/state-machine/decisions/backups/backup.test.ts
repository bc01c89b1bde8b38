/** Schedules of backups in the replicated state (row D10). */

import * as fc from "fast-check";
import { expect, test } from "vitest";
import { commandProblem } from "../../../../../../src/core/state-machine/check-command.ts";
import type { Command } from "../../../../../../src/core/state-machine/model/commands.ts";
import type {
  BackupRecord,
  ScheduleSettings,
} from "../../../../../../src/core/state-machine/model/disks/schedule-record.ts";
import { listIncidents } from "../../../../../../src/core/state-machine/state/incidents.ts";
import { digest } from "../../../../../../src/core/state-machine/state/state.ts";
import { create, StateLog, name, worker } from "../../state-log.ts";
import { seed } from "../../../../../seeds.ts";

const nodes = ["n1", "n2", "n3"];
const vms = ["a", "b", "c", "d", "e"];
const plain = { all: true, cluster: true, minutes: [120], zone: "UTC", to: "/mnt/b", local: false, keep: {} };
const good = { file: "f", takenMs: 1, bytes: 1 };
const scheduling = (schedule: string, more: Partial<ScheduleSettings> = {}): Command => ({
  kind: "backup-schedule",
  name: name(schedule),
  id: `id-${schedule}`,
  settings: { ...plain, ...more },
});

class Stage {
  log: StateLog;

  constructor(level = 5) {
    this.log = StateLog.started(level);
    for (const node of nodes) this.log.accept(worker(node));
    for (const node of nodes) this.toggleLease(node);
    for (const [at, vm] of vms.entries())
      this.log.accept({ ...create(vm, { diskMib: 1 }), start: false, node: nodes[at % 3] } as Command);
    this.log.accept(scheduling("nightly"));
  }

  get rows(): readonly (BackupRecord & { readonly key: string })[] {
    const { backups } = this.log.state;
    return backups.keys().map((key) => ({ key, ...backups.get(key)! }));
  }

  get running() {
    return this.rows.filter(({ state }) => state === "running");
  }

  /** Returns the subjects of the events about backups with this name. */
  events(wanted: string): readonly string[] {
    const { events } = this.log.state;
    const all = events.keys().map((key) => events.get(key)!);
    return all.filter(({ kind, what }) => kind === "backup" && what === wanted).map(({ subject }) => subject);
  }

  toggleLease(node: string): void {
    const { epoch = 0, held = false } = this.log.state.leases.get(node) ?? {};
    const terms = { leaseMs: 10_000, killBudgetMs: 5_000 };
    this.log.accept(held ? { kind: "lease-expire", node, epoch } : { kind: "lease-acquire", node, epoch, ...terms });
  }

  due(schedule = "nightly"): Command {
    const { sinceMs } = this.log.state.schedules.get(schedule)!;
    return { kind: "backup-run", name: name(schedule), due: { sinceMs, dueMs: sinceMs + 1, hasMissed: false } };
  }

  /** Lets all workers report this until no turn is given any more. */
  finish(outcome: object = { good }): void {
    for (;;) {
      this.log.accept({ kind: "backup-advance" });
      if (this.running.length === 0) return;
      for (const { key, turn } of this.running)
        this.log.accept({ kind: "backup-report", row: key, turn: turn!.index, ...outcome });
    }
  }
}

test(`under any faults each VM is backed up once, by its worker, two at a time (seed ${seed})`, async () => {
  const kinds = fc.constantFrom("advance", "advance", "good", "good", "lease", "restart", "due");
  const steps = fc.array(fc.tuple(kinds, fc.nat(50)), { maxLength: 60, size: "max" });
  let refused = 0;
  const property = fc.property(steps, (drawn) => {
    const stage = new Stage();
    stage.log.accept(scheduling("other", { all: false, vms: ["a", "b"], cluster: false }));
    const dues = [stage.due(), stage.due("other")];
    for (const due of dues) stage.log.accept(due);
    const slots: Stage["running"] = [];
    for (const [kind, choice] of drawn) {
      const { log } = stage;
      if (kind === "lease") stage.toggleLease(nodes[choice % 3]!);
      // A new leader may repeat what the former one has proposed.
      if (kind === "due") expect(log.refuse(dues[choice % 2]!)).toMatch(/^CONFLICT/);
      if (kind === "restart") expect(digest((stage.log = StateLog.restarted(log)).state)).toBe(digest(log.state));
      const reporter = slots.at(-1 - (choice % 4));
      if (kind === "good" && reporter !== undefined) {
        const { key, turn } = reporter;
        const hasSlot = log.state.backups.get(key)?.turn?.index === turn!.index;
        expect(log.run({ kind: "backup-report", row: key, turn: turn!.index, good }).ok).toBe(hasSlot);
        refused += Number(!hasSlot);
      }
      if (kind !== "advance") continue;
      log.accept({ kind: "backup-advance" });
      const { running } = stage;
      slots.push(...running);
      expect(running.length).toBeLessThanOrEqual(2);
      expect(new Set(running.map(({ vm }) => vm)).size).toBe(running.length);
      for (const { vm, turn } of running) {
        expect(log.state.leases.get(turn!.node)?.held).toBe(true);
        if (vm !== "") expect(turn!.node).toBe(log.state.vms.get(vm)!.owner);
      }
    }
    for (const node of nodes) if (!stage.log.state.leases.get(node)!.held) stage.toggleLease(node);
    stage.finish();
    expect(stage.events("written").toSorted()).toEqual(["(cluster)", "a", "a", "b", "b", "c", "d", "e"]);
    expect(stage.rows.filter(({ state, problem }) => state !== "done" || problem !== undefined)).toEqual([]);
  });
  await fc.assert(property, { seed, numRuns: 60 });
  expect(refused).toBeGreaterThan(0);
});

test("a failure is tried again twice, and keeps the last good backup", () => {
  const stage = new Stage();
  const { log } = stage;
  log.accept(scheduling("nightly", { all: false, vms: ["a"], cluster: false }));
  log.accept(stage.due());
  stage.finish();
  log.accept(stage.due());
  const attempts = [0, 4, 1, 29, 1, 600].map((minutes) => {
    log.timeMs += minutes * 60_000;
    stage.finish({ failure: "no room" });
    return stage.events("failed").length;
  });
  expect(attempts).toEqual([1, 1, 2, 2, 3, 3]);
  log.accept(stage.due());
  expect(stage.rows).toMatchObject([{ state: "waiting", good, problem: { kind: "failed", text: "no room" } }]);
});

test("backups are missing without their worker, without their VM, and when the next run overtakes them", () => {
  const stage = new Stage();
  stage.log.accept(scheduling("nightly", { all: false, vms: ["a", "b", "gone"], cluster: false }));
  stage.toggleLease("n1");
  stage.log.accept(stage.due());
  for (const _ of [1, 2]) stage.log.accept({ kind: "backup-advance" });
  expect(stage.events("missing")).toEqual(["gone", "a"]);
  stage.log.accept(stage.due());
  expect(stage.events("missing").slice(2)).toEqual(["a", "b", "gone"]);
  stage.finish();
  expect(stage.events("written")).toEqual(["b", "b"]);
});

test("`all` leaves out copies of tests, and a deleted VM leaves its run", () => {
  const stage = new Stage();
  stage.log.accept(create("copy", { labels: ["backup-test=yes"] }));
  stage.log.accept(stage.due());
  stage.log.accept({ kind: "backup-advance" });
  stage.log.accept({ kind: "vm-delete", name: name("a") });
  stage.finish();
  expect(stage.events("written").toSorted()).toEqual(["(cluster)", "b", "c", "d", "e"]);
});

test("another target begins anew and ends the turns; a removal leaves no row", () => {
  const stage = new Stage();
  const { log } = stage;
  log.accept(stage.due());
  stage.finish();
  expect(log.accept(scheduling("nightly"))).toEqual({ changed: false });
  log.accept(scheduling("nightly", { keep: { days: 1 } }));
  expect([stage.rows.length, log.state.schedules.get("nightly")?.isUsed]).toEqual([6, true]);
  log.accept(scheduling("nightly", { to: "/mnt/c" }));
  expect([stage.rows.length, log.state.schedules.get("nightly")?.isUsed]).toEqual([0, undefined]);
  log.accept(stage.due());
  log.accept({ kind: "backup-remove", name: name("nightly") });
  expect([stage.rows.length, log.state.schedules.size]).toEqual([0, 0]);
});

test.each([
  [{ all: false, cluster: false }, "must be for all VMs"],
  [{ to: "s3://bucket" }, "needs an endpoint"],
  [{ to: "/mnt/../etc" }, "must be an absolute path"],
  [{ to: "backups" }, "must be an absolute path"],
  [{ minutes: [1_440] }, "from 0 to 1439"],
  [{ keep: { days: 0 } }, "from 1 to 1000"],
])("the settings %j are refused", (settings, text) => {
  expect(StateLog.started(5).refuse(scheduling("x", settings))).toContain(text);
});

test("a cluster at level 4 has no schedules", () => {
  expect(StateLog.started(4).refuse(scheduling("x"))).toMatch(/^INVALID_ARGUMENT/);
});

const alone = (vm: string, schedule = "nightly"): Command => ({
  kind: "backup-run",
  name: name(schedule),
  vm: name(vm),
});

function stageAtLevel6(): Stage {
  const stage = new Stage();
  stage.log.accept({ kind: "cluster-level", level: 6 } as Command);
  return stage;
}

test("a backup of one VM alone leaves the other VMs and the schedule as they are", () => {
  const stage = stageAtLevel6();
  const before = stage.log.state.schedules.get("nightly");
  for (const _ of [1, 2]) {
    stage.log.accept(alone("b"));
    stage.finish();
  }
  expect(stage.events("written")).toEqual(["b", "b"]);
  expect(stage.rows).toMatchObject([{ vm: "b", state: "done" }]);
  expect(stage.log.state.schedules.get("nightly")).toEqual({ ...before, isUsed: true });
});

test("a run that begins during the backup of one VM backs that VM up again", () => {
  const stage = stageAtLevel6();
  stage.log.accept(alone("b"));
  stage.log.accept({ kind: "backup-advance" });
  expect(stage.log.refuse(alone("b"))).toMatch(/^WRONG_STATE.*is backing up VM b now/);
  stage.log.accept(stage.due());
  stage.finish();
  expect(stage.events("missing")).toEqual([]);
  expect(stage.events("written").toSorted()).toEqual(["(cluster)", "a", "b", "b", "c", "d", "e"]);
});

test("a schedule backs up alone only its own VMs, and only from level 6 on", () => {
  const stage = stageAtLevel6();
  stage.log.accept(scheduling("other", { all: false, vms: ["a", "gone"] }));
  for (const vm of ["b", "gone"]) expect(stage.log.refuse(alone(vm, "other"))).toMatch(/^NOT_FOUND.*has no VM/);
  expect([5, 6].map((level) => commandProblem(alone("a"), level) === null)).toEqual([false, true]);
});

test("at level 6 each worker has its own turns, within the limit of the schedule", () => {
  const slotsWith = (parallel: number | undefined, ...more: readonly string[]): readonly string[] => {
    const stage = new Stage(6);
    stage.log.accept(scheduling("nightly", { cluster: false, ...(parallel && { parallel }) }));
    for (const other of more) stage.log.accept(scheduling(other, { cluster: false }));
    for (const schedule of ["nightly", ...more]) stage.log.accept(stage.due(schedule));
    for (const _ of [1, 2]) stage.log.accept({ kind: "backup-advance" });
    const slots = stage.running.map(({ turn }) => turn!.node).toSorted();
    stage.finish();
    expect(stage.events("written")).toHaveLength(vms.length * (1 + more.length));
    return slots;
  };
  expect(slotsWith(undefined)).toEqual(nodes);
  expect([slotsWith(1).length, slotsWith(2).length]).toEqual([1, 2]);
  expect(slotsWith(undefined, "second", "third")).toEqual(["n1", "n1", "n2", "n2", "n3"]);
});

test("a worker writes at most two backups at a time, for all schedules together", () => {
  const stage = new Stage(6);
  stage.log.accept({ ...create("f", { diskMib: 1 }), start: false, node: "n1" } as Command);
  for (const vm of ["a", "d", "f"]) {
    stage.log.accept(scheduling(vm, { all: false, cluster: false, vms: [vm] }));
    stage.log.accept(stage.due(vm));
  }
  stage.log.accept({ kind: "backup-advance" });
  expect(stage.running.map(({ turn }) => turn!.node)).toEqual(["n1", "n1"]);
});

const offer = (keyId: string, isChosen = false) => ({ keyId, key: `key-${keyId}`, ...(isChosen && { isChosen }) });
const encrypting = (...key: Parameters<typeof offer>) =>
  ({ ...scheduling("nightly"), encryption: offer(...key) }) as Command;

test(`no change of a schedule drops or replaces its key (seed ${seed})`, async () => {
  const settings = fc.record({ to: fc.constantFrom("/mnt/b", "/mnt/c"), cluster: fc.boolean(), local: fc.boolean() });
  const changes = fc.array(fc.tuple(settings, fc.constantFrom(null, offer("2"), offer("2", true), offer("1", true))));
  const property = fc.property(changes, (drawn) => {
    const { log } = new Stage(6);
    expect(log.accept(encrypting("1"))).toEqual({ changed: true, newKeyId: "1" });
    const { encryption } = log.state.schedules.get("nightly")!;
    expect(encryption).toEqual({ keyId: "1", key: "key-1", sinceMs: expect.any(Number) });
    expect(log.accept(scheduling("nightly"))).toEqual({ changed: false });
    for (const [more, key] of drawn) {
      const command = { ...scheduling("nightly", more), ...(key && { encryption: key }) } as Command;
      if (key?.keyId === "2" && key.isChosen) expect(log.refuse(command)).toMatch(/^CONFLICT.* with the key 1, not/);
      else expect(log.accept(command)).not.toHaveProperty("newKeyId");
      expect(StateLog.restarted(log).state.schedules.get("nightly")!.encryption).toEqual(encryption);
    }
  });
  await fc.assert(property, { seed, numRuns: 15 });
});

test("backups that are being written in clear lose their turns when the schedule gets a key", () => {
  const stage = new Stage(6);
  stage.log.accept(stage.due());
  stage.log.accept({ kind: "backup-advance" });
  const [{ key, turn }] = stage.running as [Stage["running"][0]];
  stage.log.accept(encrypting("1"));
  expect(stage.log.refuse({ kind: "backup-report", row: key, turn: turn!.index, good })).toMatch(/^CONFLICT/);
  stage.finish();
  expect(stage.events("written")).toHaveLength(6);
});

test("from level 9 on, a good backup keeps its worker and the end of its lock, and has events for test and lock", () => {
  const [former, stage] = [8, 9].map((level) => new Stage(level)) as [Stage, Stage];
  const locked = { ...good, testedMs: good.takenMs, node: "n1", lockedUntilMs: 5_000 };
  const reportIn = (one: Stage): Extract<Command, { kind: "backup-report" }> => {
    one.log.accept(one.due());
    one.log.accept({ kind: "backup-advance" });
    const { key, turn } = one.running[0]!;
    return { kind: "backup-report", row: key, turn: turn!.index, good: locked };
  };
  expect(former.log.refuse(reportIn(former))).toContain("is unknown");
  const report = reportIn(stage);
  stage.log.accept(report);
  expect(StateLog.restarted(stage.log).state.backups.get(report.row)?.good).toEqual(locked);
  expect([stage.events("tested").length, stage.events("locked").length]).toEqual([1, 1]);
  stage.log.accept({ kind: "backup-remove", name: name("nightly") });
  expect(stage.events("lock-not-renewed")).toHaveLength(1);
});

test("a cluster at level 5 refuses keys, limits and tests", () => {
  const settings = [{ parallel: 3 }, { bandwidthMib: 3 }, { test: "weekly" }] as const;
  for (const command of [encrypting("1"), ...settings.map((more) => scheduling("nightly", more))]) {
    expect(StateLog.started(5).refuse(command)).toMatch(/^INVALID_ARGUMENT.*is unknown/);
    expect(StateLog.started(6).accept(command)).toMatchObject({ changed: true });
  }
});

const inBucket = {
  to: "s3://vault",
  s3: { endpoint: "http://s3.invalid", region: "r", accessKey: "a", secretKey: "s" },
};
const locking = (lockDays?: number, more: Partial<ScheduleSettings> = {}) =>
  ({ ...scheduling("nightly", { ...inBucket, ...more }), ...(lockDays !== undefined && { lockDays }) }) as Command;

test("a lock needs level 9, and has at most 400 days", () => {
  expect(StateLog.started(8).refuse(locking(30))).toMatch(/^INVALID_ARGUMENT.*is unknown/);
  expect(StateLog.started(9).refuse(locking(401))).toMatch(/^INVALID_ARGUMENT/);
  expect(StateLog.started(9).refuse(locking(undefined, { lockDays: 30 }))).toMatch(/^INVALID_ARGUMENT/);
  expect(StateLog.started(9).accept(locking(400))).toMatchObject({ changed: true });
});

test("a shorter or removed lock is an incident, and so are another target and the removal of the schedule", () => {
  const { log } = new Stage(9);
  log.accept({ kind: "notify-set", name: name("ops"), settings: { webhook: "http://hook.invalid", everyMs: 1_000 } });
  const details = () => listIncidents(log.state).map(([, { kind, detail }]) => `${kind}: ${detail}`);
  for (const command of [locking(30), locking(undefined, { keep: { days: 3 } }), locking(31)]) log.accept(command);
  expect(details()).toEqual([]);
  for (const command of [locking(7), locking(7, { to: "s3://other" }), locking(0), locking(5)]) log.accept(command);
  log.accept({ kind: "backup-remove", name: name("nightly") });
  expect(details()).toEqual([
    "backup-lock-reduced: it locked for 31 days, and now locks for 7",
    "backup-lock-reduced: it locked for 7 days, and now has another target",
    "backup-lock-reduced: it locked for 7 days, and now locks nothing",
    "backup-lock-reduced: it locked for 5 days, and is removed",
  ]);
});

test.for([8, 9])("a test is an event from level 9 on, and only for the tested backup (level %i)", (level) => {
  const stage = new Stage(level);
  for (const takenMs of [1, 2]) {
    stage.log.accept(stage.due());
    stage.finish({ good: { ...good, takenMs, testedMs: 1 } });
  }
  expect(stage.events("tested")).toHaveLength(level === 9 ? 6 : 0);
});

test("a file that has vanished fails the backup, unless it was pruned by hand", () => {
  const stage = new Stage(10);
  const { log } = stage;
  log.accept(scheduling("nightly", { all: false, vms: ["a"], cluster: false }));
  const run = (catalogue: object) => {
    log.timeMs += 1_000;
    log.accept({ kind: "backup-run", name: name("nightly") });
    stage.finish({ good, catalogue: { of: "id-nightly", ...catalogue } });
    return [stage.rows[0]!.catalogue?.names, stage.rows[0]!.problem?.kind];
  };
  expect(run({ added: ["1", "2", "3"] })).toEqual([["1", "2", "3"], undefined]);
  log.accept({ kind: "backup-forget", name: name("nightly"), files: ["1"] });
  expect(run({ lost: ["1"] })).toEqual([["2", "3"], undefined]);
  expect(run({ lost: ["2"] })).toEqual([["3"], "failed"]);
});

test("a failed test is remembered until its file is reported as good", () => {
  const stage = new Stage(10);
  const author = { number: 1, name: "ann" };
  const run = (outcome: object) => {
    stage.log.accept({ kind: "backup-run", name: name("nightly"), vm: name("a"), author });
    expect(stage.rows).toMatchObject([{ vm: "a", author }]);
    stage.finish(outcome);
    return stage.rows[0]!.failedTests;
  };
  expect(run({ failure: "it has not booted", failedTest: "1" })).toEqual(["1"]);
  expect(run({ good: { ...good, file: "a/2" } })).toEqual(["1"]);
  expect(run({ good: { ...good, file: "a/1" } })).toBeUndefined();
});
