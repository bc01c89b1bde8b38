import { expect, test } from "vitest";
import { checkCandidates, checkerAction } from "../../../../src/daemon/traces/checker-choice.ts";
import type { Member } from "../../../../src/core/raft/configuration.ts";

const members = (ids: string): readonly Member[] => [...ids].map((id) => ({ id, name: id, address: "" }));

test.each([
  ["cab", "", "a", "bc"],
  ["a", "", "a", "a"],
  ["b", "ca", "b", "ac"],
  ["edc", "bfa", "d", "ceab"],
])("voters %s, learners %s, leader %s: the candidates are %s", (voters, learners, leader, expected) => {
  expect(checkCandidates({ voters: members(voters), learners: members(learners) }, leader).join("")).toBe(expected);
});

test.each([
  [0, [], 0, "run"],
  [-1, [], 9, "stop"],
  [1, ["following"], 9, "stop"],
  [2, [null, "violation"], 9, "stop"],
  [1, ["starting"], 9, "keep"],
  [1, [null], 0, "wait"],
  [1, ["failed"], 1, "run"],
  [2, [null, null], 1, "wait"],
  [2, [null, null], 2, "run"],
])("rank %i after %j with %i misses: %s", (rank, before, misses, expected) => {
  expect(checkerAction({ rank, before, misses })).toBe(expected);
});
