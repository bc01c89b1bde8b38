import { describe, expect, test } from "vitest";
import { entry, kinds, logOf, sent, TestMember, voters } from "./member.ts";

const three = voters("a", "b", "c");
const append = (
  term: number,
  prevLogIndex: number,
  prevLogTerm: number,
  entries: ReturnType<typeof entry>[],
  leaderCommit = 0,
) =>
  ({
    kind: "AppendEntriesRequest",
    from: "b",
    term,
    prevLogIndex,
    prevLogTerm,
    entries,
    leaderCommit,
    round: 3,
  }) as const;

describe("a leader", () => {
  test("sends the commit index at once only to a follower with a waiting read, and only once", () => {
    const a = new TestMember("a", { currentTerm: 1, entries: logOf(three) });
    a.lead("b", "c");
    // The next heartbeat is not due yet.
    a.wait(1);
    expect(sent(a.acknowledge("b", 2), "AppendEntriesRequest")).toEqual([]);
    const outputs = a.step({ kind: "awaited", peer: "c" });
    expect(sent(outputs, "AppendEntriesRequest")).toEqual([]);
    a.acknowledge("c", 2);
    expect(sent(a.step({ kind: "awaited", peer: "c" }), "AppendEntriesRequest")).toMatchObject([
      { to: "c", entries: [], leaderCommit: 2 },
    ]);
    expect(a.step({ kind: "awaited", peer: "c" })).toEqual([]);
    expect(sent(a.wait(1), "AppendEntriesRequest")).toMatchObject([{ to: "b", leaderCommit: 2 }]);
  });
});

describe("a follower", () => {
  const follower = () => new TestMember("a", { currentTerm: 3, entries: logOf(three, 1, 2, 2) });

  test("acknowledges entries after they are durable", () => {
    const a = follower();
    const effects = a.receive(append(3, 4, 2, [entry(5, 3)], 2));
    expect(kinds(effects)).toEqual([
      "role",
      "trace HandleAppendEntriesRequest",
      "apply",
      "persist",
      "trace AcknowledgeRound",
    ]);
    expect(sent(a.persist(), "AppendEntriesResponse")).toMatchObject([
      { success: true, matchIndex: 5, round: 3, term: 3 },
    ]);
  });

  test("acknowledges up to the last entry of the message, not of its log", () => {
    const a = follower();
    expect(sent(a.receive(append(3, 1, 1, [entry(2, 1)])), "AppendEntriesResponse")).toMatchObject([
      { success: true, matchIndex: 2 },
    ]);
    expect(a.raft.log.lastIndex).toBe(4);
  });

  test("truncates its log only at a conflict", () => {
    const a = follower();
    a.receive(append(3, 1, 1, [entry(2, 1), entry(3, 2)]));
    expect(a.writes).toEqual([]);
    a.receive(append(3, 2, 1, [entry(3, 3)]));
    expect(a.writes[0]).toMatchObject({ truncateFrom: 3, entries: [{ index: 3, term: 3 }] });
    expect([a.raft.log.lastIndex, a.raft.log.lastTerm]).toEqual([3, 3]);
  });

  test("never truncates committed entries", () => {
    const a = follower();
    a.receive(append(3, 4, 2, [], 4));
    expect(a.raft.commitIndex).toBe(4);
    expect(() => a.receive(append(3, 2, 1, [entry(3, 3)]))).toThrow(/committed entry is never truncated/);
  });

  test.for([
    ["lacks the entry before", 9, 3, 4],
    ["has another term there", 4, 3, 2],
  ] as const)("refuses when it %s, and says where to try", ([, index, term, hint]) => {
    const a = follower();
    const [answer] = sent(a.receive(append(3, index, term, [entry(index + 1, 3)], 9)), "AppendEntriesResponse");
    expect(answer).toMatchObject({ success: false, matchIndex: hint });
    expect(a.raft.commitIndex).toBe(0);
  });

  test("refuses an older term and keeps its own", () => {
    const a = follower();
    const [answer] = sent(a.receive(append(2, 4, 2, [entry(5, 2)])), "AppendEntriesResponse");
    expect(answer).toMatchObject({ success: false, term: 3, matchIndex: 0 });
    expect(a.raft.log.lastIndex).toBe(4);
  });

  test("commits only entries that the message proves to match", () => {
    const a = follower();
    a.receive(append(3, 2, 1, [], 4));
    expect(a.raft.commitIndex).toBe(2);
    a.receive(append(3, 1, 1, [], 1));
    expect(a.raft.commitIndex).toBe(2);
  });

  test("accepts entries before the start of its compacted log as known", () => {
    const a = new TestMember("a", {
      currentTerm: 3,
      startIndex: 3,
      startTerm: 2,
      entries: [entry(4, 2)],
      applied: { index: 3, term: 2, configuration: three, configurationIndex: 1 },
    });
    expect(
      sent(a.receive(append(3, 1, 1, [entry(2, 1), entry(3, 2), entry(4, 2)])), "AppendEntriesResponse"),
    ).toMatchObject([{ success: true, matchIndex: 4 }]);
    expect(a.writes).toEqual([]);
  });
});

describe("a leader", () => {
  const leader = (options = {}, entries = logOf(three)) => {
    const a = new TestMember("a", { currentTerm: 1, entries }, options);
    a.lead("b", "c");
    return a;
  };

  test("sends entries while it writes them, and counts itself only after they are durable", () => {
    const a = leader();
    a.acknowledge("b", 2);
    const effects = a.propose(1);
    expect(kinds(effects)).toContain("send AppendEntriesRequest");
    expect(kinds(effects).indexOf("persist")).toBeLessThan(kinds(effects).indexOf("send AppendEntriesRequest"));
    a.acknowledge("b", 3);
    expect(a.raft.commitIndex).toBe(2);
    a.persist();
    expect(a.raft.commitIndex).toBe(3);
  });

  test("commits before its own write if the others are a quorum", () => {
    const a = leader();
    a.propose(1);
    a.acknowledge("b", 3);
    a.acknowledge("c", 3);
    expect(a.raft.commitIndex).toBe(3);
  });

  test("does not commit an older term's entry by counting (5.4.2)", () => {
    const a = leader({}, logOf(three, 1, 1));
    a.acknowledge("b", 3);
    expect(a.raft.commitIndex).toBe(0);
    expect(kinds(a.acknowledge("b", 4))).toContain("apply");
    expect(a.raft.commitIndex).toBe(4);
  });

  test("ignores acknowledgements of another term, and those that go back", () => {
    const a = leader();
    a.receive({ kind: "AppendEntriesResponse", from: "b", term: 1, success: true, matchIndex: 2, round: 0 });
    expect(a.raft.progress.get("b")?.matchIndex).toBe(0);
    a.acknowledge("b", 2);
    a.acknowledge("b", 1);
    expect(a.raft.progress.get("b")?.matchIndex).toBe(2);
  });

  test("probes one message at a time, then streams within its window", () => {
    const a = leader({ maxInflightMessages: 3, maxAppendEntries: 1 });
    // The vote of b was sufficient, so the leader has not received anything from c yet.
    const toC = (effects: Parameters<typeof sent>[0]) =>
      sent(effects, "AppendEntriesRequest").filter(({ to }) => to === "c");
    expect(toC(a.propose(1, 2, 3, 4, 5, 6))).toHaveLength(0);
    expect(toC(a.acknowledge("c", 2))).toHaveLength(3);
    expect(a.raft.progress.get("c")?.inflight).toHaveLength(3);
    expect(toC(a.propose(7))).toHaveLength(0);
    expect(toC(a.acknowledge("c", 4))).toHaveLength(2);
  });

  test("bounds the bytes in flight", () => {
    const a = leader({ maxInflightBytes: 60, maxAppendEntries: 1 });
    a.acknowledge("b", 2);
    a.propose(1, 2, 3, 4, 5, 6, 7, 8);
    expect(a.raft.progress.get("b")?.inflightBytes).toBeLessThan(60 + 29);
  });

  test("goes back to the index that the follower names, once for each answer", () => {
    const a = leader({}, logOf(three, 1, 1, 1, 1));
    const refuse = () =>
      a.receive({ kind: "AppendEntriesResponse", from: "b", term: 2, success: false, matchIndex: 2, round: 0 });
    expect(sent(refuse(), "AppendEntriesRequest")).toMatchObject([{ prevLogIndex: 2 }]);
    expect(sent(refuse(), "AppendEntriesRequest")).toEqual([]);
  });

  test("sends nothing to a follower that lost acknowledged entries until the next heartbeat", () => {
    const a = leader({}, logOf(three, 1, 1, 1));
    a.acknowledge("b", 5);
    const lost = a.receive({
      kind: "AppendEntriesResponse",
      from: "b",
      term: 2,
      success: false,
      matchIndex: 1,
      round: 0,
    });
    expect(sent(lost, "AppendEntriesRequest")).toEqual([]);
  });

  test("refuses proposals beyond the limit of uncommitted entries, which begins again in each term", () => {
    const a = leader({ maxUncommittedBytes: 100 });
    a.propose(1, 2, 3, 4);
    expect(a.propose(5)).toMatchObject([{ kind: "refused", refusal: { code: "OVERLOADED" } }]);
    const b = leader({ maxUncommittedBytes: 100 }, logOf(three, 1, 1, 1, 1, 1));
    expect(b.propose(1)).toMatchObject([{ kind: "refused", refusal: { code: "OVERLOADED" } }]);
    b.acknowledge("b", 7);
    expect(b.raft.uncommittedBytes).toBe(0);
  });
});
