/** Only a member that has lost an acknowledged entry counts as rolled back (row M7). */

import { expect, test } from "vitest";
import { acknowledgedBy, hasForgotten } from "../../../../src/core/raft/forgotten.ts";
import { TestMember, logOf, voters } from "./member.ts";

const all = voters("a", "b", "c");
const withLog = (currentTerm: number, ...terms: readonly number[]) =>
  new TestMember("b", { currentTerm, entries: logOf(all, ...terms) }).raft;

test("a leader asks only about what the member has acknowledged in its term", () => {
  const leader = new TestMember("a", { currentTerm: 2, entries: logOf(all, 1, 2) });
  expect(acknowledgedBy(leader.raft, "b")).toBeNull();
  leader.lead("b");
  expect(acknowledgedBy(leader.raft, "c")).toBeNull();
  leader.acknowledge("c", 4);
  expect(acknowledgedBy(leader.raft, "c")).toEqual({ term: 3, index: 4, entryTerm: 3 });
});

test.each([
  ["has the entry", withLog(3, 1, 2, 3), false],
  ["has later entries, so that the question is late", withLog(3, 1, 2, 3, 3), false],
  ["has lost the entry to the leader of a later term", withLog(4, 1), false],
  ["lacks the entry", withLog(3, 1, 2), true],
  ["has another entry there", withLog(3, 1, 2, 2), true],
  ["is back in an earlier term", withLog(2, 1, 2, 2, 2), true],
])("a member that %s", (_what, member, isForgotten) => {
  expect(hasForgotten(member, { term: 3, index: 4, entryTerm: 3 })).toBe(isForgotten);
});
