/** Times and sizes at which a leader acts, to the millisecond and to the byte. */

import { describe, expect, test } from "vitest";
import type { RaftOptions } from "../../../../src/core/raft/state.ts";
import { TestMember, kinds, logOf, sent, voters } from "./member.ts";

/** Makes the leader of term 2. Both followers have its first entry, at index 2. */
function leader(options: Partial<RaftOptions> = {}): TestMember {
  const a = new TestMember("a", { currentTerm: 1, entries: logOf(voters("a", "b", "c")) }, options);
  a.lead("b", "c");
  for (const id of ["b", "c"]) a.acknowledge(id, 2);
  return a;
}

/** Size of an entry that `TestMember` proposes. */
const entryBytes = 29;
const transfer = (a: TestMember, to: string | null) => a.step({ kind: "transfer", id: 7, to });

test("a leader knows the first index of its term, and reports that of each proposal", () => {
  const a = leader();
  expect(a.raft.termStartIndex).toBe(2);
  expect(a.propose(1).find(({ kind }) => kind === "accepted")).toMatchObject({ index: 3, term: 2 });
});

test("proposals are accepted until the uncommitted bytes exceed their limit", () => {
  const a = leader({ maxUncommittedBytes: entryBytes });
  for (const id of [1, 2]) expect(kinds(a.propose(id))).toContain("accepted");
  expect(a.propose(3)).toMatchObject([{ refusal: { code: "OVERLOADED" } }]);
});

test("a follower gets no entries while its window of bytes is full, and again after each acknowledgement", () => {
  const a = leader({ maxInflightBytes: entryBytes });
  const lastSent = () =>
    sent(a.effects, "AppendEntriesRequest").findLast(({ to, entries }) => to === "b" && entries.length > 0)?.entries;
  for (const id of [1, 2]) a.propose(id);
  a.wait(50);
  expect(lastSent()).toMatchObject([{ index: 3 }]);
  a.acknowledge("b", 3);
  a.wait(50);
  expect(lastSent()).toMatchObject([{ index: 4 }]);
});

test("a leader without answers steps down at its first check after two election timeouts", () => {
  const a = leader();
  for (const ms of [300, 300, 299]) a.wait(ms);
  expect(a.raft.role).toBe("Leader");
  a.wait(1);
  expect(a.raft.role).toBe("Follower");
});

describe("a transfer of leadership", () => {
  test("is given up after two election timeouts, and proposals are accepted again", () => {
    const a = leader();
    transfer(a, "b");
    expect(kinds(a.wait(599))).not.toContain("refused");
    expect(a.wait(1).find(({ kind }) => kind === "refused")).toMatchObject({ id: 7, refusal: { code: "TIMEOUT" } });
    expect(kinds(a.propose(1))).toContain("accepted");
  });

  test("that was given up leaves no lease, because its target may still campaign", () => {
    const a = leader({ clockDriftPpm: 100 });
    transfer(a, "b");
    a.wait(600);
    a.step({ kind: "read", ids: [1] });
    a.receive({
      kind: "AppendEntriesResponse",
      from: "c",
      term: 2,
      success: true,
      matchIndex: 2,
      round: 1,
      promiseMs: 300,
    });
    expect(kinds(a.step({ kind: "read", ids: [2] }))).not.toContain("read-ready");
  });

  test("goes to the voter with the longest log", () => {
    const a = leader();
    a.propose(1);
    a.acknowledge("c", 3);
    expect(sent(transfer(a, null), "TimeoutNowRequest")).toMatchObject([{ to: "c" }]);
  });

  test("to the leader itself is done at once, and needs a leader, another voter and no other transfer", () => {
    const a = leader();
    expect(transfer(a, "a")).toEqual([{ kind: "transferred", id: 7, leader: "a" }]);
    transfer(a, "b");
    expect(transfer(a, "c")).toMatchObject([{ refusal: { code: "CONFLICT" } }]);
    const alone = new TestMember("a", { currentTerm: 1, entries: logOf(voters("a")) });
    expect(transfer(alone, null)).toMatchObject([{ refusal: { code: "NOT_LEADER" } }]);
    alone.lead();
    expect(transfer(alone, null)).toMatchObject([{ refusal: { code: "CONFLICT" } }]);
  });
});
