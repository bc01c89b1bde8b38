/** Restart policies and health checks, as scenarios (row V6). */

import { beforeEach, expect, test } from "vitest";
import { getVm } from "../../../../../src/core/state-machine/state/query.ts";
import { create, name } from "../../state-machine/state-log.ts";
import { exited, Scenario } from "./scenario.ts";

const restart = { when: "on-failure", limit: 0, backoffMs: 1_000 } as const;
const attempts = () => getVm(run.log.state, "web")?.attempts ?? 0;
let run: Scenario;
beforeEach(() => void (run = new Scenario()));

test("a VM that failed starts again after its backoff, which doubles each time", () => {
  run.ask(create("web", { node: "n1", restart }));
  run.end("web", exited("crash"));
  expect(run.pass(999)).toEqual([]);
  expect(run.pass(1).slice(0, 2)).toEqual(["submit vm-start", "trace LaunchVm 2"]);
  run.end("web", exited("crash"));
  expect(run.pass(1_999)).toEqual([]);
  expect(run.pass(1)).toContain("trace LaunchVm 3");
});

test("after a VM has run for a minute, its count of restarts is reset once", () => {
  run.ask(create("web", { node: "n1", restart }));
  run.end("web", exited("crash"));
  run.pass(1_000);
  run.pass(50_000);
  run.end("web", exited("crash"));
  run.pass(2_000);
  expect([run.pass(59_999), attempts()]).toEqual([[], 2]);
  expect([run.pass(1), attempts()]).toEqual([["submit steady-report"], 0]);
  expect(run.pass(600_000)).toEqual([]);
});

test("a VM is reported as unhealthy after the allowed failures, and ended if its policy restarts it", () => {
  const health = { probe: { kind: "process" }, intervalMs: 1_000, timeoutMs: 500, threshold: 2 } as const;
  run.ask(create("web", { node: "n1", restart, health }));
  expect(getVm(run.log.state, "web")?.health?.state).toBe("healthy");
  run.results.set("probe", "there was no answer");
  expect(run.pass(1_000)).toEqual(["probe"]);
  expect(run.pass(1_000)).toEqual([
    "probe",
    "submit health-report",
    "trace KillVm",
    "stop within 30000 ms",
    "trace VmEnded host-stop",
    "trace ReportVm 1 failed",
    "submit vm-report failed it was unhealthy: there was no answer",
  ]);
});

test("until its check has passed once after a start, a guest is not ended before its boot deadline", () => {
  const health = { probe: { kind: "process" }, intervalMs: 1_000, timeoutMs: 500, threshold: 1 } as const;
  run.results.set("probe", "there was no answer");
  run.ask(create("web", { node: "n1", restart, health, bootDeadlineMs: 60_000 }));
  expect(getVm(run.log.state, "web")?.health?.state).toBe("unhealthy");
  expect(run.pass(59_000)).toEqual(["probe"]);
  expect(run.pass(1_000)).toContain("stop within 30000 ms");
  // The next start has that time again, until its first success.
  expect(run.pass(1_000)).toContain("launch");
  expect(run.pass(1_000)).toEqual(["probe"]);
  run.results.set("probe", null);
  run.pass(1_000);
  run.results.set("probe", "there was no answer");
  expect(run.pass(1_000)).toContain("stop within 30000 ms");
});

test("an unhealthy VM is not ended without a restart policy, and not checked after it was stopped", () => {
  const health = { probe: { kind: "process" }, intervalMs: 1_000, timeoutMs: 500, threshold: 1 } as const;
  run.ask(create("web", { node: "n1", health }));
  run.results.set("probe", "there was no answer");
  expect(run.pass(1_000)).toEqual(["probe", expect.stringContaining("submit health-report")]);
  expect(run.pass(1_000)).toEqual(["probe"]);
  run.ask({ kind: "vm-stop", name: name("web"), force: false });
  expect(run.pass(1_000)).toEqual([]);
});

test("a worker without a lease reports no health and ends no unhealthy VM", () => {
  const health = { probe: { kind: "process" }, intervalMs: 1_000, timeoutMs: 500, threshold: 1 } as const;
  run.ask(create("web", { node: "n1", restart, health }));
  run.results.set("probe", "there was no answer");
  run.mayRun = false;
  expect(run.pass(1_000)).toEqual(["probe"]);
});
