/** Where a watch of keys in shards begins. */

import { expect, test } from "vitest";
import { getShard } from "../../../../src/core/state-machine/state/shards.ts";
import { firstCursors } from "../../../../src/daemon/shards/shard-watch.ts";
import { keyIn, ShardedLogs } from "../../core/state-machine/sharded-logs.ts";

const { state } = new ShardedLogs().split(3).meta;
const third = keyIn(1, 1, 3).replace(/k$/, "");
const cursors = (prefix: string, since: number | null, position = "") => [
  ...firstCursors(state, prefix, since, position),
];

test("an index inside one directory leads to the group that had the keys then", () => {
  const [first, last] = [1, 3].map((shard) => getShard(state, shard)!.indexes!.parted) as [number, number];
  expect([first - 1, first, last - 1, last].map((since) => cursors(third, since)[0]![0])).toEqual([0, 1, 1, 3]);
  expect(() => cursors(third.slice(0, -1), last)).toThrow(/several shards/);
});

test("the position of more keys serves for one directory, with the index of its shard", () => {
  expect(cursors(third, null, "1:900,2:70,3:80")).toEqual([[3, 80]]);
  expect(cursors(third, null, "1:9,2:70")).toEqual([[1, 9]]);
});

test("a position that lacks a shard of the prefix, or names one that does not exist, is refused", () => {
  expect(cursors("/", null, "1:9")).toEqual([[1, 9]]);
  for (const [prefix, position] of [
    ["/", "2:70,3:80"],
    [third, "2:70"],
    ["/", "1:9,4:9"],
  ])
    expect(() => cursors(prefix!, null, position)).toThrow(/does not fit/);
});

test("an index from the time when one group had all keys serves for all of them", () => {
  const [first, second] = [1, 2].map((shard) => getShard(state, shard)!.indexes!.parted) as [number, number];
  for (const since of [0, first - 1]) expect(cursors("/", since)).toEqual([[0, since]]);
  for (const since of [first, second]) expect(cursors("/", since)).toEqual([[1, since]]);
  expect(() => cursors("/", second + 1)).toThrow(/several shards/);
});
