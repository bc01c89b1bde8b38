import { expect, test } from "vitest";
import { step } from "../../../../../src/core/worker/vms/step.ts";
import { create, uuidFor } from "../../state-machine/state-log.ts";
import { exited, Scenario } from "./scenario.ts";

const deadlineMs = 21_000;

/** Returns a worker with a VM, and a test guest whose fence is being tested. */
function fenced(): Scenario {
  const run = new Scenario();
  run.log.accept({ kind: "lease-acquire", node: "n1", epoch: 0, leaseMs: 20_000, killBudgetMs: 5_000 });
  run.handle({ kind: "lease-renewed", untilMs: deadlineMs });
  run.ask({ kind: "validation-begin", run: "run" });
  run.ask(create("web", { node: "n1" }));
  run.ask(create("guest", { node: "n1", validation: { run: "run" } }));
  run.ask({ kind: "validation-fence", run: "run", uuid: uuidFor("guest") });
  return run;
}

/** The worker keeps its lease meanwhile. With `isAlive`, the driver finds the guest at that time. */
function passUntil(run: Scenario, atMs: number, isAlive: boolean): void {
  while (run.nowMs < atMs) {
    run.nowMs = Math.min(atMs, run.nowMs + 5_000);
    run.results.set("sight", isAlive ? { aliveMs: run.nowMs, runs: true, untilMs: deadlineMs } : null);
    run.handle({ kind: "lease-renewed", untilMs: run.nowMs + 20_000 });
  }
}

const guestOf = (run: Scenario) => run.log.state.vms.get("guest");

test("only the test guest keeps its deadline, and the trace has the reason", () => {
  const { worker, traced } = fenced();
  const effects = step(worker, { kind: "lease-renewed", untilMs: deadlineMs + 1 }, worker);
  expect(effects.filter(({ kind }) => kind === "renew")).toMatchObject([{ uuid: uuidFor("web") }]);
  expect(traced.filter(({ event }) => event === "KillVm")).toMatchObject([{ vm: "guest", reason: "fence-test" }]);
});

test("a guest that is killed stays down, and a daemon that learns of it late does not blame the watchdog", () => {
  const run = fenced();
  passUntil(run, deadlineMs + 80, true);
  passUntil(run, deadlineMs + 60_000, false);
  run.end("guest", exited("lease-expired"));
  expect(guestOf(run)).toMatchObject({
    observed: "failed",
    generation: 1,
    trial: { fence: { outcome: "killed", lateMs: 80 } },
  });
});

test("the daemon reports and kills a guest that survives", () => {
  const run = fenced();
  passUntil(run, deadlineMs + 35_000, true);
  expect(guestOf(run)?.trial?.fence?.outcome).toBe("survived");
  expect([...run.worker.processes.keys()]).toEqual([uuidFor("web")]);
});

test.each([
  [deadlineMs - 1_000, "lease-expired"],
  [deadlineMs + 10, "crash"],
] as const)("an end at %i ms by %s does not count", (atMs, how) => {
  const run = fenced();
  passUntil(run, atMs, true);
  run.end("guest", exited(how));
  expect(guestOf(run)?.trial?.fence?.outcome).toBe("disturbed");
});
