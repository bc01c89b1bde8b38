import { describe, expect, test } from "vitest";
import type { Effect } from "../../../../src/core/raft/event.ts";
import { logOf, member, sent, TestMember, voters } from "./member.ts";

/** Returns the receivers of entries in order. */
const receivers = (effects: readonly Effect[]) =>
  sent(effects, "AppendEntriesRequest").flatMap(({ to, entries }) => (entries.length > 0 ? [to] : []));

/**
 * Makes a leader with these voters. All of them have its whole log and have answered at once, and a tick has passed.
 */
function leader(...others: readonly string[]): TestMember {
  const a = new TestMember("a", { currentTerm: 1, entries: logOf(voters("a", ...others)) });
  a.lead(...others);
  for (const other of others) a.acknowledge(other, 2);
  a.wait(16);
  return a;
}

describe("new entries", () => {
  test("are sent to a quorum at once, and to the others together with the next tick", () => {
    const a = leader("b", "c", "d", "e");
    expect(receivers(a.propose(1))).toEqual(["b", "c"]);
    a.persist();
    a.acknowledge("b", 3);
    a.acknowledge("c", 3);
    expect(a.raft.commitIndex).toBe(3);
    expect(receivers(a.propose(2))).toEqual(["b", "c"]);
    a.acknowledge("b", 4);
    const late = sent(a.wait(16), "AppendEntriesRequest").filter(({ to }) => to === "d" || to === "e");
    expect(late).toMatchObject([
      { to: "d", leaderCommit: 3 },
      { to: "e", leaderCommit: 3 },
    ]);
    expect(late.map(({ entries }) => entries.length)).toEqual([2, 2]);
  });

  test("are sent to all with the next tick if a quorum member is silent, and then at once to those that answer", () => {
    const a = leader("b", "c");
    expect(receivers(a.propose(1))).toEqual(["b"]);
    a.persist();
    expect(receivers(a.wait(16))).toEqual(["c"]);
    a.nowMs += 1;
    a.acknowledge("c", 3);
    expect(a.raft.commitIndex).toBe(3);
    expect(receivers(a.wait(16))).toEqual([]);
    expect(receivers(a.propose(2))).toEqual(["c"]);
  });

  test("are sent to the others at once if the connection to a quorum member breaks, which the next heartbeat probes", () => {
    const a = leader("b", "c");
    a.propose(1);
    a.persist();
    expect(receivers(a.step({ kind: "disconnected", peer: "b" }))).toEqual(["c"]);
    expect(receivers(a.propose(2))).toEqual(["c"]);
    const asked = sent(a.wait(60), "AppendEntriesRequest").filter(({ to }) => to === "b");
    expect(asked).toMatchObject([{ prevLogIndex: 2, entries: [] }]);
    expect(sent(a.acknowledge("b", 2), "AppendEntriesRequest")).toMatchObject([
      { to: "b", prevLogIndex: 2, entries: [{ index: 3 }, { index: 4 }] },
    ]);
  });

  test("are sent to all at once if the leader's own disk is slow", () => {
    const a = leader("b", "c");
    expect(receivers(a.propose(1))).toEqual(["b"]);
    a.nowMs += 1;
    a.acknowledge("b", 3);
    a.wait(16);
    expect(receivers(a.propose(2))).toEqual(["b", "c"]);
    a.acknowledge("b", 4);
    a.acknowledge("c", 4);
    expect(a.raft.commitIndex).toBe(4);
  });

  test("are sent without delay to a follower outside of the quorum that lags far behind", () => {
    const entries = logOf(voters("a", "b", "c"), 1, 1, 1);
    const a = new TestMember("a", { currentTerm: 1, entries }, { maxAppendEntries: 1, maxInflightMessages: 1 });
    a.lead("b", "c");
    a.acknowledge("b", 5);
    a.wait(16);
    a.receive({ kind: "AppendEntriesResponse", from: "c", term: 2, success: false, matchIndex: 1, round: 0 });
    expect(a.raft.progress.get("c")?.isSpared).toBe(true);
    expect(receivers(a.acknowledge("c", 2))).toEqual(["c"]);
    expect(receivers(a.acknowledge("c", 3))).toEqual(["c"]);
  });

  test("are sent to all before a transfer of leadership", () => {
    const a = leader("b", "c");
    a.propose(1);
    a.persist();
    a.acknowledge("b", 3);
    expect(receivers(a.step({ kind: "transfer", id: 9, to: null }))).toEqual(["c"]);
  });

  test("are sent to learners with the next tick", () => {
    const configuration = { voters: [member("a"), member("b")], learners: [member("l")] };
    const a = new TestMember("a", { currentTerm: 1, entries: logOf(configuration) });
    a.lead("b");
    for (const other of ["b", "l"]) a.acknowledge(other, 2);
    a.wait(16);
    expect(receivers(a.propose(1))).toEqual(["b"]);
    expect(receivers(a.wait(16))).toEqual(["l"]);
  });
});
