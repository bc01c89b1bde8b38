/** Mistakes about shards and about batches over them. Each must violate an invariant of `spec/Shards.tla`. */

import { expect, test } from "vitest";
import { exploreShards, violationOf } from "./seeded-raft.ts";

const mistakes: Record<string, readonly [from: string, to: string, law: string]> = {
  "the sessions are not copied": ["With(had, g, state.had)", "With(had, g, {})", "AppliedOnce"],
  "a shard is founded before its parent has given the keys away": [
    "    /\\ share[p].count >= claims[g].shard\n",
    "",
    "OneHome",
  ],
  "the parent still answers reads": [
    "MayRead(g, k)  == g \\in opened /\\ Has(g, k)",
    "MayRead(g, k)  == g \\in opened /\\ (Has(g, k) \\/ g = Meta)",
    "ReadsAreFresh",
  ],
  "keys are dropped before their shard is open": ["    /\\ s <= Count\n", "", "NothingLost"],
  "the group of a second founder is opened": [
    "g \\in founding /\\ g \\in Founded",
    "g \\in Founded \\ opened",
    "OneHome",
  ],
  "a batch is committed before all shards have locked": [
    "\\A k \\in batch[b].keys : Home(k) # Nobody /\\ <<k, b>>",
    "\\E k \\in batch[b].keys : Home(k) # Nobody /\\ <<k, b>>",
    "ReadsAreFresh",
  ],
  "only the shards that have locked get the outcome": [
    "/\\ b \\in over[Home(k)]",
    "/\\ <<k, b>> \\notin locks[Home(k)]",
    "NoLockForEver",
  ],
  "keys leave while they are locked": [
    "    /\\ \\A lock \\in locks[p] : ShardOf(lock[1][1], s) # s\n",
    "",
    "AllOrNothing",
  ],
  "a recovered shard is opened without the batches that it has missed": [
    "    /\\ IsRecovery(g) => HasCaughtUp(g)\n",
    "",
    "ReadsAreFresh",
  ],
  "a recovery keeps a shard that was founded from lost entries": [
    "claims[g].shard \\in (1..Count) \\ {s}",
    "claims[g].shard # s",
    "OneHome",
  ],
  "a lock is sent to a shard that was opened after the decision": [
    'IF batch[b].is = "begun" THEN opened ELSE batch[b].asked',
    "opened",
    "NoLockForEver",
  ],
};

test.each(Object.entries(mistakes))("%s", (_what, [from, to, invariant]) => {
  expect(violationOf(exploreShards({ file: "Shards", from, to }))).toBe(invariant);
});

test("batches with a common key are written in the order of their ids, but only because the later one waits", () => {
  const bounds = { MaxClaims: 2, MaxBatches: 2 };
  const result = exploreShards(undefined, bounds);
  expect([result.complete, result.violation]).toEqual([true, undefined]);
  const planted = { file: "Shards", from: "batch[a].keys \\cap batch[b].keys = {}", to: "TRUE" } as const;
  expect(violationOf(exploreShards(planted, bounds))).toBe("BatchesAreInOrder");
});
