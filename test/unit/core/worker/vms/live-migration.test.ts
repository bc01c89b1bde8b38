/** Live migrations at their source and target, as scenarios (row V5). */

import { expect, test } from "vitest";
import { pendingMoveLevel } from "../../../../../src/core/state-machine/model/level.ts";
import { getVm, listCopies } from "../../../../../src/core/state-machine/state/query.ts";
import { create, name, report, uuidFor } from "../../state-machine/state-log.ts";
import { exited, Scenario } from "./scenario.ts";

const begin = { kind: "vm-carry", name: name("web"), to: "n2" } as const;
const migratingVmOf = (run: Scenario): number => getVm(run.log.state, "web")?.migration?.sinceIndex ?? 0;

/** Makes a worker with a VM that begins to move from n1 to n2. */
function moving(self: string): Scenario {
  const run = new Scenario(self);
  run.deferred.add("send-memory").add("fetch-memory");
  run.ask(create("web", { node: "n1", driver: "qemu" }));
  if (self === "n2")
    for (const observed of ["starting", "running"] as const) run.log.accept(report("web", observed, 1));
  return run;
}

const question = (run: Scenario) => ({ id: 1, name: "web", uuid: uuidFor("web"), move: migratingVmOf(run) });

test("the source records that the guest is suspended before it confirms the memory to the target", () => {
  const run = moving("n1");
  run.ask(begin);
  expect(run.handle({ kind: "memory-asked", question: question(run) })).toEqual(["send-memory"]);
  const again = run.handle({ kind: "memory-asked", question: { ...question(run), id: 2 } });
  expect(again).toEqual(["refuse-memory: the memory of VM web cannot be sent now"]);
  expect(run.succeed("send-memory")).toEqual(["trace SuspendVm 1", "confirm-memory"]);
});

test("the guest continues at the source if the target does not take over in time", () => {
  const run = moving("n1");
  run.ask(begin);
  run.handle({ kind: "memory-asked", question: question(run) });
  run.succeed("send-memory");
  expect(run.pass(4_999)).toEqual([]);
  expect(run.pass(1)).toEqual(["submit vm-keep", "trace ContinueVm 1", "resume"]);
});

test("the target receives the memory, becomes the owner, and continues the guest", () => {
  const run = moving("n2");
  expect(run.ask(begin)).toEqual(["trace AwaitVm 1", "launch", "fetch-memory"]);
  expect(run.succeed("fetch-memory", { pausedMs: 5, bytes: 1 })).toEqual([
    "trace ReceiveVm 1",
    "trace AskHandOver 1",
    "submit vm-hand-over",
    "trace ContinueVm 2",
    "resume",
    "trace ReportVm 2 starting",
    "submit vm-report starting",
    "await-guest",
    "trace VmReady 2",
    "trace ReportVm 2 running",
    "submit vm-report running",
  ]);
});

test("a target that cannot receive the memory cancels the move and ends its process", () => {
  const run = moving("n2");
  run.ask(begin);
  const lines = run.fail("fetch-memory", "the connection was lost");
  expect(lines).toEqual([
    "warn: the memory of a VM could not be received",
    "submit vm-keep",
    "trace KillVm",
    "stop by force",
    "trace VmEnded host-stop",
  ]);
  expect(getVm(run.log.state, "web")?.owner).toBe("n1");
});

/** The same for a VM with a disk. */
function movingWithDisk(self: string, level?: number): Scenario {
  const run = new Scenario(self, level);
  for (const kind of ["mirror-volume", "send-memory", "fetch-memory"] as const) run.deferred.add(kind);
  run.log.accept(create("web", { node: "n1", driver: "qemu", diskMib: 100 }));
  run.log.accept({ kind: "volume-made", name: name("web"), uuid: uuidFor("web"), node: "n1", made: true });
  if (self === "n1") run.handle({ kind: "changed" });
  else for (const observed of ["starting", "running"] as const) run.log.accept(report("web", observed, 1));
  return run;
}

test("the source sends the disk first, for as long as it takes, and then the memory", () => {
  const run = movingWithDisk("n1");
  run.ask({ ...begin, disk: true });
  expect(run.handle({ kind: "memory-asked", question: question(run) })).toEqual(["fit-disks", "mirror-volume"]);
  expect(run.pass(24 * 3_600_000)).toEqual([]);
  expect(run.succeed("mirror-volume")).toEqual(["send-memory"]);
  expect(run.pass(120_000)).toEqual(["submit vm-keep", "refuse-memory: the move of VM web is over"]);
  expect(getVm(run.log.state, "web")?.owner).toBe("n1");
});

test("a transfer of memory may take any time, as long as it advances", () => {
  const run = moving("n1");
  run.ask(begin);
  run.handle({ kind: "memory-asked", question: question(run) });
  for (let round = 0; round < 30; round++) {
    expect(run.pass(119_000)).toEqual([]);
    run.handle({ kind: "memory-advanced", uuid: uuidFor("web") });
  }
  expect(run.pass(120_000)).toContain("submit vm-keep");
  expect(JSON.stringify(getVm(run.log.state, "web")?.failure)).toContain("has not advanced for 120 s");
});

test("a source that cannot send the disk keeps the VM, which has run on", () => {
  const run = movingWithDisk("n1");
  run.ask({ ...begin, disk: true });
  run.handle({ kind: "memory-asked", question: question(run) });
  expect(run.fail("mirror-volume", "the target is full")).toEqual(["refuse-memory: the target is full"]);
  expect(run.pass(2_000)).toEqual(["submit vm-keep"]);
});

test("a source to which the target has hung up lets the target say why", () => {
  const run = moving("n1");
  run.ask(begin);
  run.handle({ kind: "memory-asked", question: question(run) });
  expect(run.fail("send-memory", "hung up")).not.toContain("submit vm-keep");
  run.ask({
    kind: "vm-keep",
    name: name("web"),
    uuid: uuidFor("web"),
    move: migratingVmOf(run),
    reason: "no such device",
  });
  expect(run.pass(2_000)).toEqual([]);
});

test("a target whose process ends says why", () => {
  const run = moving("n2");
  run.results.set("read-end-reason", "port 8080 is taken");
  run.ask(begin);
  expect(run.end("web", exited("crash", 1), false)).toContain("submit vm-keep");
  expect(String(getVm(run.log.state, "web")?.failure)).toMatch(/its process there has ended: port 8080 is taken$/);
});

const waiting = { names: ["root"], reason: "it has another one behind it" };
const changed = "the disks of the guest have changed since the migration began";
test.for([
  [undefined, waiting, "the VM gets its present disks only at its next start: it has another one behind it"],
  [{ diskMib: 4 }, { ...waiting, layout: { diskMib: 6 } }, changed],
  [{ diskMib: 4 }, null, changed],
] as const)("a guest stays if the target has started with other disks: %j, %j", ([layout, found, reason]) => {
  const run = movingWithDisk("n1", pendingMoveLevel);
  run.results.set("fit-disks", found);
  run.ask({ ...begin, disk: true, ...(layout && { layout }) });
  expect(run.handle({ kind: "memory-asked", question: question(run) })).toEqual([
    "fit-disks",
    `refuse-memory: ${reason}`,
    "submit vm-keep",
  ]);
});

test("the target reports the disk before it asks to become the owner, and one entry changes both", () => {
  const run = movingWithDisk("n2");
  expect(run.ask({ ...begin, disk: true })).toEqual(["trace AwaitVm 1", "launch", "fetch-memory"]);
  expect(run.succeed("fetch-memory", { pausedMs: 5, bytes: 1 }).slice(0, 8)).toEqual([
    "trace ReceiveVm 1",
    "trace ReceiveDisk",
    "submit volume-copied",
    "trace AskHandOver 1",
    "submit vm-hand-over",
    "trace OpenDisk",
    "trace ContinueVm 2",
    "resume",
  ]);
  expect(getVm(run.log.state, "web")).toMatchObject({ owner: "n2", disk: "made", observed: "running" });
  expect(listCopies(run.log.state)).toMatchObject([{ node: "n1" }]);
});

test("a target whose process ends while it reports the disk leaves the guest at the source", () => {
  const run = movingWithDisk("n2");
  run.ask({ ...begin, disk: true });
  run.deferred.add("submit");
  run.succeed("fetch-memory", { pausedMs: 5, bytes: 1 });
  run.end("web", exited("lease-expired"));
  run.deferred.delete("submit");
  expect(run.succeed("submit", { ok: true, index: run.log.index, value: {} })).toEqual([
    "warn: the memory of a VM could not be received",
    "submit vm-keep",
  ]);
  expect(getVm(run.log.state, "web")).toMatchObject({ owner: "n1", observed: "running" });
});

const keep = (run: Scenario) =>
  ({
    kind: "vm-keep",
    name: name("web"),
    uuid: uuidFor("web"),
    move: migratingVmOf(run),
    reason: "cancelled",
  }) as const;

test("without a lease, no guest continues at the source and no process starts at the target", () => {
  const source = moving("n1");
  source.ask(begin);
  source.handle({ kind: "memory-asked", question: question(source) });
  source.succeed("send-memory");
  source.mayRun = false;
  expect(source.ask(keep(source))).toEqual([]);
  const target = moving("n2");
  target.mayRun = false;
  expect(target.ask(begin)).toEqual([]);
});

test.each([{ uuid: "another" }, { move: 1 }])(
  "the source waits five seconds for a move with %j, then refuses",
  (other) => {
    const run = moving("n1");
    run.ask(begin);
    expect(run.handle({ kind: "memory-asked", question: { ...question(run), ...other } })).toEqual([]);
    expect(run.pass(4_999)).toEqual([]);
    expect(run.pass(1)).toEqual(["refuse-memory: this worker knows of no such move of VM web"]);
  },
);

test("the memory of a move that was cancelled meanwhile is not confirmed, and not handed over", () => {
  const source = moving("n1");
  source.ask(begin);
  source.handle({ kind: "memory-asked", question: question(source) });
  source.log.accept(keep(source));
  source.results.set("ask-guest", true);
  expect(source.succeed("send-memory")).toEqual([
    "refuse-memory: the move of VM web is over",
    "trace ContinueVm 1",
    "resume",
  ]);
  const target = moving("n2");
  target.ask(begin);
  target.log.accept(keep(target));
  expect(target.succeed("fetch-memory", { pausedMs: 5, bytes: 1 }).join()).not.toMatch(/ReceiveVm|hand-over/);
});

test.each([
  { kind: "vm-delete", name: name("web") },
  { kind: "vm-stop", name: name("web"), force: false },
  { kind: "vm-restart", name: name("web"), force: false },
  { kind: "vm-pause", name: name("web") },
] as const)("a target that restarts, and finds $kind after the hand-over, kills the suspended guest", (command) => {
  const run = moving("n2");
  run.ask(begin);
  const move = migratingVmOf(run);
  run.log.accept({ kind: "vm-hand-over", name: name("web"), uuid: uuidFor("web"), node: "n2", generation: 1, move });
  run.log.accept(command);
  run.deferred.add("ask-guest").add("stop");
  run.restart("web", { kind: "running", name: "web", generation: 2, pid: 7, launchedMs: 0 });
  const lines = [...run.succeed("ask-guest", false), ...run.succeed("ask-guest", true)];
  expect(lines.filter((line) => /^(trace|stop|pause|resume)/.test(line))).toEqual(["trace KillVm", "stop by force"]);
});
