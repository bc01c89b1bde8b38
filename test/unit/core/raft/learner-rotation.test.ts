/** Many learners take turns, so that they cost the leader little. */

import { describe, expect, test } from "vitest";
import type { Effect } from "../../../../src/core/raft/event.ts";
import { lagOf } from "../../../../src/core/raft/learner-rotation.ts";
import { logOf, member, sent, TestMember, voters } from "./member.ts";

const learners = ["l1", "l2", "l3", "l4", "l5"];
const configuration = { voters: voters("a", "b", "c").voters, learners: learners.map(member) };

/** Returns the receivers of AppendEntries in order, each with the number of entries. */
const receivers = (effects: readonly Effect[]) =>
  sent(effects, "AppendEntriesRequest").map(({ to, entries }) => `${to} ${entries.length}`);
const toLearners = (effects: readonly Effect[]) => receivers(effects).filter((to) => to.startsWith("l"));

/** Makes a leader that sends to two learners at one tick. All members have its whole log. */
function leader(): TestMember {
  const a = new TestMember("a", { currentTerm: 1, entries: logOf(configuration) }, { learnersPerTick: 2 });
  a.lead("b", "c");
  for (const other of ["b", "c", ...learners]) a.acknowledge(other, 2);
  return a;
}

/** Proposes an entry that is committed at once. */
function write(a: TestMember, id: number): readonly Effect[] {
  const effects = [...a.propose(id), ...a.persist()];
  return [...effects, ...a.acknowledge("b", a.raft.log.lastIndex), ...a.acknowledge("c", a.raft.log.lastIndex)];
}

describe("a leader with many learners", () => {
  test("tells all of them at once that it leads", () => {
    const a = new TestMember("a", { currentTerm: 1, entries: logOf(configuration) }, { learnersPerTick: 2 });
    a.lead("b", "c");
    expect(toLearners(a.effects)).toEqual(learners.map((id) => `${id} 1`));
  });

  test("sends entries and heartbeats to a few at each tick, in turn", () => {
    const a = leader();
    expect(toLearners(write(a, 1))).toEqual([]);
    expect(toLearners(a.wait(16))).toEqual(["l1 1", "l2 1"]);
    write(a, 2);
    expect(toLearners(a.wait(16))).toEqual(["l3 2", "l4 2"]);
    expect(toLearners(a.wait(16))).toEqual(["l5 2", "l1 1"]);
    for (const id of learners) a.acknowledge(id, id === "l2" ? 3 : 4);
    expect(toLearners(a.wait(16))).toEqual(["l2 1", "l3 0"]);
    expect(toLearners(a.wait(60))).toEqual(["l4 0", "l5 0"]);
  });

  test("includes the commit index", () => {
    const a = leader();
    write(a, 1);
    expect(sent(a.wait(16), "AppendEntriesRequest").find(({ to }) => to === "l1")).toMatchObject({ leaderCommit: 3 });
  });

  test("sends to a learner at once if somebody waits there", () => {
    const a = leader();
    write(a, 1);
    expect(receivers(a.step({ kind: "awaited", peer: "l4" }))).toEqual(["l4 1"]);
    expect(receivers(a.step({ kind: "awaited", peer: "l4" }))).toEqual([]);
  });

  test("asks no learner to confirm a read, and sends the entries to the learner that reads", () => {
    const a = leader();
    write(a, 1);
    const asked = a.receive({ kind: "ReadIndexRequest", from: "l4", term: 2, question: 7 });
    expect(receivers(asked)).toEqual(["b 0", "c 0"]);
    const answered = a.acknowledge("b", 3, 1);
    expect(receivers(answered)).toEqual(["l4 1"]);
    expect(sent(answered, "ReadIndexResponse")).toMatchObject([{ to: "l4", granted: true, index: 3 }]);
  });

  test("lets learners acknowledge only the round of a roll call", () => {
    const a = leader();
    const roundsAfterRead = (id: number): readonly number[] => {
      a.step({ kind: "read", ids: [id] });
      a.acknowledge("b", 2);
      return sent(a.wait(16), "AppendEntriesRequest").flatMap(({ to, round }) => (to.startsWith("l") ? round : []));
    };
    expect(roundsAfterRead(1)).toEqual([0, 0]);
    a.step({ kind: "roll-call" });
    expect(sent(a.wait(16), "AppendEntriesRequest").filter(({ round }) => round > 1)).toEqual([]);
    expect(roundsAfterRead(2)).toEqual([2, 2]);
    expect(roundsAfterRead(3)).toEqual([2, 2]);
  });

  test("sends the rest at once to a learner that lags", () => {
    const entries = logOf(configuration, 1, 1, 1);
    const options = { learnersPerTick: 2, maxAppendEntries: 1, maxInflightMessages: 1 };
    const a = new TestMember("a", { currentTerm: 1, entries }, options);
    a.lead("b", "c");
    a.receive({ kind: "AppendEntriesResponse", from: "l5", term: 2, success: false, matchIndex: 1, round: 0 });
    expect(receivers(a.acknowledge("l5", 2))).toEqual(["l5 1"]);
    expect(receivers(a.acknowledge("l5", 3))).toEqual(["l5 1"]);
  });

  test("assesses a learner by the entries of its latest turn, so that it can be promoted while others write", () => {
    const a = leader();
    write(a, 1);
    write(a, 2);
    expect(lagOf(a.raft, "l1")).toBe(0);
    a.wait(16);
    expect([lagOf(a.raft, "l1"), lagOf(a.raft, "l3")]).toEqual([2, 0]);
    a.acknowledge("l1", 4);
    write(a, 3);
    expect(lagOf(a.raft, "l1")).toBe(0);
  });
});

describe("a learner among many", () => {
  const asksAfter = (ms: number): boolean => {
    const a = new TestMember(
      "l1",
      { currentTerm: 1, entries: logOf(configuration) },
      { learnersPerTick: 1, electionTimeoutMs: 50 },
    );
    return sent(a.wait(ms), "RemovedNotice").length > 0;
  };

  test("waits for its turn before it asks whether it is still a member", () => {
    // Five turns of at most 20 ms, and an election timeout.
    expect(asksAfter(149)).toBe(false);
    expect(asksAfter(200)).toBe(true);
  });
});
