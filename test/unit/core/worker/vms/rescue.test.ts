/** A VM whose own disk fails moves to its replica (row D5). */

import { expect, test } from "vitest";
import { rescueOf } from "../../../../../src/core/state-machine/decisions/failover/rescue.ts";
import { getVm } from "../../../../../src/core/state-machine/state/query.ts";
import { faultAdvice } from "../../../../../src/daemon/services/disks/volume-advice.ts";
import { create, name, uuidFor, worker } from "../../state-machine/state-log.ts";
import { Scenario } from "./scenario.ts";
import { textOf } from "../../../../../src/core/state-machine/texts/wording.ts";

const db = name("db");
const uuid = uuidFor("db");
const failure = { kind: "disk-fault", uuid, fault: "failed" } as const;

function running(replicas = 2) {
  const run = new Scenario();
  run.deferred.add("watch-link");
  run.ask(create("db", { node: "n1", diskMib: 8, driver: "qemu", replicas }));
  const vm = () => getVm(run.log.state, "db")!;
  return { run, vm, advice: (fault: "failed" | "full") => textOf(faultAdvice(run.log.state, vm(), fault)) };
}

test("the VM is stopped by force, and its copy stays in sync for the move", () => {
  const { run, vm, advice } = running();
  expect(advice("failed")).toBe("it restarts from its replica on n2 by itself");
  expect(run.handle(failure).filter((line) => /^(submit|stop)/.test(line))).toEqual([
    "submit vm-migrate",
    "stop by force",
    "submit vm-report stopped",
  ]);
  expect(vm().migration).toMatchObject({ to: "n2", restart: true, disk: { to: "n2" } });
});

test("while the worker of the copy has no room, the VM says so and writes no entry; then it moves", () => {
  const { run, advice } = running();
  run.ask(create("big", { node: "n2", memoryMib: 1_000 }));
  expect([run.handle(failure), run.pass(60_000)]).toEqual([[], []]);
  expect(advice("full")).toMatch(/cannot go to worker n2 .* MiB memory; free up space on n1/);
  expect(run.ask(worker("n2", { drivers: ["qemu"], memoryMib: 2_000 }))).toContain("submit vm-migrate");
});

test("a VM whose disk works again before it could move stays", () => {
  const { run } = running();
  run.ask({ kind: "worker-admin", node: "n2", admin: "draining" });
  run.handle(failure);
  run.handle({ ...failure, fault: null });
  expect(run.ask({ kind: "worker-admin", node: "n2", admin: "active" })).toEqual([]);
});

test("a late request moves nothing after an exclusion or another request of a user", () => {
  const { run, vm } = running();
  const late = rescueOf(run.log.state, vm(), "full");
  run.log.accept({ kind: "volume-exclude", name: db, uuid, node: "n1", reason: "it hangs" });
  expect(run.log.refuse(late)).toContain("no replica in sync");
  run.log.accept({ kind: "vm-restart", name: db, force: true });
  expect(run.log.refuse(late)).toMatch(/^CONFLICT/);
});

test("without a copy, the status says what to do", () => {
  expect(running(1).advice("failed")).toMatch(/^look .* log of n1.*`blixard vm restart db --force`/);
});
