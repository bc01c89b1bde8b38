/** Entries that a leader appends by itself have the time at which it does so. */

import { expect, test } from "vitest";
import { eventsAfter } from "../../../../src/core/state-machine/state/events.ts";
import { member } from "../raft/member.ts";
import { LoneNode } from "./lone-node.ts";

function founded(level: number): LoneNode {
  const node = new LoneNode();
  node.groupMember.handle({ kind: "bootstrap", member: member("a"), timeMs: 5 }, node.nowMs);
  node.becomeLeader();
  node.run(1, { kind: "cluster-init", clusterId: "c", level });
  return node;
}

/** Restarts the node before it has written its rows, and returns the time of its next election. */
function electionMs(node: LoneNode): number | undefined {
  node.start(1).dateOwnEntries(() => 9_000_000);
  node.becomeLeader();
  return eventsAfter(node.groupMember.state, 0, Infinity).events.findLast(({ kind }) => kind === "leader")?.timeMs;
}

test("an election has its own time from level 7 on", () => {
  expect(electionMs(founded(7))).toBe(9_000_000);
  expect(electionMs(founded(6))).toBeLessThanOrEqual(5);
});

test("the listener runs after each entry with events", () => {
  const node = founded(7);
  const indexes: number[] = [];
  node.groupMember.onEvents(() => indexes.push(node.groupMember.appliedIndex));
  node.run(2, { kind: "kv-put", key: "/a", value: "1" });
  node.run(3, { kind: "access", what: "node-reload", subject: "a", node: "a" });
  expect(indexes).toEqual([node.groupMember.appliedIndex]);
});
