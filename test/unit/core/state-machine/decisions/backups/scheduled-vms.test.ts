/** Which VM a name in a schedule stands for, when names and VMs change hands (row Y8). */

import { beforeEach, expect, test } from "vitest";
import type { Command, VmAnswered } from "../../../../../../src/core/state-machine/model/commands.ts";
import type { ScheduleSettings } from "../../../../../../src/core/state-machine/model/disks/schedule-record.ts";
import { eventsAfter } from "../../../../../../src/core/state-machine/state/events.ts";
import { applyRecovery } from "../../../../../../src/core/state-machine/state/group-events.ts";
import { digest } from "../../../../../../src/core/state-machine/state/state.ts";
import { create, StateLog, name, report, worker } from "../../state-log.ts";

let log: StateLog;
const nightly = name("nightly");
const plain = { all: false, cluster: false, minutes: [120], zone: "UTC", to: "/mnt/shop", local: false, keep: {} };
const scheduling = (more: Partial<ScheduleSettings>): Command => ({
  kind: "backup-schedule",
  name: nightly,
  id: "id",
  settings: { ...plain, ...more },
});
const add = (vm: string, project: string, uuid: string) => log.accept(create(vm, { project, uuid, start: false }));
const rename = (vm: string, to: string) =>
  log.accept<VmAnswered>({ kind: "vm-rename", name: name(vm), newName: name(to) });
const give = (vm: string, project: string) =>
  log.accept<VmAnswered>({ kind: "vm-set", name: name(vm), settings: { project } });
const rows = () => log.state.backups.keys().map((key) => log.state.backups.get(key)!);
const lastEvents = () => eventsAfter(log.state, log.index - 1, 100).events;

function remove(vm: string): void {
  log.accept({ kind: "vm-delete", name: name(vm) });
  const { uuid, generation } = log.state.vms.get(vm)!;
  log.accept(report(vm, "gone", generation, { uuid }));
}

/** Begins a run, and returns the uuids of the VMs that it backs up. */
function run(): readonly string[] {
  log.accept({ kind: "backup-run", name: nightly });
  return rows().flatMap(({ uuid }) => uuid || []);
}

function start(level: number): void {
  log = StateLog.started(level);
  log.accept(worker("n1"));
  for (const project of ["shop", "bank"]) log.accept({ kind: "project-create", name: name(project), limits: {} });
  add("db", "shop", "first");
  log.accept(scheduling({ vms: ["db"] }));
}

beforeEach(() => start(8));

test("a rename names the schedule that loses the VM, and another project's VM with the name is left out", () => {
  expect(rename("db", "orders").lostSchedules).toEqual([nightly]);
  add("db", "bank", "stranger");
  expect(run()).toEqual([]);
  expect(rows()).toMatchObject([{ state: "failed", problem: { kind: "missing", text: ["backup-name-taken", "db"] } }]);
  expect(lastEvents().map(({ subject, vmUuid }) => vmUuid ?? subject)).toEqual([nightly, nightly]);
  expect(log.refuse({ kind: "backup-run", name: nightly, vm: name("db") })).toContain("has no VM db");
  expect(digest(StateLog.restarted(log).state)).toEqual(digest(log.state));
});

test("a change of the schedule does not take that VM in, unless the name is removed and added", () => {
  remove("db");
  add("other", "bank", "stranger");
  rename("other", "db");
  log.accept(scheduling({ vms: ["db"], minutes: [180] }));
  expect(run()).toEqual([]);
  log.accept(scheduling({ cluster: true }));
  log.accept(scheduling({ vms: ["db"] }));
  expect(run()).toEqual(["stranger"]);
});

test("a VM that is created again in the project keeps the schedule, but not in a later project of that name", () => {
  remove("db");
  add("db", "shop", "second");
  expect(run()).toEqual(["second"]);
  remove("db");
  log.accept({ kind: "project-delete", name: name("shop") });
  log.accept({ kind: "project-create", name: name("shop"), limits: {} });
  add("db", "shop", "third");
  expect(run()).toEqual([]);
});

test("the schedule follows the same VM to another project, and the reply says so", () => {
  expect(give("db", "bank").followingSchedules).toEqual([nightly]);
  expect(run()).toEqual(["first"]);
  remove("db");
  add("db", "shop", "stranger");
  expect(run()).toEqual([]);
  remove("db");
  add("db", "bank", "second");
  expect(run()).toEqual(["second"]);
});

test("a name that no VM has had goes to the first VM that takes it", () => {
  log.accept(scheduling({ vms: ["constructor"] }));
  add("constructor", "bank", "early");
  expect(run()).toEqual(["early"]);
  remove("constructor");
  add("constructor", "shop", "late");
  expect(run()).toEqual([]);
});

test("a schedule of a project has its present VMs, and drops the waiting backup of one that leaves", () => {
  log.accept(scheduling({ project: "shop" }));
  add("web", "shop", "second");
  add("ledger", "bank", "stranger");
  expect(rename("db", "orders").lostSchedules).toBeUndefined();
  expect(run()).toEqual(["first", "second"]);
  expect(give("web", "bank").lostSchedules).toEqual([nightly]);
  expect(rows().map(({ uuid }) => uuid)).toEqual(["first"]);
});

test("the project of a schedule must exist, stays while the schedule has it, and needs level 8", () => {
  expect(log.refuse(scheduling({ project: "typo" }))).toContain("there is no project typo");
  expect(log.refuse(scheduling({ project: "bank", all: true }))).toMatch(/^INVALID_ARGUMENT/);
  log.accept(scheduling({ project: "bank" }));
  expect(log.refuse({ kind: "project-delete", name: name("bank") })).toContain("schedule nightly backs up project");
  start(7);
  expect(log.refuse(scheduling({ project: "bank" }))).toContain("is unknown");
});

test("the event of a backup belongs to its VM, although another one has got the name meanwhile", () => {
  log.accept({ kind: "lease-acquire", node: "n1", epoch: 0, leaseMs: 10_000, killBudgetMs: 5_000 });
  run();
  log.accept({ kind: "backup-advance" });
  const slot = log.index;
  rename("db", "orders");
  add("db", "bank", "stranger");
  log.accept({ kind: "backup-report", row: "nightly/first", turn: slot, failure: "/mnt/shop is full" });
  expect(lastEvents()).toMatchObject([{ what: "failed", vmUuid: "first", project: "shop" }]);
});

test("level 7 goes by the name alone; level 8 gives the name to the project of the VM of the last run", () => {
  start(7);
  run();
  expect(rename("db", "orders").lostSchedules).toBeUndefined();
  add("db", "bank", "stranger");
  const before = StateLog.restarted(log);
  log.accept({ kind: "cluster-level", level: 8 });
  expect(run()).toEqual([]);
  log = before;
  expect(run()).toEqual(["stranger"]);
});

test("from level 10 on, a schedule follows a renamed VM, and takes in a successor of the same project", () => {
  start(10);
  expect(rename("db", "orders").lostSchedules).toBeUndefined();
  expect(run()).toEqual(["first"]);
  expect(rows().map(({ problem }) => problem)).toEqual([undefined]);
  add("db", "bank", "stranger");
  expect(run()).toEqual(["first"]);
  remove("db");
  add("db", "shop", "second");
  rename("orders", "old");
  log.accept(scheduling({ vms: ["db"], minutes: [180] }));
  expect(run()).toEqual(["first", "second"]);
  expect(digest(StateLog.restarted(log).state)).toEqual(digest(log.state));
  log.accept(scheduling({ vms: ["web"] }));
  expect(run()).toEqual([]);
});

test("the former name of a VM that is deleted is missing again", () => {
  start(10);
  rename("db", "orders");
  remove("orders");
  expect(run()).toEqual([]);
  expect(rows()).toMatchObject([{ vm: "db", problem: { kind: "missing" } }]);
});

test.each([true, false])("a schedule rests until it is resumed only if the cluster is restored (%s)", (isRestored) => {
  start(10);
  run();
  const founder = { id: "r1", name: "r1", address: "r1:1", role: "voter" } as const;
  const lost = { epoch: 1, appliedIndex: log.index, isRestored };
  applyRecovery(log.state, { index: ++log.index, timeMs: log.timeMs }, 2, [], founder, lost);
  const states = () => rows().map(({ state, problem }) => `${state} ${problem?.text[0] === "schedule-rests"}`);
  const due = () => {
    const { sinceMs } = log.state.schedules.get(nightly)!;
    log.accept({ kind: "backup-run", name: nightly, due: { sinceMs, dueMs: sinceMs + 1_000, hasMissed: false } });
    return states();
  };
  expect(states()).toEqual([isRestored ? "failed true" : "waiting false"]);
  log.accept(scheduling({ vms: ["db"], minutes: [180] }));
  expect(due()).toEqual([isRestored ? "failed true" : "waiting false"]);
  log.accept({ kind: "backup-run", name: nightly, resumes: true });
  expect(due()[0]).toMatch(/^waiting/);
});
