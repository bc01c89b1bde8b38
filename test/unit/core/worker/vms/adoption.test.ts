/** A restarted daemon and the VMs that it finds (row P5). */

import { expect, test } from "vitest";
import { create, name } from "../../state-machine/state-log.ts";
import { exited, Scenario } from "./scenario.ts";

const found = { kind: "running", name: "web", generation: 1, pid: 7, launchedMs: 0 } as const;

test("a running VM is adopted, and not started again", () => {
  const run = new Scenario();
  run.ask(create("web", { node: "n1" }));
  expect(run.restart("web", found)).toEqual(["adopt", "trace AdoptVm 1"]);
});

test("a guest that does not answer keeps no other VM from its adoption, and so from its lease", () => {
  const run = new Scenario();
  for (const vm of ["web", "db"]) run.ask(create(vm, { node: "n1" }));
  run.deferred.add("ask-guest");
  expect(run.restart(["web", "db"], found)).toEqual(["adopt", "trace AdoptVm 1", "adopt", "trace AdoptVm 1"]);
  run.succeed("ask-guest", false);
  expect(run.worker.isReady).toBe(false);
});

test("a VM that ends during its adoption does not keep the worker from its work", () => {
  const run = new Scenario();
  run.ask(create("web", { node: "n1" }));
  run.deferred.add("ask-guest");
  run.restart("web", found);
  run.end("web", exited("crash"));
  const lines = run.fail("ask-guest", "the VM does not run here any more", "WRONG_STATE");
  expect(lines).toContain("submit vm-report failed it ended by itself (crash)");
});

test("no VM starts before the node has applied all committed entries", () => {
  const run = new Scenario();
  run.log.accept(create("web", { node: "n1" }));
  run.deferred.add("catch-up");
  expect(run.restart("web", { kind: "absent" })).toEqual(["adopt"]);
  expect(run.succeed("catch-up").slice(0, 2)).toEqual(["trace LaunchVm 1", "launch"]);
});

test("a VM without a record continues to run, and a VM that belongs to another worker is ended", () => {
  const run = new Scenario();
  const orphan = "warn: orphan: a VM without a record runs here; it is not changed";
  expect(run.restart("web", found)).toEqual(["adopt", "release", orphan]);
  run.log.accept(create("web", { node: "n2" }));
  expect(run.restart("web", found)).toEqual([
    "adopt",
    "trace AdoptVm 1",
    "trace KillVm",
    "stop by force",
    "trace VmEnded host-stop",
  ]);
});

test("the end of a VM while its daemon was down is reported with its reason", () => {
  const run = new Scenario();
  run.ask(create("web", { node: "n1" }));
  const ended = { kind: "ended", generation: 1, exit: exited("crash"), wasUp: true } as const;
  expect(run.restart("web", ended)).toContain("submit vm-report failed it ended by itself (crash)");
});

test("a VM that the node learns to own only when it has caught up continues to run", () => {
  const run = new Scenario();
  run.deferred.add("catch-up");
  run.restart("web", found);
  run.log.accept(create("web", { node: "n1" }));
  const lines = run.succeed("catch-up");
  expect(lines).toContain("trace AdoptVm 1");
  expect(lines).not.toContain("stop by force");
});

test("a process without a deadline continues only where its VM is bound", () => {
  const isEnded = (vm?: Parameters<typeof create>[1]): boolean => {
    const run = new Scenario();
    if (vm !== undefined) run.log.accept(create("web", vm));
    return run.restart("web", { ...found, hasNoDeadline: true }).includes("stop by force");
  };
  expect(isEnded({ node: "n1", failover: "never" })).toBe(false);
  expect(isEnded({ node: "n2", failover: "never" })).toBe(true);
  expect(isEnded({ node: "n1", failover: "never", uuid: "another" })).toBe(true);
  expect(isEnded({ node: "n1" })).toBe(true);
  expect(isEnded()).toBe(true);
});

test("an adopted process loses its deadline when its VM is bound, but only under a lease", () => {
  const run = new Scenario();
  run.ask(create("web", { node: "n1" }));
  run.restart("web", found);
  run.mayRun = false;
  expect(run.ask({ kind: "vm-set", name: name("web"), settings: { failover: "never" } }).join()).not.toMatch(/FreeVm/);
  run.mayRun = true;
  expect(run.handle({ kind: "changed" }).join()).toMatch(/FreeVm/);
});

test("a pinned VM that was renamed after the restored rows keeps its process", () => {
  const run = new Scenario();
  run.log.accept(create("web", { node: "n1", failover: "never", start: false }));
  run.deferred.add("catch-up");
  run.restart("web", { ...found, generation: 2, hasNoDeadline: true });
  run.log.accept({ kind: "vm-rename", name: name("web"), newName: name("shop") });
  run.log.accept({ kind: "vm-start", name: name("shop") });
  const lines = run.succeed("catch-up");
  expect(lines).not.toContain("stop by force");
  expect(lines).toContain("submit vm-report running");
});
