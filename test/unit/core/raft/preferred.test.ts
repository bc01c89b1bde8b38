/** A preferred leader: a voter that should lead whenever it can (row M11). */

import { expect, test } from "vitest";
import type { Configuration } from "../../../../src/core/raft/configuration.ts";
import { configurationInForce } from "../../../../src/core/raft/state.ts";
import { kinds, logOf, member, sent, TestMember, voters } from "./member.ts";

const [a, b, c] = voters("a", "b", "c").voters as [
  ReturnType<typeof member>,
  ReturnType<typeof member>,
  ReturnType<typeof member>,
];
const preferring: Configuration = { voters: [a, { ...b, preferred: true }, c], learners: [] };
const timeoutMs = 300;

function leader(configuration = preferring): TestMember {
  const node = new TestMember("a", { currentTerm: 1, entries: logOf(configuration) });
  node.lead("b", "c");
  for (const id of ["b", "c"]) node.acknowledge(id, 2);
  return node;
}

/**
 * Advances the time by `timeouts` election timeouts, in which the nodes `answering` respond. Returns the messages that
 * transfer the leadership.
 */
function pass(node: TestMember, timeouts: number, ...answering: readonly string[]): readonly { readonly to: string }[] {
  const handed: { readonly to: string }[] = [];
  for (let ms = 0; ms < timeouts * timeoutMs; ms += 50) {
    handed.push(...sent(node.wait(50), "TimeoutNowRequest"));
    for (const id of answering) if (node.raft.role === "Leader") node.acknowledge(id, node.raft.log.lastIndex);
  }
  return handed;
}

test("leadership is transferred to the preferred voter after it has been active and up to date for a while", () => {
  const node = leader();
  expect(pass(node, 9, "b", "c")).toEqual([]);
  expect(pass(node, 2, "b", "c")).toMatchObject([{ to: "b" }]);
});

test("leadership is not transferred to a silent voter, nor to one that lags", () => {
  expect(pass(leader(), 40, "c")).toEqual([]);
  const node = leader();
  node.propose(...Array.from({ length: 400 }, (_, at) => at + 1));
  for (let ms = 0; ms < 40 * timeoutMs; ms += 50) {
    expect(sent(node.wait(50), "TimeoutNowRequest")).toEqual([]);
    node.acknowledge("b", 100);
    node.acknowledge("c", 402);
  }
});

test("the wait begins again after each interruption", () => {
  const node = leader();
  expect(pass(node, 9, "b", "c")).toEqual([]);
  expect(pass(node, 2, "c")).toEqual([]);
  expect(pass(node, 9, "b", "c")).toEqual([]);
  expect(pass(node, 2, "b", "c")).toMatchObject([{ to: "b" }]);
});

test("after short terms of the preferred voter, transfers become rarer", () => {
  const node = leader();
  const count = pass(node, 700, "b", "c").length;
  // The preferred node never takes over. The pause between attempts doubles: 10, 20, 40, 80, 160, 320 election
  // timeouts.
  expect(count).toBeGreaterThanOrEqual(4);
  expect(count).toBeLessThanOrEqual(7);
});

test("there is no transfer during a membership change, nor by the preferred voter itself", () => {
  const joint: Configuration = { voters: [a, { ...b, preferred: true }], learners: [], outgoing: [a, b, c] };
  const node = new TestMember("a", { currentTerm: 1, entries: logOf(joint) });
  node.lead("b", "c");
  expect(pass(node, 30, "b")).toEqual([]);
  const own: Configuration = { voters: [{ ...a, preferred: true }, b, c], learners: [] };
  expect(pass(leader(own), 30, "b", "c")).toEqual([]);
});

test("the preference is an entry of the log, for one voter at a time", () => {
  const node = leader();
  const prefer = (id: string | null) => node.step({ kind: "change", id: 9, change: { kind: "prefer", id }, timeMs: 0 });
  expect(kinds(prefer("c"))).toContain("trace ChangeConfiguration");
  const marked = () =>
    configurationInForce(node.raft)
      .configuration.voters.filter(({ preferred }) => preferred === true)
      .map(({ id }) => id);
  expect(marked()).toEqual(["c"]);
  node.persist();
  node.acknowledge("b", 3);
  prefer(null);
  expect(marked()).toEqual([]);
  node.persist();
  node.acknowledge("b", 4);
  expect(prefer("x")).toMatchObject([{ kind: "refused", refusal: { code: "NOT_FOUND" } }]);
});
