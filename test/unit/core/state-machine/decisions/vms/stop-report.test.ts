import { expect, test } from "vitest";
import { stopReportOf } from "../../../../../../src/core/state-machine/decisions/vms/stop-report.ts";
import { getVm } from "../../../../../../src/core/state-machine/state/query.ts";
import { create, StateLog, worker } from "../../state-log.ts";

function clusterWithVm() {
  const log = StateLog.started(7);
  log.accept(worker("n1"));
  log.accept(create("db", { node: "n1" }));
  return { log, vm: () => getVm(log.state, "db")! };
}

test("a VM remembers that its guest was killed, until the guest shuts down in time", () => {
  const { log, vm } = clusterWithVm();
  const before = vm();
  expect(stopReportOf(log.state, vm(), null)).toBeNull();
  log.accept(stopReportOf(log.state, vm(), 30_000.4)!);
  expect(vm()).toEqual({ ...before, killed: { afterMs: 30_000, index: log.index } });
  log.accept(stopReportOf(log.state, vm(), null)!);
  expect(vm()).toEqual(before);
});

test("only the owner of this very VM reports its stop", () => {
  const { log, vm } = clusterWithVm();
  const report = stopReportOf(log.state, vm(), 30_000)!;
  expect(log.refuse({ ...report, name: "web" as typeof report.name })).toMatch(/^NOT_FOUND /);
  expect(log.refuse({ ...report, uuid: "former" })).toMatch(/^CONFLICT .*the report is about former/);
  expect(log.refuse({ ...report, node: "n2" })).toMatch(/^CONFLICT .*not to n2/);
  expect(vm().killed).toBeUndefined();
});
