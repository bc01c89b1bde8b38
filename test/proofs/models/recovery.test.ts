/** The choice of a disk after a recovery: the model holds, and each mistake breaks a law (row O7). */

import { expect, test } from "vitest";
import { exploreInstance } from "./seeded-raft.ts";

const mistakes: Record<string, readonly [from: string, to: string, law: string]> = {
  "the VM starts before all survivors have joined": ["== {survivors}", "== SUBSET survivors", "StartsFromNewest"],
  "a disk that was rolled back counts": [" /\\ m # rolled}", "}", "StartsFromNewest"],
  "any log that names the owner is enough": ["== w.last < v.sure", "== TRUE", "StartsFromNewest|OwnerStarts"],
  "an uncommitted move counts as sure": ["sure |-> 0]", "sure |-> known[m] + 1]", "StartsFromNewest"],
  "an exclusion is ignored": [" /\\ \\A w \\in views : Agrees(w, v.entry)", "", "StartsFromNewest"],
  "a pool without its log disputes nothing": ["IF data[m] = 0 THEN {}", "IF TRUE THEN {}", "StartsFromNewest"],
  "a log that lacks a move keeps the VM waiting": ["== w.last < v.sure", "== FALSE", "OwnerStarts"],
};

test("MCRecovery holds", { timeout: 900_000 }, () => {
  const result = exploreInstance("MCRecovery", undefined, {});
  expect([result.violation, result.complete]).toEqual([undefined, true]);
  expect(result.distinct).toBeGreaterThan(1_000);
});

test.each(Object.entries(mistakes))("%s", { timeout: 900_000 }, (_what, [from, to, invariant]) => {
  expect(exploreInstance("MCRecovery", { file: "Recovery", from, to }).violation).toMatchObject({
    name: expect.stringMatching(invariant),
  });
});
