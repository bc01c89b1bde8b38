/** The processor that a guest gets, and the workers to which it can move with its memory. */

import { expect, test } from "vitest";
import { processorLevel } from "../../../../src/machine/model/level.ts";
import { getVm } from "../../../../src/machine/state/query.ts";
import { create, MachineLog, worker } from "../machine-log.ts";

test("a VM of QEMU can ask for the processor of its worker", () => {
  const [older, log] = [MachineLog.started(processorLevel - 1), MachineLog.started(processorLevel)];
  for (const it of [older, log]) it.accept(worker("n1", { drivers: ["qemu", "process"] }));
  expect(older.refuse(create("db", { driver: "qemu", cpu: "host" }))).toContain("cpu");
  expect(log.refuse(create("db", { cpu: "host" }))).toContain("cannot choose the processor");
  log.accept(create("db", { driver: "qemu", cpu: "host" }));
  expect(getVm(log.state, "db")?.spec.cpu).toBe("host");
});
