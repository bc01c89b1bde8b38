/** How a request reaches a shard. */

import { expect, test } from "vitest";
import { limitOf } from "../../../../../src/core/loops/shards/shard-calls.ts";

test("a write is not repeated while its leader only takes long; a read, or a write without a leader, is", () => {
  const withLeader = (leader: string | null) => ({ groupMember: { raft: { leader } } }) as never;
  const limits = (kind: "submit" | "get") =>
    [withLeader("n1"), withLeader(null), undefined].map((local) => limitOf({ kind }, local, 10_000));
  expect(limits("submit")).toEqual([10_000, 2_000, 6_000]);
  expect(limits("get")).toEqual([2_000, 2_000, 2_000]);
});
