/** What a member writes to its disk, and what waits for which write. */

import { expect, test } from "vitest";
import { TestMember, entry, kinds, logOf, member, sent, voters } from "./member.ts";

const three = voters("a", "b", "c");
const append = { kind: "AppendEntriesRequest", from: "a", entries: [], leaderCommit: 0, round: 0 } as const;
const follower = (...terms: readonly number[]) =>
  new TestMember("b", { currentTerm: 1, entries: logOf(three, ...terms) });

test("entries are acknowledged when their own write is durable, not an earlier one", () => {
  const b = follower();
  b.receive({ ...append, term: 1, prevLogIndex: 1, prevLogTerm: 1, entries: [entry(2, 1)] });
  b.receive({ ...append, term: 1, prevLogIndex: 2, prevLogTerm: 1, entries: [entry(3, 1)] });
  const acknowledged = b.writes
    .splice(0)
    .map(({ sequence }) => sent(b.step({ kind: "persisted", sequence }), "AppendEntriesResponse"));
  expect(acknowledged).toMatchObject([[{ matchIndex: 2 }], [{ matchIndex: 3 }]]);
});

test.each([
  ["entries that do not match", { ...append, term: 2, prevLogIndex: 9, prevLogTerm: 2 }],
  ["the offer of a snapshot", { kind: "InstallSnapshotRequest", from: "a", term: 2, lastIncludedIndex: 9, round: 0 }],
] as const)("a newer term that comes with %s is durable before the answer", (_, message) => {
  const b = follower();
  expect(sent(b.receive(message), "AppendEntriesResponse")).toEqual([]);
  expect(b.writes).toMatchObject([{ hardState: { currentTerm: 2, votedFor: null } }]);
  expect(sent(b.persist(), "AppendEntriesResponse")).toMatchObject([{ term: 2 }]);
});

test("a vote stays when the winner makes contact, so that no second candidate of the term gets one", () => {
  const b = follower();
  const request = { kind: "RequestVoteRequest", term: 2, lastLogIndex: 1, lastLogTerm: 1, transfer: false } as const;
  b.receive({ ...request, from: "a" });
  b.receive({ ...append, term: 2, prevLogIndex: 1, prevLogTerm: 1 });
  b.persist();
  expect(sent(b.receive({ ...request, from: "c" }), "RequestVoteResponse")).toMatchObject([{ voteGranted: false }]);
});

test("a candidate does not count its own vote after a write of an earlier term", () => {
  const b = follower();
  b.receive({ ...append, term: 1, prevLogIndex: 1, prevLogTerm: 1, entries: [entry(2, 1)] });
  b.receive({ kind: "TimeoutNowRequest", from: "a", term: 1, lastLogIndex: 2 });
  b.step({ kind: "persisted", sequence: 1 });
  b.receive({ kind: "RequestVoteResponse", from: "c", term: 2, voteGranted: true });
  expect(b.raft.role).toBe("Candidate");
  b.persist();
  expect(b.raft.role).toBe("Leader");
});

test("a new leader does not count entries on its disk that were replaced since", () => {
  const b = follower(1, 1, 1);
  b.receive({ ...append, term: 2, prevLogIndex: 1, prevLogTerm: 1, entries: [entry(2, 2)] });
  b.receive({ kind: "TimeoutNowRequest", from: "a", term: 2, lastLogIndex: 2 });
  for (const from of ["a", "c"]) b.receive({ kind: "RequestVoteResponse", from, term: 3, voteGranted: true });
  b.acknowledge("c", 3);
  expect(b.raft).toMatchObject({ role: "Leader", durableIndex: 4, commitIndex: 0 });
  b.persist();
  expect(b.raft.commitIndex).toBe(3);
});

test("a leader whose disk stalls steps down, and a follower keeps its leader", () => {
  const a = new TestMember("a", { currentTerm: 1, entries: logOf(three) });
  a.lead("b", "c");
  a.step({ kind: "disk-stalled" });
  expect(a.raft.role).toBe("Follower");
  const b = follower();
  b.receive({ ...append, term: 1, prevLogIndex: 1, prevLogTerm: 1 });
  expect(b.step({ kind: "disk-stalled" })).toEqual([]);
});

test("only a node without term and log founds a group", () => {
  const found = (node: TestMember) => kinds(node.step({ kind: "bootstrap", member: member("a"), timeMs: 0 }));
  expect(found(new TestMember("a"))).toContain("persist");
  expect(found(new TestMember("a", { currentTerm: 1 }))).toEqual([]);
  expect(found(new TestMember("a", { entries: logOf(three) }))).toEqual([]);
});

test("a vote in a term that is durable already is written, too, and a candidate of an older term gets none", () => {
  const b = new TestMember("b", { currentTerm: 3, entries: logOf(three) });
  const request = { kind: "RequestVoteRequest", from: "a", lastLogIndex: 1, lastLogTerm: 1, transfer: false } as const;
  expect(sent(b.receive({ ...request, term: 2 }), "RequestVoteResponse")).toMatchObject([{ voteGranted: false }]);
  expect(sent(b.receive({ ...request, term: 3 }), "RequestVoteResponse")).toEqual([]);
  expect(b.writes).toMatchObject([{ hardState: { currentTerm: 3, votedFor: "a" } }]);
});

test("a snapshot is written before it is acknowledged", () => {
  const b = follower();
  b.receive({ kind: "InstallSnapshotRequest", from: "a", term: 1, lastIncludedIndex: 9, round: 0 });
  const snapshot = { index: 9, term: 1, configuration: three, configurationIndex: 1 };
  expect(sent(b.step({ kind: "snapshot-fetched", snapshot }), "AppendEntriesResponse")).toEqual([]);
  expect(b.writes).toMatchObject([{ snapshot }]);
});
