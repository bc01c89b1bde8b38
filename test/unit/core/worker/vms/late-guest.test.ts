/** A guest that boots from a disk outlives the default boot deadline (row V6). */

import { expect, test } from "vitest";
import { newestLevel } from "../../../../../src/core/state-machine/model/level.ts";
import { getVm } from "../../../../../src/core/state-machine/state/query.ts";
import { findingsOfVm } from "../../../../../src/daemon/services/views.ts";
import { Pace } from "../../../../../src/core/worker/duties/pace.ts";
import { ReservationBook } from "../../../../../src/core/worker/duties/reservation-book.ts";
import { moveFacts } from "../../../../../src/core/worker/vms/memory-source.ts";
import { create } from "../../state-machine/state-log.ts";
import { exited, Scenario } from "./scenario.ts";

const system = { node: "n1", driver: "qemu", diskMib: 8, boot: { firmware: "bios", machine: "pc-q35-7.2" } } as const;

function booting(spec: object = {}) {
  const run = new Scenario("n1", newestLevel);
  run.deferred.add("await-guest");
  run.results.set("launch", { launchedMs: run.nowMs, hasFreezer: true });
  run.ask(create("db", JSON.parse(JSON.stringify({ ...system, ...spec }))));
  const miss = () => ((run.nowMs += 300_000), run.fail("await-guest", "it was not ready", "TIMEOUT"));
  return { run, miss, vm: () => getVm(run.log.state, "db")! };
}

test("the guest keeps running with a trouble, and is up when it shows that", () => {
  const { run, miss, vm } = booting();
  expect(vm().spec.bootDeadlineMs).toBe(300_000);
  expect([...miss(), ...miss()].join()).not.toContain("stop");
  expect(vm().observed).toBe("starting");
  const troubles = () => findingsOfVm(run.log.state, vm(), "n1", { lateBoot: "its console is empty" });
  expect(troubles()).toMatchObject([{ kind: "not-up" }]);
  // A drain must not wait for its start.
  expect(moveFacts(run.worker, vm()).obstacle).toMatchObject({ passes: false });
  run.succeed("await-guest");
  expect([vm().observed, troubles(), moveFacts(run.worker, vm()).obstacle]).toEqual(["running", [], undefined]);
});

test.each([
  ["a deadline that its user has set", { bootDeadlineMs: 301_000 }, "TIMEOUT"],
  ["a kernel in place of a firmware", { boot: undefined, bootDeadlineMs: 300_000 }, "TIMEOUT"],
  ["a broken accelerator", {}, "DRIVER_FAILED"],
] as const)("a guest with %s is ended", (_, spec, code) => {
  const { run, vm } = booting(spec);
  expect(run.fail("await-guest", "it was not ready", code)).toContain("stop by force");
  expect(vm().observed).toBe("failed");
});

test("the default of start-within does not roll its start back", () => {
  const { run, miss } = booting();
  miss();
  const book = new ReservationBook(new Pace(120));
  const lapses = Array.from({ length: 1_000 }, (_, at) =>
    book.lapsed(
      run.log.state,
      1,
      at * 1_000,
      () => false,
      () => true,
    ),
  );
  expect([run.log.state.unconfirmed.has("db"), lapses.flat()]).toEqual([true, []]);
});

test("it gets its replica, and the permission to be frozen", () => {
  const { run, miss } = booting({ replicas: 2 });
  run.deferred.add("link-copy");
  run.ask({ kind: "freeze-set", action: "freeze" });
  run.ask({ kind: "lease-acquire", node: "n1", epoch: 0, leaseMs: 20_000, killBudgetMs: 5_000 });
  const lines = run.pass(1_000);
  expect(lines).toEqual([]);
  expect(miss()).toEqual(expect.arrayContaining(["permit-freeze", "link-copy"]));
});

test("it comes back after each of its reboots", () => {
  const { run, miss } = booting();
  for (let reboot = 0; reboot < 3; reboot += 1) {
    miss();
    expect(run.end("db", exited("guest-reset", 0), false)).toContain("launch");
  }
});
