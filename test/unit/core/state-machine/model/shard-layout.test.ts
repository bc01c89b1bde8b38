/** Which shard has a key (row G2). */

import * as fc from "fast-check";
import { expect, test } from "vitest";
import {
  groupIdOf,
  groupName,
  parentOf,
  shardOf,
  shardsUnder,
} from "../../../../../src/core/state-machine/model/kv/shard-layout.ts";

const segment = fc.stringMatching(/^[a-zé0-9]{1,6}$/);
const key = fc.array(segment, { minLength: 1, maxLength: 4 }).map((segments) => `/${segments.join("/")}`);
const layout = fc.record({ count: fc.integer({ min: 0, max: 15 }), depth: fc.integer({ min: 1, max: 3 }) });

test("a further shard takes keys only from its parent, and nothing else moves", async () => {
  await fc.assert(
    fc.property(key, layout, (one, { count, depth }) => {
      const before = shardOf(one, { count, depth });
      const after = shardOf(one, { count: count + 1, depth });
      if (after !== before) expect([before, after]).toEqual([parentOf(count + 1), count + 1]);
    }),
    { numRuns: 2_000 },
  );
});

test("each shard has at least half of its fair share, and a further one takes no more than a fair share", () => {
  const keys = Array.from({ length: 16_000 }, (_, at) => `/tenant-${at}/key`);
  for (let count = 2; count <= 16; count++) {
    const sizes = Array.from({ length: count }, () => 0);
    for (const one of keys) sizes[shardOf(one, { count, depth: 1 }) - 1]! += 1;
    expect(Math.min(...sizes)).toBeGreaterThan(keys.length / count / 2);
    expect(sizes.at(-1)).toBeLessThan((1.1 * keys.length) / count);
  }
});

test("every key under a prefix is in one of the shards of that prefix", async () => {
  await fc.assert(
    fc.property(key, fc.nat(), layout, (one, length, how) => {
      expect(shardsUnder(one.slice(0, length % (one.length + 1)), how)).toContain(shardOf(one, how));
    }),
    { numRuns: 2_000 },
  );
});

test("a directory is in one shard, at the chosen depth", () => {
  expect(shardsUnder("/config/", { count: 16, depth: 1 })).toHaveLength(1);
  expect(shardsUnder("/config", { count: 16, depth: 1 })).toHaveLength(16);
  expect(shardsUnder("/services/", { count: 4, depth: 2 })).toHaveLength(4);
  expect(shardsUnder("/services/web/", { count: 4, depth: 2 })).toHaveLength(1);
});

test("the shards of keys never change between releases", () => {
  const shards = ["/config/colour", "/config", "/é/x", "/services/web"].map((one) =>
    shardOf(one, { count: 16, depth: 1 }),
  );
  expect(shards).toMatchInlineSnapshot(`
    [
      5,
      5,
      15,
      13,
    ]
  `);
});

test("the id of a group has its name", () => {
  expect([groupName(groupIdOf(12, 345)), groupName("meta")]).toEqual(["shard-12", "meta"]);
});
