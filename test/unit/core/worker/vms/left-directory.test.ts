/** Directories of VMs that have moved away from this worker (row W7). */

import { expect, test } from "vitest";
import type { VmRecord } from "../../../../../src/core/state-machine/model/records.ts";
import { getVm } from "../../../../../src/core/state-machine/state/query.ts";
import { isElsewhere } from "../../../../../src/core/worker/vms/left-directory.ts";
import { create, uuidFor } from "../../state-machine/state-log.ts";
import { Scenario } from "./scenario.ts";

test("the directory of a VM that moved away is removed, unless the VM wrote data there", () => {
  const run = new Scenario();
  run.log.accept(create("web", { node: "n2" }));
  run.results.set("list-directories", [uuidFor("web")]);
  expect(run.pass(5_000)).toEqual([]);
  const report = { kind: "vm-report", name: getVm(run.log.state, "web")!.spec.name, uuid: uuidFor("web") } as const;
  const running = { node: "n2", generation: 1, observed: "running", exit: null, failure: null } as const;
  run.log.accept({ ...report, ...running });
  run.results.set("check-data", true);
  expect(run.pass(5_000)).toEqual(["check-data", "warn: a VM runs elsewhere, and data that it wrote is kept here"]);
  expect(run.pass(5_000)).toEqual(["check-data"]);
  run.results.set("check-data", false);
  expect(run.pass(5_000)).toEqual(["check-data", "remove-directory"]);
});

const vm = (part: Partial<VmRecord> = {}): VmRecord =>
  ({ owner: "n2", observed: "running", generation: 4, observedGeneration: 4, ...part }) as VmRecord;

test("a VM counts as moved away after another worker has reported it, and not while it may move back", () => {
  expect(isElsewhere(vm(), "n1")).toBe(true);
  expect(isElsewhere(vm({ observed: "stopped" }), "n1")).toBe(true);
  expect(isElsewhere(vm(), "n2")).toBe(false);
  expect(isElsewhere(vm({ observedGeneration: 3 }), "n1")).toBe(false);
  expect(isElsewhere(vm({ observed: "starting" }), "n1")).toBe(false);
  expect(isElsewhere(vm({ observed: "pending" }), "n1")).toBe(false);
  expect(isElsewhere(vm({ owner: "" }), "n1")).toBe(false);
  expect(isElsewhere(vm({ migration: { to: "n1", restart: true, sinceIndex: 1 } }), "n1")).toBe(false);
});
