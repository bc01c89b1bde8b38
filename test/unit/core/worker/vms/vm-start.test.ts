/** Starts, stops and ends of VMs, services and tasks on one worker, as scenarios (rows P4, P5, W10). */

import { beforeEach, expect, test } from "vitest";
import { hasRun } from "../../../../../src/core/state-machine/decisions/disks/local-volume.ts";
import { getVm } from "../../../../../src/core/state-machine/state/query.ts";
import { create, name } from "../../state-machine/state-log.ts";
import { exited, Scenario } from "./scenario.ts";

let run: Scenario;
beforeEach(() => void (run = new Scenario()));

const started = [
  "trace LaunchVm 1",
  "launch",
  "trace ReportVm 1 starting",
  "submit vm-report starting",
  "await-guest",
  "trace VmReady 1",
  "trace ReportVm 1 running",
  "submit vm-report running",
];
const stop = (vm: string, force = false) => ({ kind: "vm-stop", name: name(vm), force }) as const;

test("the trace line of each step of a start and a stop is written before the step", () => {
  expect(run.ask(create("web", { node: "n1" }))).toEqual(started);
  expect(run.ask(stop("web"))).toEqual([
    "trace StopVm 2",
    "stop within 30000 ms",
    "trace VmEnded host-stop",
    "trace ReportVm 2 stopped",
    "submit vm-report stopped",
  ]);
});

test("a VM is not started without a lease, and starts as soon as there is one", () => {
  run.mayRun = false;
  expect(run.ask(create("web", { node: "n1" }))).toEqual([]);
  run.mayRun = true;
  expect(run.handle({ kind: "lease-renewed", untilMs: 30_000 })).toEqual(started);
});

test("a VM that is stopped during the check of its disk is not started, and has no trace line of a start", () => {
  run.deferred.add("check-volume");
  expect(run.ask(create("web", { node: "n1" }))).toEqual([]);
  expect(run.ask(stop("web"))).toEqual([]);
  expect(run.succeed("check-volume")).toEqual(["trace ReportVm 2 stopped", "submit vm-report stopped"]);
});

test("a forced stop does not wait for a graceful one in progress", () => {
  run.ask(create("web", { node: "n1" }));
  run.deferred.add("stop");
  expect(run.ask(stop("web"))).toEqual(["trace StopVm 2", "stop within 30000 ms"]);
  expect(run.ask(stop("web", true))).toEqual(["stop by force"]);
  expect(run.pass(1_000)).toEqual([]);
});

test("a guest that is not ready in time is ended and reported as failed", () => {
  run.deferred.add("await-guest");
  run.ask(create("web", { node: "n1" }));
  expect(run.fail("await-guest", "the guest did not come up")).toEqual([
    "trace KillVm",
    "stop by force",
    "trace VmEnded host-stop",
    "trace ReportVm 1 failed",
    "submit vm-report failed the guest did not come up",
  ]);
  expect(getVm(run.log.state, "web")?.exit?.how).toBe("boot-timeout");
});

test("a program that ends during its start is reported with its exit code", () => {
  run.deferred.add("await-guest");
  run.ask(create("service/web", { node: "n1", run: { argv: ["web"] } }));
  expect(run.end("service/web", exited("exited", 3), false)).toEqual([
    "trace VmEnded exited",
    "read-end-reason",
    "trace ReportVm 1 failed",
    "submit vm-report failed it exited with code 3",
  ]);
});

test("a VM that lost its directory still counts as having run, so that a later start notices the missing disk", () => {
  run.ask(create("db", { node: "n1", diskMib: 8 }));
  run.restart("db", { kind: "absent" });
  run.ask(stop("db"));
  run.log.accept({ kind: "vm-start", name: name("db") });
  expect(hasRun(getVm(run.log.state, "db")!)).toBe(true);
});

test("a VM that ended with the lease is reported and started again only with the next lease", () => {
  run.ask(create("web", { node: "n1" }));
  run.mayRun = false;
  expect(run.handle({ kind: "lease-ended" })).toEqual(["trace KillVm", "stop by force", "trace VmEnded host-stop"]);
  expect(run.pass(10_000)).toEqual([]);
  run.mayRun = true;
  expect(run.handle({ kind: "lease-renewed", untilMs: 90_000 })).toEqual([
    "trace ReportVm 1 interrupted",
    "submit vm-report failed its worker lost its lease",
    ...started.map((line) => line.replace("1", "2")),
  ]);
});

test("a guest is started again after each reboot", () => {
  run.ask(create("web", { node: "n1" }));
  for (let generation = 1; generation <= 5; generation += 1) {
    expect(run.end("web", exited("guest-reset", 0))).toEqual([
      "trace VmEnded guest-reset",
      `trace ReportVm ${generation} interrupted`,
      "submit vm-report failed its guest rebooted",
      ...started.map((line) => line.replace("1", String(generation + 1))),
    ]);
    run.pass(60_000);
  }
  expect(run.end("web", exited("crash"))).toContain("trace ReportVm 6 failed");
});

test("a guest that reboots before it is ready must be ready by its boot deadline", () => {
  run.deferred.add("await-guest");
  run.ask(create("web", { node: "n1" }));
  const reboot = () => run.end("web", exited("guest-reset", 0), false);
  expect(reboot()).toContain("launch");
  run.nowMs += 89_999;
  expect(reboot()).toContain("launch");
  run.nowMs += 1;
  expect(reboot()).toContain("trace ReportVm 3 failed");
});

test("an attempt of a task that ended while the daemon was down is reported, and not run again", () => {
  run.deferred.add("await-guest");
  run.ask(create("task/report", { node: "n1", run: { argv: ["report"] }, timeoutMs: 5_000 }));
  const ended = { kind: "ended", generation: 1, exit: exited("exited", 0), wasUp: true } as const;
  expect(run.restart("task/report", ended)).toEqual([
    "adopt",
    "trace VmEnded exited",
    "trace ReportVm 1 stopped",
    "read-output",
    "submit vm-report stopped",
  ]);
});

test("an attempt of a task ends when its time since the launch is over, also after a restart of the daemon", () => {
  run.ask(create("task/report", { node: "n1", run: { argv: ["report"] }, timeoutMs: 5_000 }));
  run.pass(3_000);
  const found = { kind: "running", name: "task/report", generation: 1, pid: 7, launchedMs: 1_000 } as const;
  expect(run.restart("task/report", found)).toEqual(["adopt", "trace AdoptVm 1"]);
  expect(run.pass(1_999)).toEqual([]);
  expect(run.pass(1)).toEqual([
    "trace TimeOutTask 1",
    "trace KillVm",
    "stop within 30000 ms",
    "trace VmEnded host-stop",
    "trace ReportVm 1 failed",
    "read-output",
    "submit vm-report failed it took longer than 5000 ms",
  ]);
});

test("a deletion does not wait for a graceful stop in progress, and nothing else shortens that", () => {
  run.ask(create("web", { node: "n1" }));
  run.deferred.add("stop");
  expect(run.ask({ kind: "vm-stop", name: name("web"), force: false })).toContain("stop within 30000 ms");
  expect(run.pass(1_000)).toEqual([]);
  expect(run.ask({ kind: "vm-delete", name: name("web") })).toEqual(["stop by force"]);
});

test("the end of the lease stops each VM once, except those that are bound to the worker", () => {
  run = new Scenario();
  run.ask(create("web", { node: "n1" }));
  run.ask(create("bound", { node: "n1", failover: "never" }));
  run.deferred.add("stop");
  run.mayRun = false;
  expect(run.handle({ kind: "lease-ended" })).toEqual(["trace KillVm", "stop by force"]);
  expect(run.handle({ kind: "lease-ended" })).toEqual([]);
});

test("no process is launched if the lease has ended during the check of its disk", () => {
  run.ask(create("web", { node: "n1", diskMib: 8 }));
  run.ask({ kind: "vm-stop", name: name("web"), force: true });
  run.deferred.add("check-volume");
  run.ask({ kind: "vm-start", name: name("web") });
  run.mayRun = false;
  expect(run.succeed("check-volume")).not.toContain("launch");
});
