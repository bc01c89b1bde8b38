/** Metrics for which a cluster of several nodes or a check of traces is needed. */

import { expect, test } from "vitest";
import { reportCheck } from "../../../../../src/metrics/check-report.ts";
import { Registry } from "../../../../../src/metrics/registry.ts";
import { reportRoom, spareVoters } from "../../../../../src/node/services/monitoring/state-report.ts";
import { defaultRaftOptions } from "../../../../../src/raft/state.ts";
import { newProgress } from "../../../../../src/raft/progress.ts";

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
  expect(linesOf((report) => reportRoom(workers, report))).toContain(
    `blixard_cluster_spare_memory_bytes ${spare * 2 ** 20}`,
  );
});
