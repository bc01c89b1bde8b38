import { describe, expect, test } from "vitest";
import type { RaftOptions } from "../../../../src/core/raft/state.ts";
import { kinds, logOf, sent, TestMember, voters } from "./member.ts";

const three = voters("a", "b", "c");
const formed = { currentTerm: 1, entries: logOf(three) };
const asks = (from: string, term: number, lastLogIndex: number, lastLogTerm: number) =>
  ({ kind: "RequestVoteRequest", from, term, lastLogIndex, lastLogTerm, transfer: false }) as const;

describe("votes", () => {
  test("a vote is sent after it is durable, and does not change in its term", () => {
    const a = new TestMember("a", formed);
    const first = a.receive(asks("b", 2, 1, 1));
    expect(kinds(first)).toEqual(["role", "trace HandleRequestVoteRequest", "persist"]);
    expect(a.writes[0]?.hardState).toEqual({ currentTerm: 2, votedFor: "b" });
    expect(sent(a.persist(), "RequestVoteResponse")).toMatchObject([{ to: "b", term: 2, voteGranted: true }]);
    expect(sent(a.receive(asks("c", 2, 9, 1)), "RequestVoteResponse")).toMatchObject([{ to: "c", voteGranted: false }]);
    expect(sent(a.receive(asks("b", 2, 1, 1)), "RequestVoteResponse")).toMatchObject([{ to: "b", voteGranted: true }]);
  });

  test("a refusal is sent after the vote before it is durable", () => {
    const a = new TestMember("a", formed);
    a.receive(asks("b", 2, 1, 1));
    expect(sent(a.receive(asks("c", 2, 9, 1)), "RequestVoteResponse")).toEqual([]);
    expect(sent(a.persist(), "RequestVoteResponse")).toHaveLength(2);
  });

  test("a restarted node remembers its vote", () => {
    const a = new TestMember("a", { ...formed, currentTerm: 2, votedFor: "b" });
    expect(sent(a.receive(asks("c", 2, 9, 2)), "RequestVoteResponse")).toMatchObject([{ voteGranted: false }]);
  });

  test.for([
    ["shorter", 1, 2, false],
    ["of an older term", 9, 1, false],
    ["equal", 2, 2, true],
    ["shorter but of a later term", 1, 3, true],
  ] as const)("the log is %s", ([, lastLogIndex, lastLogTerm, granted]) => {
    const a = new TestMember("a", { currentTerm: 2, entries: logOf(three, 2) });
    a.receive(asks("b", 4, lastLogIndex, lastLogTerm));
    expect(sent(a.persist(), "RequestVoteResponse")).toMatchObject([{ voteGranted: granted, term: 4 }]);
  });

  test("votes are refused while a leader is active, except if it transfers leadership", () => {
    const a = new TestMember("a", formed);
    a.receive({
      kind: "AppendEntriesRequest",
      from: "b",
      term: 1,
      prevLogIndex: 1,
      prevLogTerm: 1,
      entries: [],
      leaderCommit: 1,
      round: 1,
    });
    expect(a.receive(asks("c", 5, 9, 4))).toEqual([]);
    expect(a.raft.currentTerm).toBe(1);
    a.receive({ ...asks("c", 5, 9, 4), transfer: true });
    expect(sent(a.persist(), "RequestVoteResponse")).toMatchObject([{ voteGranted: true }]);
    a.nowMs += 301;
    a.receive(asks("b", 6, 9, 4));
    expect(a.raft.votedFor).toBe("b");
  });
});

describe("campaigns", () => {
  test("begin with a pre-vote, and count their own vote after it is durable", () => {
    const a = new TestMember("a", formed);
    expect(sent(a.wait(700), "PreVoteRequest")).toMatchObject([
      { to: "b", term: 2 },
      { to: "c", term: 2 },
    ]);
    expect([a.raft.role, a.raft.currentTerm]).toEqual(["PreCandidate", 1]);
    const raised = a.receive({ kind: "PreVoteResponse", from: "b", term: 2, voteGranted: true });
    expect(kinds(raised)).toEqual(["trace HandlePreVoteResponse", "trace Timeout", "role", "persist"]);
    expect(a.raft.votes.size).toBe(0);
    expect(sent(a.persist(), "RequestVoteRequest")).toHaveLength(2);
    expect([...a.raft.votes]).toEqual(["a"]);
    const won = a.receive({ kind: "RequestVoteResponse", from: "c", term: 2, voteGranted: true });
    expect(kinds(won).slice(0, 4)).toEqual([
      "trace HandleRequestVoteResponse",
      "trace BecomeLeader",
      "persist",
      "role",
    ]);
    expect(a.writes[0]?.entries).toMatchObject([{ kind: "noop", term: 2, index: 2 }]);
  });

  test("count one vote of each voter, and only votes of their term", () => {
    const a = new TestMember("a", { currentTerm: 1, entries: logOf(voters("a", "b", "c", "d", "e")) });
    a.wait(700);
    for (const from of ["b", "c"]) a.receive({ kind: "PreVoteResponse", from, term: 2, voteGranted: true });
    a.persist();
    for (let times = 0; times < 3; times += 1)
      a.receive({ kind: "RequestVoteResponse", from: "b", term: 2, voteGranted: true });
    a.receive({ kind: "RequestVoteResponse", from: "c", term: 1, voteGranted: true });
    a.receive({ kind: "RequestVoteResponse", from: "x", term: 2, voteGranted: true });
    expect(a.raft.role).toBe("Candidate");
    a.receive({ kind: "RequestVoteResponse", from: "c", term: 2, voteGranted: true });
    expect(a.raft.role).toBe("Leader");
  });

  test("a pre-vote does not change the state of the voter", () => {
    const a = new TestMember("a", formed);
    const answer = a.receive({ kind: "PreVoteRequest", from: "b", term: 9, lastLogIndex: 1, lastLogTerm: 1 });
    expect(sent(answer, "PreVoteResponse")).toMatchObject([{ voteGranted: true, term: 9 }]);
    expect([a.raft.currentTerm, a.raft.votedFor, a.writes.length]).toEqual([1, null, 0]);
  });

  test("a learner does not campaign, and asks whether it is still a member", () => {
    const a = new TestMember("a", {
      currentTerm: 1,
      entries: logOf({ voters: voters("b", "c").voters, learners: voters("a").voters }),
    });
    const asked = a.wait(700);
    expect(a.raft.role).toBe("Follower");
    expect(sent(asked, "RemovedNotice")).toMatchObject([
      { to: "b", configurationIndex: 0 },
      { to: "c", configurationIndex: 0 },
    ]);
  });

  test("a voter without answers asks the learners whether it is still a member, because they may lead", () => {
    const a = new TestMember("a", {
      currentTerm: 1,
      entries: logOf({ voters: voters("a", "b", "c").voters, learners: voters("d", "e").voters }),
    });
    const first = a.wait(700);
    const second = a.wait(700);
    expect(a.raft.role).toBe("PreCandidate");
    expect([first, second].map((messages) => sent(messages, "PreVoteRequest").map(({ to }) => to))).toEqual([
      ["b", "c"],
      ["b", "c"],
    ]);
    expect(sent(first, "RemovedNotice")).toEqual([]);
    expect(sent(second, "RemovedNotice")).toMatchObject([
      { to: "d", configurationIndex: 0 },
      { to: "e", configurationIndex: 0 },
    ]);
  });

  test("a higher term ends any role, and is durable before any message is sent", () => {
    const a = new TestMember("a", formed);
    a.lead("b");
    expect(a.raft.role).toBe("Leader");
    a.receive({ kind: "AppendEntriesResponse", from: "b", term: 7, success: false, matchIndex: 0, round: 0 });
    expect([a.raft.role, a.raft.currentTerm, a.raft.votedFor]).toEqual(["Follower", 7, null]);
    expect(a.writes.at(-1)?.hardState).toEqual({ currentTerm: 7, votedFor: null });
  });
});

describe("a follower whose connection to the leader broke", () => {
  const heartbeat = {
    kind: "AppendEntriesRequest",
    from: "c",
    term: 1,
    prevLogIndex: 1,
    prevLogTerm: 1,
    entries: [],
    leaderCommit: 1,
    round: 0,
  } as const;
  /** Returns how long after the last heartbeat the node requests votes. */
  const silenceOf = (self: string, lost: string, drawnMs: number): number => {
    const node = new TestMember(self, formed);
    node.receive(heartbeat);
    node.raft.electionDeadlineMs = node.nowMs + drawnMs;
    node.step({ kind: "disconnected", peer: lost });
    for (let ms = 5; ; ms += 5) if (sent(node.wait(5), "PreVoteRequest").length > 0) return ms;
  };

  test("campaigns as soon as others may vote, one voter after the other", () => {
    for (const drawnMs of [305, 590])
      expect([silenceOf("a", "c", drawnMs), silenceOf("b", "c", drawnMs)]).toEqual([325, 375]);
  });

  test("waits as usual if the broken connection was not that of the leader", () => {
    expect(silenceOf("a", "b", 590)).toBe(590);
  });

  test("waits again after it hears from the leader", () => {
    const node = new TestMember("a", formed);
    node.receive(heartbeat);
    node.step({ kind: "disconnected", peer: "c" });
    node.wait(100);
    node.receive(heartbeat);
    expect(sent(node.wait(299), "PreVoteRequest")).toEqual([]);
  });
});

describe("a follower whose leader's address refuses connections", () => {
  const heartbeat = (round: number) =>
    ({
      kind: "AppendEntriesRequest",
      from: "c",
      term: 1,
      prevLogIndex: 1,
      prevLogTerm: 1,
      entries: [],
      leaderCommit: 1,
      round,
    }) as const;
  const request = { kind: "PreVoteRequest", from: "b", term: 2, lastLogIndex: 1, lastLogTerm: 1 } as const;
  const follower = (
    self = "a",
    options: Partial<RaftOptions> = {},
    started: "now" | "before" = "before",
  ): TestMember => {
    const node = new TestMember(self, formed, options, started);
    node.receive(heartbeat(0));
    return node;
  };
  const votes = (node: TestMember): unknown =>
    sent(node.receive(request), "PreVoteResponse").map(({ voteGranted }) => voteGranted);
  const firstCampaign = (node: TestMember, gone = "c"): number => {
    for (let ms = 5; ; ms += 5) {
      node.step({ kind: "gone", peer: gone });
      if (sent(node.wait(5), "PreVoteRequest").length > 0) return ms;
    }
  };

  test("campaigns at once, one voter after the other, also if this is reported several times", () => {
    expect([firstCampaign(follower("a")), firstCampaign(follower("b"))]).toEqual([25, 75]);
  });

  test("votes at once until it hears from the leader", () => {
    const node = follower();
    expect(votes(node)).toEqual([false]);
    node.step({ kind: "gone", peer: "b" });
    expect(votes(node)).toEqual([false]);
    node.step({ kind: "gone", peer: "c" });
    const effects = node.receive(request);
    expect(sent(effects, "PreVoteResponse")).toMatchObject([{ voteGranted: true }]);
    expect(effects).toContainEqual({
      kind: "trace",
      event: expect.objectContaining({ event: "HandlePreVoteRequest", leaderGone: true, granted: true }),
    });
    node.receive(heartbeat(0));
    expect(votes(node)).toEqual([false]);
  });

  test("keeps its promise to the leader", () => {
    const node = follower("a", { clockDriftPpm: 100 });
    node.nowMs += 100;
    node.receive(heartbeat(1));
    node.step({ kind: "gone", peer: "c" });
    node.nowMs += 299;
    expect(votes(node)).toEqual([false]);
    expect(firstCampaign(node)).toBe(30);
    expect(votes(node)).toEqual([true]);
  });

  test("keeps a promise that it may have made before its restart", () => {
    const node = follower("a", {}, "now");
    node.step({ kind: "gone", peer: "c" });
    node.nowMs += 299;
    expect(votes(node)).toEqual([false]);
    node.nowMs += 1;
    expect(votes(node)).toEqual([true]);
  });
});

describe("a follower that gets a vote request from a node that lacks entries", () => {
  const five = { currentTerm: 1, entries: logOf(voters("a", "b", "c", "d", "e"), 1, 1) };
  const asked = (self: string, silentMs: number) => {
    const node = new TestMember(self, five);
    node.receive({
      kind: "AppendEntriesRequest",
      from: "b",
      term: 1,
      prevLogIndex: 3,
      prevLogTerm: 1,
      entries: [],
      leaderCommit: 1,
      round: 0,
    });
    node.nowMs += silentMs;
    const effects = node.receive({ kind: "PreVoteRequest", from: "a", term: 2, lastLogIndex: 2, lastLogTerm: 1 });
    expect(sent(effects, "PreVoteResponse")).toMatchObject([{ voteGranted: false }]);
    return sent(effects, "PreVoteRequest").length;
  };

  test("campaigns itself if it is the next, and the leader is silent", () => {
    expect([asked("c", 310), asked("d", 310), asked("e", 310)]).toEqual([4, 0, 0]);
    expect(asked("c", 200)).toBe(0);
  });
});

describe("leadership", () => {
  test("ends when no quorum answers", () => {
    const a = new TestMember("a", formed);
    a.lead("b");
    const steps = [1, 2, 3, 4].flatMap(() => a.wait(300));
    expect(kinds(steps)).toContain("trace StepDown");
    expect(a.raft.role).toBe("Follower");
  });

  test("is transferred directly after the last entries, and again when the target has them", () => {
    const a = new TestMember("a", formed);
    a.lead("b", "c");
    a.acknowledge("b", 2);
    a.propose(1);
    expect(sent(a.step({ kind: "transfer", id: 2, to: "b" }), "TimeoutNowRequest")).toMatchObject([
      { to: "b", term: 2, lastLogIndex: 3 },
    ]);
    expect(a.propose(3)).toMatchObject([{ kind: "refused", refusal: { code: "NOT_LEADER", leader: "b" } }]);
    expect(sent(a.acknowledge("b", 2), "TimeoutNowRequest")).toEqual([]);
    expect(sent(a.acknowledge("b", 3), "TimeoutNowRequest")).toHaveLength(1);
    expect(sent(a.acknowledge("b", 3), "TimeoutNowRequest")).toEqual([]);
  });

  test("waits until entries are on their way to a target that lagged", () => {
    const a = new TestMember("a", formed);
    a.lead("b", "c");
    a.receive({ kind: "AppendEntriesResponse", from: "b", term: 2, success: false, matchIndex: 0, round: 0 });
    expect(sent(a.step({ kind: "transfer", id: 1, to: "b" }), "TimeoutNowRequest")).toEqual([]);
    expect(sent(a.acknowledge("b", 2), "TimeoutNowRequest")).toMatchObject([{ to: "b" }]);
  });

  test("is not transferred to a silent voter if another one is active", () => {
    const a = new TestMember("a", formed);
    a.lead("b", "c");
    a.acknowledge("b", 2);
    a.nowMs += 301;
    a.acknowledge("c", 1);
    a.step({ kind: "transfer", id: 1, to: null });
    expect(a.raft.transfer?.to).toBe("c");
  });

  test("is taken over by a target with all entries, and TimeoutNow of another term is ignored", () => {
    const b = new TestMember("b", { currentTerm: 2, entries: logOf(three) });
    expect(b.receive({ kind: "TimeoutNowRequest", from: "a", term: 1, lastLogIndex: 1 })).toEqual([]);
    expect(b.receive({ kind: "TimeoutNowRequest", from: "a", term: 2, lastLogIndex: 2 })).toEqual([]);
    b.receive({ kind: "TimeoutNowRequest", from: "a", term: 2, lastLogIndex: 1 });
    expect([b.raft.role, b.raft.currentTerm]).toEqual(["Candidate", 3]);
    expect(sent(b.persist(), "RequestVoteRequest")).toMatchObject([{ transfer: true }, { transfer: true }]);
  });

  test("begins with new entries to the voters before they have answered", () => {
    const a = new TestMember("a", formed);
    a.wait(700);
    a.receive({ kind: "PreVoteResponse", from: "b", term: 2, voteGranted: true });
    a.persist();
    a.receive({ kind: "RequestVoteResponse", from: "b", term: 2, voteGranted: true });
    expect(sent(a.propose(1), "AppendEntriesRequest")).toMatchObject([{ to: "b", prevLogIndex: 2 }]);
  });
});
