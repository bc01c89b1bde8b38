import { beforeEach, expect, test } from "vitest";
import { planMigration } from "../../../../../../src/core/state-machine/decisions/migrations/migration-plan.ts";
import { getVm } from "../../../../../../src/core/state-machine/state/query.ts";
import { emptyState } from "../../../../../../src/core/state-machine/state/state.ts";
import { create, StateLog, name, report, worker } from "../../state-log.ts";

let log: StateLog;
const plan = () => planMigration(log.state, getVm(log.state, "web")!, undefined);
const refusals = () => plan().targets.map((target) => [target.name, target.refusal]);

beforeEach(() => {
  log = new StateLog(emptyState(), 2);
  log.accept({ kind: "cluster-init", clusterId: "cluster-1" });
  for (const [node, memoryMib] of Object.entries({ n1: 1024, n2: 128, n3: 2048 }))
    log.accept(worker(node, { drivers: ["process", "qemu"], memoryMib }));
  log.accept(create("web", { node: "n1", driver: "qemu", memoryMib: 512 }));
  log.accept(report("web", "running", 1, { node: "n1" }));
});

test("the plan refuses the workers that the move would refuse, and begins with the best one", () => {
  expect(plan()).toMatchObject({ refusal: "", liveRefusal: "", targets: [{ freeMemoryMib: 1536 }, {}, {}] });
  expect(refusals()).toEqual([
    ["n3", ""],
    ["n2", expect.stringMatching(/^has free only/)],
    ["n1", ""],
  ]);
  expect(log.refuse({ kind: "vm-migrate", name: name("web"), to: "n2" })).toMatch(/NO_CAPACITY/);
  log.accept({ kind: "vm-carry", name: name("web"), to: "n3" });
  expect(plan().refusal).toMatch(/web .*mov/);
});

test("a stopped VM needs no memory on the other worker, and cannot move live", () => {
  log.accept({ kind: "vm-stop", name: name("web"), force: false });
  log.accept(report("web", "stopped", 2, { node: "n1" }));
  expect(refusals().map(([, refusal]) => refusal)).toEqual(["", "", ""]);
  expect(plan().liveRefusal).toContain("only one that runs");
  log.accept({ kind: "vm-migrate", name: name("web"), to: "n2" });
});
