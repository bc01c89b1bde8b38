/** Messages that arrive late, twice, or at a member whose role has changed. */

import { describe, expect, test } from "vitest";
import { TestMember, entry, group, kinds, logOf, sent, voters } from "./member.ts";

const three = voters("a", "b", "c");
const heartbeat = {
  kind: "AppendEntriesRequest",
  from: "a",
  term: 1,
  prevLogIndex: 1,
  prevLogTerm: 1,
  entries: [],
  leaderCommit: 1,
  round: 0,
} as const;

/** Makes a follower of `a` in term 1. */
function follower(): TestMember {
  const b = new TestMember("b", { currentTerm: 1, entries: logOf(three) }, { clockDriftPpm: 100 });
  b.receive(heartbeat);
  return b;
}

/** Makes the leader of term 2, whose first entry is committed. */
function leader(): TestMember {
  const a = new TestMember("a", { currentTerm: 1, entries: logOf(three) }, { clockDriftPpm: 100 });
  a.lead("b", "c");
  a.acknowledge("b", 2);
  return a;
}

describe("a repeated heartbeat", () => {
  test("is answered without a trace line, but entries at the same place are appended", () => {
    const b = follower();
    expect(kinds(b.receive(heartbeat))).toEqual(["send AppendEntriesResponse"]);
    b.receive({ ...heartbeat, entries: [entry(2, 1)] });
    expect(b.raft.log.lastIndex).toBe(2);
  });

  test("ends the campaign that the silence before it has caused", () => {
    const b = follower();
    b.wait(700);
    b.receive(heartbeat);
    expect(b.raft).toMatchObject({ role: "Follower", leader: "a" });
  });

  test("and its answer add nothing to the trace of the leader", () => {
    const a = leader();
    const beat = () => kinds([...a.wait(50), ...a.acknowledge("b", 2), ...a.acknowledge("c", 2)]);
    expect(beat()).toContain("trace HandleAppendEntriesResponse");
    beat();
    expect(beat()).toEqual(["send AppendEntriesRequest", "send AppendEntriesRequest"]);
  });
});

describe("a campaign", () => {
  test("gets no pre-vote for a term that the voter has reached", () => {
    const b = new TestMember("b", { currentTerm: 2, entries: logOf(three) });
    const ask = (term: number) =>
      sent(b.receive({ kind: "PreVoteRequest", from: "c", term, lastLogIndex: 1, lastLogTerm: 1 }), "PreVoteResponse");
    expect([...ask(2), ...ask(3)]).toMatchObject([{ voteGranted: false }, { voteGranted: true }]);
  });

  test("gets no pre-vote from the leader, however long that has led", () => {
    const a = leader();
    a.nowMs += 10_000;
    const effects = a.receive({ kind: "PreVoteRequest", from: "c", term: 3, lastLogIndex: 2, lastLogTerm: 2 });
    expect(sent(effects, "PreVoteResponse")).toMatchObject([{ voteGranted: false }]);
  });

  test("is not ended by one refusal, and not won by a pre-vote for an earlier term", () => {
    const b = new TestMember("b", { currentTerm: 2, entries: logOf(three) });
    b.wait(700);
    b.receive({ kind: "PreVoteResponse", from: "a", term: 2, voteGranted: false });
    b.receive({ kind: "PreVoteResponse", from: "c", term: 2, voteGranted: true });
    expect(b.raft).toMatchObject({ role: "PreCandidate", currentTerm: 2 });
  });

  test("is not won by a refused vote, and ends with the newer term of an answer", () => {
    const b = follower();
    b.receive({ kind: "TimeoutNowRequest", from: "a", term: 1, lastLogIndex: 1 });
    b.persist();
    b.receive({ kind: "RequestVoteResponse", from: "c", term: 2, voteGranted: false });
    expect(b.raft.role).toBe("Candidate");
    b.receive({ kind: "RequestVoteResponse", from: "a", term: 3, voteGranted: false });
    expect(b.raft).toMatchObject({ role: "Follower", currentTerm: 3 });
  });

  test("that is over does not depose its winner with a late request for a vote", () => {
    const a = leader();
    a.receive({ kind: "RequestVoteRequest", from: "c", term: 2, lastLogIndex: 1, lastLogTerm: 1, transfer: false });
    expect(a.raft.role).toBe("Leader");
  });

  test("is not disturbed by a snapshot that was fetched for the former leader", () => {
    const b = follower();
    b.wait(700);
    const snapshot = { index: 9, term: 1, configuration: three, configurationIndex: 1 };
    expect(b.step({ kind: "snapshot-fetched", snapshot })).toEqual([]);
  });
});

describe("a follower", () => {
  test("refuses proposals, and names its leader", () => {
    expect(follower().propose(1)).toMatchObject([{ kind: "refused", refusal: { code: "NOT_LEADER", leader: "a" } }]);
  });

  test.each([{ group: "other" }, { to: "c" }])("ignores a message with %j", (address) => {
    const message = { ...heartbeat, term: 9, group, to: "b", ...address };
    expect(follower().step({ kind: "receive", message })).toEqual([]);
  });

  test("checks the log again for a heartbeat that differs from the last in its place", () => {
    for (const position of [{ prevLogIndex: 2 }, { prevLogTerm: 2 }])
      expect(sent(follower().receive({ ...heartbeat, ...position }), "AppendEntriesResponse")).toMatchObject([
        { success: false },
      ]);
  });

  test("refuses a request for a read index at once", () => {
    const effects = follower().receive({ kind: "ReadIndexRequest", from: "c", term: 1, question: 7 });
    expect(sent(effects, "ReadIndexResponse")).toMatchObject([{ to: "c", question: 7, granted: false }]);
  });

  test("takes a read index only from the leader that it asked, and only once", () => {
    const b = follower();
    const question = sent(b.step({ kind: "read", ids: [1] }), "ReadIndexRequest")[0]?.question ?? 0;
    const answer = { kind: "ReadIndexResponse", term: 1, question, granted: true, round: 1, index: 1 } as const;
    expect(b.receive({ ...answer, from: "c" })).toEqual([]);
    expect(kinds(b.receive({ ...answer, from: "a" }))).toEqual(["trace ServeForwardedRead", "read-ready"]);
    expect(b.receive({ ...answer, from: "a" })).toEqual([]);
  });

  test("numbers its questions after a restart above those before it", () => {
    const ask = (b: TestMember) => {
      const question = sent(b.step({ kind: "read", ids: [1] }), "ReadIndexRequest")[0]?.question ?? 0;
      b.receive({ kind: "ReadIndexResponse", from: "a", term: 1, question, granted: true, round: 1, index: 1 });
      return question;
    };
    const before = follower();
    const after = follower();
    const earlier = [ask(before), ask(before), ask(before)];
    after.nowMs += 1;
    expect(ask(after)).toBeGreaterThan(Math.max(...earlier));
  });

  test("renews its promise with each round, also with the low rounds of a new term", () => {
    const b = follower();
    for (const newer of [{ round: 5 }, { round: 6 }, { term: 2, round: 1 }]) {
      b.nowMs += 100;
      b.receive({ ...heartbeat, ...newer });
      expect(b.raft.promisedUntilMs).toBe(b.nowMs + 300);
    }
  });
});

describe("a leader", () => {
  const answer = { kind: "AppendEntriesResponse", term: 2, success: true, matchIndex: 2 } as const;
  const read = (a: TestMember) => kinds(a.step({ kind: "read", ids: [1] }));

  test("has no lease from a promise for an earlier round", () => {
    const a = leader();
    read(a);
    a.receive({ ...answer, from: "b", round: 1, promiseMs: 300 });
    a.nowMs += 400;
    read(a);
    a.receive({ ...answer, from: "c", round: 2, promiseMs: 0 });
    expect(read(a)).not.toContain("read-ready");
  });

  test("has no lease from a second answer to a round, which may come from another run of the follower", () => {
    const a = leader();
    read(a);
    for (const promiseMs of [0, 300]) a.receive({ ...answer, from: "b", round: 1, promiseMs });
    expect(read(a)).not.toContain("read-ready");
  });

  test("ignores the answer of an unknown node, and tells a removed one of its removal", () => {
    const a = leader();
    expect(a.acknowledge("x", 2)).toEqual([]);
    a.former.add("x");
    expect(kinds(a.acknowledge("x", 2))).toEqual(["send RemovedNotice"]);
  });

  test("that is deposed answers the request for a transfer, whether or not it has asked the target", () => {
    const outcome = (to: string) => {
      const a = leader();
      a.receive({ ...answer, from: "c", success: false, matchIndex: 0, round: 0 });
      a.step({ kind: "transfer", id: 7, to });
      return a.receive({ ...heartbeat, from: "b", term: 3 }).filter((effect) => "id" in effect);
    };
    expect(outcome("b")).toEqual([{ kind: "transferred", id: 7, leader: "b" }]);
    expect(outcome("c")).toMatchObject([{ kind: "refused", id: 7, refusal: { code: "NOT_LEADER" } }]);
  });
});
