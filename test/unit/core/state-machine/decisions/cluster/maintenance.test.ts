/** The entries for shutdowns, stopped rounds and the durations of leases (rows W14, W16). */

import { beforeEach, expect, test } from "vitest";
import { failoverAfterOf } from "../../../../../../src/core/state-machine/decisions/failover/lease-terms.ts";
import { newestLevel } from "../../../../../../src/core/state-machine/model/level.ts";
import { StateLog, name, worker } from "../../state-log.ts";

let log: StateLog;
const admin = () => log.state.workers.get("n1")!.admin;

beforeEach(() => {
  log = StateLog.started(newestLevel);
  log.accept(worker("n1"));
});

test("a boot ends the drain of the shutdown, but not that of an operator", () => {
  log.accept({ kind: "worker-shutdown", node: "n1" });
  expect(admin()).toBe("draining");
  log.accept({ kind: "worker-shutdown", node: "n1", isOver: true });
  expect(admin()).toBe("active");
  log.accept({ kind: "worker-admin", node: "n1", admin: "draining" });
  log.accept({ kind: "worker-shutdown", node: "n1" });
  log.accept({ kind: "worker-shutdown", node: "n1", isOver: true });
  expect(admin()).toBe("draining");
});

test("a stopped round releases a machine on which nothing has run", () => {
  expect(log.refuse({ kind: "maintenance-stop" })).toMatch(/^WRONG_STATE/);
  const settings = { run: "patch", reboot: true, fallback: "stop", stepTimeoutMs: 60_000 } as const;
  log.accept({ kind: "maintenance-begin", settings, machines: [{ node: "n1", name: name("n1") }] });
  log.accept({ kind: "maintenance-step", round: log.index, node: "n1" });
  expect(admin()).toBe("draining");
  log.accept({ kind: "maintenance-stop" });
  expect(admin()).toBe("active");
});

test("a shorter failover time changes a lease only when its worker confirms it, once", () => {
  const acquire = { kind: "lease-acquire", node: "n1", epoch: 0, leaseMs: 20_000, killBudgetMs: 5_000 } as const;
  const { epoch } = log.accept<{ epoch: number }>(acquire);
  log.accept({ kind: "failover-set", afterMs: 6_000 });
  expect([failoverAfterOf(log.state), log.state.leases.get("n1")!.leaseMs]).toEqual([6_000, 20_000]);
  const terms = { leaseMs: 4_000, killBudgetMs: 1_000 };
  const confirm = { kind: "terms-set", node: "n1", version: epoch, ...terms, usualMs: 4_000, by: "first" } as const;
  log.accept(confirm);
  expect(log.state.leases.get("n1")).toMatchObject(terms);
  expect(log.refuse(confirm)).toMatch(/^CONFLICT/);
  log.accept({ kind: "failover-set", afterMs: 0 });
  expect(failoverAfterOf(log.state)).toBeUndefined();
});
