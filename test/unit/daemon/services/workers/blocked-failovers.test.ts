/** The check of failovers for the health of the cluster (row W18) is limited, however long it takes. */

import { expect, onTestFinished, test, vi } from "vitest";
import { failoverWarnings } from "../../../../../src/client/monitoring/health-warnings.ts";
import { BlockedFailoverSurveys } from "../../../../../src/daemon/services/workers/blocked-failovers.ts";
import { FailoverCluster } from "../../../core/state-machine/decisions/failover-cluster.ts";

/** Twelve full workers with twelve VMs each. */
function full(): FailoverCluster {
  const cluster = new FailoverCluster(Array<number>(12).fill(120));
  for (let at = 0; at < 144; at++) cluster.run(`vm${at}`, 10, { node: `n${1 + (at % 12)}` });
  return cluster;
}

test("ten workers are named, with ten VMs each, and a quick check is never reused", async () => {
  const cluster = full();
  const surveys = new BlockedFailoverSurveys(() => 0);
  const warnings = failoverWarnings({ blockedFailovers: await surveys.view(cluster.log.state, 60_000) });
  expect(warnings).toHaveLength(11);
  expect(warnings[0]).toMatch(/^if n1 fails, .* over (VM vm\d+, ){9}VM vm\d+ and 2 more; /);
  expect(warnings[10]).toContain("further workers");
  cluster.offer("spare", 120);
  expect(failoverWarnings({ blockedFailovers: await surveys.view(cluster.log.state, 60_000) })).toEqual([]);
});

test("a slow check says that it is running, goes on, and is reused for ten times its duration", async () => {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
  onTestFinished(() => void vi.useRealTimers());
  const cluster = full();
  const { state } = cluster.log;
  let nowMs = 0;
  const surveys = new BlockedFailoverSurveys(() => nowMs);
  const early = surveys.view(state);
  vi.advanceTimersByTime((nowMs = 3_000));
  expect(failoverWarnings({ blockedFailovers: await early })).toEqual([expect.stringContaining("still running")]);
  expect((await surveys.view(state)).first).toHaveLength(10);
  cluster.offer("spare", 120);
  nowMs = 32_999;
  expect((await surveys.view(state)).first).toHaveLength(10);
  nowMs = 33_000;
  expect((await surveys.view(state)).first).toEqual([]);
});
