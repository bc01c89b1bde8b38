/** The resync of a replica in its place. Each mistake must violate an invariant of `spec/Resync.tla`. */

import { expect, test } from "vitest";
import { exploreInstance } from "./seeded-raft.ts";

const start = "used = Nothing /\\ IsWhole\n    /\\ used' = copy";

const mistakes: Record<string, readonly [from: string, to: string, law: string]> = {
  "a mixture is started": [start, start.replace("IsWhole", "(mark \\/ IsWhole)"), "NoMixtureStarts"],
  "a patch is applied before it was durable": [
    "durablePatch' = patch /\\",
    "durablePatch' = durablePatch /\\",
    "Recoverable",
  ],
  "a patch is applied before its mark was durable": [
    "durableMark' = mark /\\ step' = IF",
    "durableMark' = FALSE /\\ step' = IF",
    "Recoverable",
  ],
  "a patch is committed before all of it has arrived": [" /\\ patch = wanted", "", "Recoverable"],
  "the mark is removed before the copy is durable": [
    "durableCopy' = copy /\\ step'",
    "durableCopy' = durableCopy /\\ step'",
    "Recoverable|MarksSuffice",
  ],
  "a copy is compared before it is durable": [
    "    /\\ durableCopy' = copy\n",
    "    /\\ durableCopy' = durableCopy\n",
    "Recoverable|MarksSuffice",
  ],
  "a guest starts before the removal of the mark is durable": [
    start,
    start.replace("IsWhole", "~mark"),
    "NoPatchReturns",
  ],
  "the file of a snapshot is patched": ['"received" /\\ kept = Nothing', '"received"', "SnapshotStays"],
  "the owner forgets what the guest has written during the round": ["marked' = recent", "marked' = {}", "MarksSuffice"],
  "the owner forgets blocks without an answer": ['isAsked /\\ step = "idle"', 'step = "idle"', "MarksSuffice"],
};

test("no kill or power cut leaves a mixture", { timeout: 900_000 }, () => {
  const result = exploreInstance("MCResync");
  expect([result.violation, result.complete]).toEqual([undefined, true]);
  expect(result.distinct).toBeGreaterThan(1_000);
});

test.each(Object.entries(mistakes))("%s", { timeout: 900_000 }, (_what, [from, to, invariant]) => {
  expect(exploreInstance("MCResync", { file: "Resync", from, to }).violation).toMatchObject({
    name: expect.stringMatching(invariant),
  });
});
