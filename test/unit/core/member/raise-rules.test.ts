/** When a leader may raise the level of the cluster. */

import { expect, test } from "vitest";
import { type MemberContact, nextRaiseStep } from "../../../../src/core/member/raise-rules.ts";
import { TestMember, logOf, member, voters } from "../raft/member.ts";

/** Makes the leader of term 2, with the voters `a` and `b` and the learner `c`. */
function leader(): TestMember {
  const configuration = { ...voters("a", "b"), learners: [member("c")] };
  const a = new TestMember("a", { currentTerm: 1, entries: logOf(configuration) });
  a.lead("b");
  a.acknowledge("b", 2);
  return a;
}

const ready: MemberContact = { program: { most: 3 }, lostMs: 0 };

/** Returns the next step of a raise to level 3 as text. `c` is what the leader knows about the learner. */
function next({ a = leader(), term = 2, c = ready, without = [] as string[], fenced = [] as string[] }): string {
  const step = nextRaiseStep(a.raft, { level: 3, without, term }, new Set(fenced), (id) => (id === "c" ? c : ready));
  if (step.kind === "refuse") return step.message;
  return step.kind === "fence" ? `fence ${step.members.map(({ id }) => id).join(" ")}` : "propose";
}

test("the level is proposed after the last member has confirmed the fence", () => {
  expect(next({})).toBe("fence a b c");
  expect(next({ fenced: ["a", "b"] })).toBe("fence c");
  expect(next({ fenced: ["a", "b", "c"] })).toBe("propose");
});

test.each([1, null])("a member that is offline (for %s ms) must be left out, and the leader never is", (lostMs) => {
  const c = { program: null, lostMs };
  expect(next({ c })).toMatch(/^c is offline/);
  expect(next({ c, without: ["a", "c"] })).toBe("fence a b");
});

test("a raise ends with the leadership or term in which it began, and waits for a change of members", () => {
  expect(next({ term: 1 })).toMatch(/not the leader/);
  const a = leader();
  a.step({ kind: "change", id: 1, change: { kind: "remove", id: "c" }, timeMs: 0 });
  expect(next({ a })).toMatch(/are being changed/);
  a.step({ kind: "disk-stalled" });
  expect(next({ a })).toMatch(/not the leader/);
});
