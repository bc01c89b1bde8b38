/** An idle node needs few ticks. The simulator checks that the others have no effect (`src/sim/node/node.ts`). */

import { expect, test } from "vitest";
import { nextTickMs } from "../../../../src/core/raft/next-tick.ts";
import { logOf, member, TestMember, voters } from "./member.ts";

/** Makes a leader of three voters that have its whole log and know that it is committed. */
function idleLeader(configuration = voters("a", "b", "c")): TestMember {
  const a = new TestMember("a", { currentTerm: 1, entries: logOf(configuration) });
  a.lead("b", "c");
  a.acknowledge("b", 2);
  a.acknowledge("c", 2);
  a.wait(60);
  return a;
}

test("an idle leader needs a tick for its next heartbeat", () => {
  const a = idleLeader();
  expect(nextTickMs(a.raft)).toBe(a.nowMs + 50);
});

test("a leader needs every tick while a voter lacks an entry", () => {
  const a = idleLeader();
  a.propose(1);
  a.persist();
  a.acknowledge("b", 3);
  expect(a.raft.commitIndex).toBe(3);
  expect(nextTickMs(a.raft)).toBe(-Infinity);
  a.wait(16);
  a.acknowledge("c", 3);
  expect(nextTickMs(a.raft)).toBeGreaterThan(a.nowMs);
});

test("a leader needs every tick while it observes the preferred voter", () => {
  const a = idleLeader({ voters: [member("a"), { ...member("b"), preferred: true }, member("c")], learners: [] });
  expect(nextTickMs(a.raft)).toBe(-Infinity);
});

test("an idle follower needs a tick when it should campaign, also if that time changes", () => {
  const b = new TestMember("b", { currentTerm: 1, entries: logOf(voters("a", "b", "c")) });
  const heartbeat = { term: 1, prevLogIndex: 1, prevLogTerm: 1, entries: [], leaderCommit: 1, round: 0 };
  b.receive({ kind: "AppendEntriesRequest", from: "a", ...heartbeat });
  expect(nextTickMs(b.raft)).toBeGreaterThanOrEqual(b.nowMs + 300);
  b.step({ kind: "gone", peer: "a" });
  expect(nextTickMs(b.raft)).toBeLessThan(b.nowMs + 100);
});
