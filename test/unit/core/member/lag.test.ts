/** The lag of a node (row G5). */

import { beforeEach, expect, test } from "vitest";
import { Lag } from "../../../../src/core/member/lag.ts";
import type { RaftState } from "../../../../src/core/raft/state.ts";

const voters = ["a", "b", "c"].map((id) => ({ id }));
let lag: Lag;
let raft: RaftState;

beforeEach(() => {
  lag = new Lag();
  raft = {
    self: "b",
    leader: "a",
    role: "Follower",
    currentTerm: 2,
    nowMs: 0,
    progress: new Map(),
    options: { heartbeatMs: 100, learnersPerTick: 16 },
    configurations: [{ index: 1, configuration: { voters, learners: [] } }],
    log: { termAt: (index: number) => (index < 5 ? 1 : 2) },
  } as never;
});

function hear(nowMs: number, leaderCommit: number, applied: number, term = 2): void {
  raft.nowMs = nowMs;
  lag.note(
    raft,
    { kind: "receive", message: { kind: "AppendEntriesRequest", from: "a", term, leaderCommit } } as never,
    applied,
  );
}

test("it is not known at first, and grows without messages of the present leader", () => {
  expect(lag.at(raft, 7, 0)).toBeNull();
  hear(100, 7, 7);
  hear(200, 7, 7, 1);
  expect([lag.at(raft, 7, 130), lag.at(raft, 7, 5_100)]).toEqual([30, 5_000]);
});

test("it grows at a node that hears the leader, and applies too slowly", () => {
  for (let step = 1; step <= 50; step++) hear(step * 100, step * 10, step * 2);
  expect([lag.at(raft, 100, 5_000), lag.at(raft, 499, 5_000), lag.at(raft, 500, 5_000)]).toEqual([4_000, 100, 0]);
});

test("it is never too small if more messages wait than are kept", () => {
  for (let step = 1; step <= 500; step++) hear(step * 10, step, 1);
  for (const applied of [50, 100, 499])
    expect(lag.at(raft, applied, 5_000)).toBeGreaterThanOrEqual(5_000 - applied * 10);
  expect(lag.at(raft, 500, 5_000)).toBe(0);
});

test("messages that have waited while the process stood still do not count", () => {
  hear(100, 7, 7);
  for (const commit of [8, 9]) hear(3_100 + commit, commit, commit);
  expect(lag.at(raft, 9, 3_110)).toBe(3_010);
  // Also after another silence, so that a slow leader does not keep it large for ever.
  hear(3_500, 9, 9);
  expect(lag.at(raft, 9, 3_510)).toBe(10);
});

test("a leader is as current as its majority, from the first entry of its term on", () => {
  Object.assign(raft, { role: "Leader", leader: "b", nowMs: 1_000 });
  raft.progress.set("a", { heardMs: 100 } as never).set("c", { heardMs: 900 } as never);
  expect(lag.at(raft, 4, 1_000)).toBeNull();
  lag.note(raft, { kind: "tick" }, 5);
  raft.role = "Follower";
  expect(lag.at(raft, 5, 4_000)).toBe(3_100);
});
