/** Positions of watches, and listings over several shards. */

import * as fc from "fast-check";
import { expect, test } from "vitest";
import { UserError } from "../../../../../src/base/errors.ts";
import { mergedListing } from "../../../../../src/core/loops/shards/merged-listing.ts";
import { parsePosition, positionText } from "../../../../../src/core/loops/shards/position.ts";

test("a position is read as it was written", async () => {
  const pairs = fc.array(fc.tuple(fc.nat(16), fc.integer({ min: 0, max: 10 ** 14 })), { minLength: 1 });
  await fc.assert(
    fc.property(pairs, (all) => void expect(parsePosition(positionText(new Map(all)))).toEqual(new Map(all))),
  );
});

test("any other text is refused, or is a position", async () => {
  for (const text of ["7", "17:1", "1:1,1:2", "1:-1", "1:1,", " 1:1", "1:1\n"])
    expect(() => parsePosition(text)).toThrow(UserError);
  await fc.assert(
    fc.property(fc.stringMatching(/^[0-9:,x]{0,9}$/), (text) => {
      try {
        expect([...parsePosition(text)].flat().every(Number.isSafeInteger)).toBe(true);
      } catch (error) {
        expect(error).toMatchObject({ code: "INVALID_ARGUMENT" });
      }
    }),
  );
});

test("the pages of a listing have every key of all shards once and in order, however short the pages of shards are", async () => {
  const keys = fc.uniqueArray(fc.tuple(fc.stringMatching(/^\/[a-d]{1,3}$/), fc.nat(2)), { selector: ([key]) => key });
  await fc.assert(
    fc.property(keys, fc.integer({ min: 1, max: 5 }), fc.integer({ min: 1, max: 5 }), (all, ofShard, limit) => {
      const sorted = all.toSorted(([one], [other]) => (one < other ? -1 : 1));
      const listed: string[] = [];
      for (let more = true; more;) {
        const pages = [0, 1, 2].map((at) => {
          const rest = sorted.filter(([key, shard]) => shard === at && key > (listed.at(-1) ?? ""));
          const records = rest
            .slice(0, ofShard)
            .map(([key]) => ({ key, value: "", version: 1, createdIndex: 1, changedIndex: 1 }));
          return { shard: at + 1, records, more: rest.length > ofShard, freshness: { appliedIndex: 7 + at } };
        });
        const page = mergedListing(pages, { limit, bytes: Infinity });
        expect([page.records.length <= limit, page.position]).toEqual([true, "1:7,2:8,3:9"]);
        listed.push(...page.records.map(({ key }) => key));
        ({ more } = page);
      }
      expect(listed).toEqual(sorted.map(([key]) => key));
    }),
  );
});
