/** When the last report of a worker about its VMs is in doubt. */

import { expect, test } from "vitest";
import { vmView } from "../../../../../src/daemon/services/views.ts";
import { type HealthParts, silences } from "../../../../../src/daemon/services/workers/worker-health.ts";
import { create, StateLog, report, worker } from "../../../core/state-machine/state-log.ts";

test.each([
  ["healthy", 1_000, 2_000, "running"],
  ["degraded", 6_000, 20_000, "unknown"],
  ["failed", 30_000, 20_000, "unknown"],
  // It renews its lease once a minute.
  ["degraded", 59_000, 600_000, "running"],
])(
  "a worker is %s and silent for %i ms of a lease of %i ms: its VM is %s",
  async (health, silentMs, leaseMs, shown) => {
    const log = StateLog.started();
    log.accept(worker("n1"));
    log.accept({ kind: "lease-acquire", node: "n1", epoch: 0, leaseMs, killBudgetMs: 400 });
    log.accept(create("web"));
    log.accept(report("web", "running", 1));
    log.accept(create("off", { start: false }));
    const groupMember = { state: log.state, raft: { self: "n2", role: "Leader" } };
    const silenceOf = await silences(
      { groupMember, health: () => ({ health, silentMs }) } as unknown as HealthParts,
      1_000,
    );
    const observed = (name: string, here: object): unknown =>
      vmView(log.state, log.state.vms.get(name)!, "n1", { pid: 0, ...here }).observed;
    expect(observed("web", silenceOf("n1"))).toBe(shown);
    expect(observed("off", silenceOf("n1"))).toBe(observed("off", {}));
  },
);

test.each([
  [19_000, "running"],
  [21_000, "unknown"],
])("a node without a leader for %i ms shows the VM of another worker as %s", async (lagMs, shown) => {
  const log = StateLog.started();
  log.accept(worker("n1"));
  log.accept({ kind: "lease-acquire", node: "n1", epoch: 0, leaseMs: 20_000, killBudgetMs: 400 });
  log.accept(create("web"));
  log.accept(report("web", "running", 1));
  const groupMember = { state: log.state, raft: { self: "n2", role: "Follower", leader: null }, lagMs: () => lagMs };
  const silenceOf = await silences({ groupMember } as unknown as HealthParts, 1_000);
  expect(vmView(log.state, log.state.vms.get("web")!, "n1", { pid: 0, ...silenceOf("n1") }).observed).toBe(shown);
});

test.each([
  [20_000, /^worker n1 has not answered for 40 s/],
  [300_000, /^worker n1, whose long lease for a restart delays a failover, has not answered for 40 s/],
])("the reason of an unknown VM names a lease of %i ms only if it is longer than usual", async (leaseMs, reason) => {
  const log = StateLog.started();
  log.accept(worker("n1"));
  log.accept({ kind: "lease-acquire", node: "n1", epoch: 0, leaseMs: 20_000, killBudgetMs: 400 });
  log.accept(create("web"));
  log.accept(report("web", "running", 1));
  const lease = { ...log.state.leases.get("n1")!, leaseMs, changed: { index: 9, by: "daemon", usualMs: 20_000 } };
  const groupMember = { state: { leases: new Map([["n1", lease]]) }, raft: { self: "n2", role: "Leader" } };
  const health = () => ({ health: "degraded", silentMs: 40_000 });
  const silenceOf = await silences({ groupMember, health } as unknown as HealthParts, 1_000);
  const view = vmView(log.state, log.state.vms.get("web")!, "n1", { pid: 0, ...silenceOf("n1") });
  expect(view.troubles?.[0]?.reason).toMatch(reason);
});
