/** Which lines of other nodes may have their cause in the lines that a node has lost before a restart (row T4). */

import { expect, test } from "vitest";
import type { TraceHeader, TraceLine } from "../../../../../src/trace/event.ts";
import { Restarts } from "../../../../../src/checker/verify/gaps/restarts.ts";

const lineOf = (node: string, fields: object): TraceLine => ({ group: "meta", node, ...fields }) as TraceLine;

test("a node may have granted a pre-vote far above its own term, but not above the term that it has joined since", () => {
  const restarts = new Restarts([], []);
  restarts.add({ node: "a", incarnation: 2 } as TraceHeader, 100);
  restarts.note(lineOf("a", { event: "Restart", term: 2, votedFor: "", lastLogIndex: 9 }));
  const explains = (term: number, granted: boolean): boolean => {
    const answer = { event: "HandlePreVoteResponse", from: "a", messageTerm: term + 1, granted };
    return restarts.around(lineOf("b", answer), term).length > 0;
  };
  expect([explains(5, true), explains(5, false)]).toEqual([true, false]);
  for (const term of [5, 8]) restarts.note(lineOf("a", { event: "AcknowledgeRound", term }));
  expect([explains(5, true), explains(6, true)]).toEqual([true, false]);
});
