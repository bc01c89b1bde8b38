/** What runs after the machine of a worker has restarted, as scenarios (rows V2, W10). */

import { beforeEach, expect, test } from "vitest";
import type { VmExit } from "../../../../../src/core/state-machine/model/records.ts";
import { getVm } from "../../../../../src/core/state-machine/state/query.ts";
import type { FoundVm } from "../../../../../src/core/worker/vms/event.ts";
import { create, name } from "../../state-machine/state-log.ts";
import { exited, Scenario } from "./scenario.ts";

let run: Scenario;
beforeEach(() => void (run = new Scenario()));

const never = { when: "never", limit: 0, backoffMs: 1_000 } as const;
const onFailure = { when: "on-failure", limit: 1, backoffMs: 1_000 } as const;
const web = { run: { argv: ["web"] } };
const task = { run: { argv: ["report"] }, timeoutMs: 60_000 };

/** What the files say about a VM that ended with its machine: a power cut, and a shutdown with its signals. */
const ends: readonly VmExit[] = [
  exited("unknown"),
  exited("lease-expired"),
  exited("crash", 1),
  exited("exited", 0),
  exited("guest-shutdown"),
  { how: "signal", code: null, signal: "SIGTERM" },
];
const left = (exit: VmExit, generation = 1): FoundVm => ({
  kind: "ended",
  generation,
  exit,
  wasUp: true,
  endedWithMachine: true,
});
const observed = (vm: string) => getVm(run.log.state, vm)?.observed;

test.each(ends)("a VM and a service run again, whatever their restart policies and their ends: $how", (exit) => {
  for (const [at, restart] of [undefined, never, onFailure].entries())
    for (const [vm, settings] of [
      [`vm-${at}`, {}],
      [`service/web-${at}`, web],
    ] as const) {
      run.ask(create(vm, { node: "n1", ...settings, ...(restart === undefined ? {} : { restart }) }));
      const lines = run.restart(vm, left(exit));
      expect(lines).toContain("trace LaunchVm 2");
      expect(lines.at(-1)).toBe("submit vm-report running");
      expect(getVm(run.log.state, vm)?.attempts ?? 0).toBe(0);
      run.ask({ kind: "vm-stop", name: name(vm), force: true });
    }
});

test("a VM runs again if nothing is left of its run directory", () => {
  run.ask(create("web", { node: "n1" }));
  expect(run.restart("web")).toContain("trace LaunchVm 2");
  expect(observed("web")).toBe("running");
});

test("the trace says that a VM has ended whose run directory is gone, before anything else follows from that", () => {
  run.ask(create("web", { node: "n1" }));
  run.mayRun = false;
  expect(run.restart("web")).toEqual(["trace VmEnded unknown"]);
});

test("a VM that was stopped, or ended by itself before, stays as it was", () => {
  run.ask(create("stopped", { node: "n1" }));
  run.ask({ kind: "vm-stop", name: name("stopped"), force: false });
  run.ask(create("broken", { node: "n1" }));
  run.end("broken", exited("crash"));
  expect(run.restart("stopped", left(exited("host-stop")))).toEqual(["adopt", "trace VmEnded host-stop"]);
  expect(run.restart("broken", left(exited("crash")))).toEqual(["adopt", "trace VmEnded crash"]);
  expect([observed("stopped"), observed("broken")]).toEqual(["stopped", "failed"]);
});

test("a paused VM is not started, because it has lost its memory", () => {
  run.ask(create("web", { node: "n1" }));
  run.ask({ kind: "vm-pause", name: name("web") });
  expect(run.restart("web", left(exited("unknown")))).toContain("submit vm-report failed its machine restarted");
  expect(run.pass(600_000)).toEqual([]);
});

test("an attempt of a task is not repeated, wherever the machine restarted", () => {
  const failed = "submit vm-report failed its machine restarted";
  run.ask(create("task/up", { node: "n1", ...task }));
  expect(run.restart("task/up", left(exited("unknown")))).toContain(failed);
  run.deferred.add("await-guest");
  run.ask(create("task/starting", { node: "n1", ...task }));
  expect(run.restart("task/starting")).toContain("submit vm-report failed its run directory is gone");
  run.deferred.add("submit");
  run.ask(create("task/launched", { node: "n1", ...task }));
  run.deferred.delete("submit");
  expect(run.restart("task/launched", left(exited("unknown")))).toContain(failed);
  expect(run.pass(600_000)).toEqual([]);
});

test("a task that has other attempts gets the next one", () => {
  run.ask(create("task/report", { node: "n1", ...task, restart: onFailure }));
  run.restart("task/report", left(exited("unknown")));
  expect(run.pass(1_000)).toContain("submit vm-retry");
});
