/** Every start of a process has an entry of the log, a generation and an event (rows P4, V2). */

import { beforeEach, expect, test } from "vitest";
import { eventsAfter } from "../../../../../src/core/state-machine/state/events.ts";
import { getVm } from "../../../../../src/core/state-machine/state/query.ts";
import { create, name, uuidFor } from "../../state-machine/state-log.ts";
import { exited, Scenario } from "./scenario.ts";

let run: Scenario;
beforeEach(() => void (run = new Scenario()));

const never = { when: "never", limit: 0, backoffMs: 1_000 } as const;
const web = () => getVm(run.log.state, "web")!;
const reasons = () =>
  eventsAfter(run.log.state, 0, 1_000)
    .events.filter(({ what }) => what === "interrupted")
    .map(({ text }) => text);
const launches = (lines: readonly string[]) => lines.filter((line) => line.startsWith("trace LaunchVm"));
const left = (how: Parameters<typeof exited>[0], code: number | null = null) =>
  ({ kind: "ended", generation: 1, exit: exited(how, code), wasUp: false }) as const;

const interruptions: Record<string, [reason: string, interrupt: () => readonly string[]]> = {
  "the watchdog": ["its worker lost its lease", () => run.end("web", exited("lease-expired"))],
  "the daemon, at the end of the lease": ["its worker lost its lease", () => run.handle({ kind: "lease-ended" })],
  "a reboot of the guest": ["its guest rebooted", () => run.end("web", exited("guest-reset"))],
  "a reboot of the machine": [
    "its machine restarted",
    () => run.restart("web", { ...left("unknown"), endedWithMachine: true }),
  ],
  "a power cut": ["its run directory is gone", () => run.restart("web")],
};

test.each(Object.keys(interruptions))("a VM that was ended by %s starts as a new generation", (cause) => {
  const [reason, interrupt] = interruptions[cause]!;
  for (const isUp of [true, false]) {
    run = new Scenario();
    if (!isUp) run.deferred.add("await-guest");
    run.ask(create("web", { node: "n1", restart: never }));
    run.deferred.clear();
    const lines = interrupt();
    expect(lines.indexOf("trace ReportVm 1 interrupted")).toBeGreaterThan(-1);
    expect(launches(lines)).toEqual(["trace LaunchVm 2"]);
    expect(web()).toMatchObject({ generation: 2, observedGeneration: 2, observed: "running" });
    expect(reasons()).toEqual([reason]);
  }
});

test("a VM whose launch came after its deadline starts as a new generation, although the lease is back", () => {
  run.deferred.add("launch");
  run.ask(create("web", { node: "n1", restart: never }));
  run.deferred.clear();
  expect(launches(run.fail("launch", "it is too late", "LEASE_EXPIRED"))).toEqual(["trace LaunchVm 2"]);
  expect(web()).toMatchObject({ generation: 2, observed: "running" });
  expect(reasons()).toEqual(["its worker lost its lease"]);
});

test("nothing starts until the entry is applied, and a stop that comes first holds", () => {
  run.ask(create("web", { node: "n1" }));
  run.deferred.add("submit");
  expect(launches([...run.end("web", exited("lease-expired")), ...run.pass(60_000)])).toEqual([]);
  run.log.accept({ kind: "vm-stop", name: name("web"), force: false });
  run.deferred.clear();
  const reply = run.log.run({
    kind: "vm-report",
    name: name("web"),
    uuid: uuidFor("web"),
    node: "n1",
    generation: 1,
    observed: "failed",
    exit: exited("lease-expired"),
    failure: "its worker lost its lease",
    interrupted: true,
  });
  expect(reply).toMatchObject({ ok: false, code: "CONFLICT" });
  expect(launches(run.succeed("submit", reply))).toEqual([]);
  expect(web()).toMatchObject({ desired: "stopped", observed: "stopped" });
});

test("a process whose start no entry has reported counts, too", () => {
  run.deferred.add("submit");
  run.ask(create("web", { node: "n1" }));
  run.deferred.clear();
  expect(launches(run.restart("web", left("unknown")))).toEqual(["trace LaunchVm 2"]);
  expect(reasons()).toEqual(["it ended while it started"]);
});

test("a late report of an earlier daemon is noticed before the launch", () => {
  run.deferred.add("bring-image");
  run.ask(create("web", { node: "n1" }));
  run.deferred.clear();
  run.log.accept({
    kind: "vm-report",
    name: name("web"),
    uuid: uuidFor("web"),
    node: "n1",
    generation: 1,
    observed: "starting",
    exit: null,
    failure: null,
  });
  expect(launches([...run.succeed("bring-image"), ...run.pass(1_000)])).toEqual(["trace LaunchVm 2"]);
});

test("a program that exits while it starts and its daemon is away follows its restart policy", () => {
  run.deferred.add("await-guest");
  run.ask(create("web", { node: "n1", restart: never }));
  expect(launches(run.restart("web", left("exited", 3)))).toEqual([]);
  expect(web()).toMatchObject({ generation: 1, observed: "failed", exit: { code: 3 } });
});

test("a resume does not boot a VM that has lost its memory without a word", () => {
  for (const [how, observed, expected] of [
    ["lease-expired", "running", ["its worker lost its lease"]],
    ["crash", "failed", []],
  ] as const) {
    run = new Scenario();
    run.ask(create("web", { node: "n1" }));
    run.ask({ kind: "vm-pause", name: name("web") });
    run.log.accept({ kind: "vm-resume", name: name("web") });
    run.end("web", exited(how));
    expect([web().observed, reasons()]).toEqual([observed, expected]);
  }
});

test("a guest that reboots without coming up fails at its boot deadline, over all of its generations", () => {
  run.deferred.add("await-guest");
  run.ask(create("web", { node: "n1", bootDeadlineMs: 10_000 }));
  for (let boots = 0; boots < 20 && web().observed !== "failed"; boots++) {
    run.pass(4_000);
    run.end("web", exited("guest-reset"), false);
  }
  expect(web()).toMatchObject({ observed: "failed", generation: 4 });
  run.ask({ kind: "vm-start", name: name("web") });
  expect(launches(run.end("web", exited("guest-reset"), false))).toEqual(["trace LaunchVm 6"]);
});

test("the next process has the size that waited for it, and the restart policy does not count it", () => {
  run.ask(create("web", { node: "n1", restart: { ...never, when: "on-failure", limit: 1 } }));
  run.ask({ kind: "vm-set", name: name("web"), cpus: 2 });
  run.end("web", exited("guest-reset"));
  expect([web().spec.cpus, web().next, web().attempts]).toEqual([2, undefined, undefined]);
});
