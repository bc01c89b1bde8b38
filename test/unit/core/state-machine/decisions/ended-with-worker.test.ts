import { expect, test } from "vitest";
import { endedWithWorker } from "../../../../../src/core/state-machine/decisions/failover/lease.ts";
import { getVm } from "../../../../../src/core/state-machine/state/query.ts";
import type { VmExit } from "../../../../../src/core/state-machine/model/records.ts";
import { create, StateLog, report, worker } from "../state-log.ts";

test("a VM that was lost with its worker is distinguished from one that ended by itself", () => {
  const log = StateLog.started();
  const lease = (epoch: number): void =>
    void log.accept({ kind: "lease-acquire", node: "n1", epoch, leaseMs: 1_000, killBudgetMs: 100 });
  const isLost = (how: VmExit["how"] | null, wasSeen = false): boolean => {
    return endedWithWorker(
      log.state,
      getVm(log.state, "db")!,
      how === null ? undefined : { how, code: null, signal: null },
      wasSeen,
    );
  };
  log.accept(worker("n1"));
  lease(0);
  const epoch = log.index;
  log.accept(create("db", { node: "n1", diskMib: 8 }));
  log.accept(report("db", "running", 1));
  expect([isLost(null), isLost("unknown"), isLost("signal"), isLost("lease-expired")]).toEqual([
    false,
    false,
    false,
    true,
  ]);

  log.accept({ kind: "lease-expire", node: "n1", epoch });
  lease(epoch);
  expect([isLost(null), isLost("unknown"), isLost("signal")]).toEqual([true, true, true]);
  expect([isLost("crash"), isLost("guest-shutdown"), isLost("exited")]).toEqual([false, false, false]);
  // The VM has run again since then, which leaves no trace in the record.
  expect([isLost(null, true), isLost("signal", true), isLost("lease-expired", true)]).toEqual([false, false, true]);
});
