/** Metrics for which a cluster of several nodes or a check of traces is needed. */

import { setImmediate } from "node:timers/promises";
import { expect, test } from "vitest";
import { listWorkers } from "../../../../../src/core/state-machine/state/query.ts";
import { reportCheck } from "../../../../../src/monitoring/metrics/check-report.ts";
import { Registry } from "../../../../../src/monitoring/metrics/registry.ts";
import {
  reportFailovers,
  reportCapacity,
  spareVoters,
} from "../../../../../src/daemon/services/monitoring/state-report.ts";
import { BlockedFailoverSurveys } from "../../../../../src/daemon/services/workers/blocked-failovers.ts";
import { defaultRaftOptions } from "../../../../../src/core/raft/state.ts";
import { newProgress } from "../../../../../src/core/raft/progress.ts";
import { FailoverCluster } from "../../../core/state-machine/decisions/failover-cluster.ts";

/** Returns the lines without comments. */
function linesOf(source: Parameters<Registry["addSource"]>[0]): readonly string[] {
  const registry = new Registry();
  registry.addSource(source);
  return registry
    .text()
    .split("\n")
    .filter((line) => line !== "" && !line.startsWith("#"));
}

const member = (id: string) => ({ id, name: id, address: `${id}:1` });
const voters = (...ids: readonly string[]) => ({ voters: ids.map(member), learners: [] });

/** The leader is `a`; the members in `heard` answer, and the others have been silent for a second. */
const leader = (...heard: readonly string[]) => ({
  self: "a",
  nowMs: 1_000,
  options: defaultRaftOptions,
  progress: new Map(["b", "c", "d", "e"].map((id) => [id, newProgress(1, heard.includes(id) ? 900 : 0)])),
});

test.each([
  ["three voters, all heard", voters("a", "b", "c"), leader("b", "c"), 1],
  ["three voters, one silent", voters("a", "b", "c"), leader("b"), 0],
  ["four voters, one silent", voters("a", "b", "c", "d"), leader("b", "c"), 0],
  ["five voters, one silent", voters("a", "b", "c", "d", "e"), leader("b", "c", "d"), 1],
  ["two voters, which can never lose one", voters("a", "b"), leader("b"), null],
  [
    "a change of members whose former voters are few",
    { ...voters("a", "b", "c"), outgoing: ["a", "d", "e"].map(member) },
    leader("b", "c", "d"),
    0,
  ],
])("voters to spare: %s", (_what, configuration, state, spare) => {
  expect(spareVoters(configuration, state)).toBe(spare);
});

test("a check of traces reports its verdict, and how far it is behind", () => {
  const unchecked = { without: ["n3"], resuming: ["n1", "n2"], skipped: [{ count: 3 }, { count: 4 }] };
  const lines = linesOf((report) =>
    reportCheck({ state: "violation", lines: 70, behindMs: 1_500, ...unchecked }, report),
  );
  expect(lines).toEqual([
    'blixard_verify_state{state="starting"} 0',
    'blixard_verify_state{state="following"} 0',
    'blixard_verify_state{state="violation"} 1',
    'blixard_verify_state{state="failed"} 0',
    "blixard_verify_behind_seconds 1.5",
    "blixard_verify_lines_total 70",
    'blixard_verify_unchecked_members{reason="failed"} 1',
    'blixard_verify_unchecked_members{reason="acknowledged"} 2',
    "blixard_verify_skipped_lines 7",
  ]);
});

test.each([
  [[100, 100, 100], 150, 50],
  [[100, 300], 150, -50],
])("workers with %j MiB, of which %i are reserved, have %i to spare", (sizes, reserved, spare) => {
  const workers = sizes.map((memoryMib, at) => ({
    worker: { memoryMib, cpus: 2 },
    usage: { memoryMib: at === 0 ? reserved : 0, cpus: 1 },
  }));
  expect(linesOf((report) => reportCapacity(workers, report))).toContain(
    `blixard_cluster_spare_memory_bytes ${spare * 2 ** 20}`,
  );
});

/** Each call is a scrape at the given time. It resolves when a survey that it has begun is complete. */
function scraper({ log: { state } }: FailoverCluster): (atMs: number) => Promise<readonly string[]> {
  let nowMs = 0;
  const surveys = new BlockedFailoverSurveys(() => nowMs);
  return async (atMs) => {
    nowMs = atMs;
    const lines = linesOf((report) => {
      reportCapacity(listWorkers(state), report);
      reportFailovers(state, surveys, report);
    });
    await setImmediate();
    return lines.filter((line) => /spare|blocked/.test(line));
  };
}

const spareLine = (mib: number): string => `blixard_cluster_spare_memory_bytes ${mib * 2 ** 20}`;

test("a failover is blocked if the spare memory is in pieces, and scrapes reuse the survey for a minute", async () => {
  const cluster = new FailoverCluster([100, 100, 100]);
  for (const node of ["n1", "n2", "n3"]) cluster.run(`on-${node}`, 60, { node });
  const scrape = scraper(cluster);
  expect(await scrape(0)).toEqual([spareLine(20)]);
  cluster.offer("n4", 100);
  for (const atMs of [1, 59_999, 60_000]) expect(await scrape(atMs)).toContain("blixard_cluster_failover_blocked 1");
  expect(await scrape(60_001)).toContain("blixard_cluster_failover_blocked 0");
});

test("no failover is blocked if memory is missing only for VMs that stay with their disks", async () => {
  const cluster = new FailoverCluster([100, 100]);
  for (const node of ["n1", "n2"]) cluster.run(`on-${node}`, 80, { node, driver: "qemu", diskMib: 10 });
  const scrape = scraper(cluster);
  await scrape(0);
  expect(await scrape(1)).toEqual([spareLine(-60), "blixard_cluster_failover_blocked 0"]);
});

test("a drain raises no alert about failovers, however long it takes (row O4)", async () => {
  const cluster = new FailoverCluster([100, 100, 100]);
  for (const node of ["n1", "n2", "n3"]) cluster.run(`on-${node}`, 60, { node });
  cluster.log.accept({ kind: "worker-admin", node: "n1", admin: "draining" });
  const scrape = scraper(cluster);
  await scrape(0);
  expect(await scrape(1)).toEqual([spareLine(20)]);
});
