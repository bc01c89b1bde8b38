/**
 * Data with a flipped bit must never be returned: either the damage is detected, or it is in an unused part of a file.
 * `known-damage.test.ts` checks the cases that are not random.
 */

import { readFileSync } from "node:fs";
import { join } from "node:path";
import * as fc from "fast-check";
import { afterAll, beforeAll, describe, expect, it } from "vitest";

import { DamagedCopies, flip, segment } from "../../unit/log-store/damaged-copies.ts";

let copies: DamagedCopies;
beforeAll(async () => void (copies = await DamagedCopies.make()));
afterAll(() => copies.remove());

/** SQLite may drop its last transactions. The rows are then older, and the log must contain everything that follows. */
function mustGoBack(outcome: unknown): "harmless" {
  const { identity, groups } = outcome as {
    identity: unknown;
    groups: { applied: { index: number }; entries: { index: number }[]; rows: string[]; end: number }[];
  };
  expect(identity).toEqual((copies.expected as { identity: unknown }).identity);
  for (const { applied, entries, rows, end } of groups) {
    expect(rows).toContain(`["kv","n"] = ${applied.index / 2}`);
    expect([entries[0]?.index, end]).toEqual([applied.index + 1, 122]);
  }
  return "harmless";
}

describe("damage", () => {
  it("of one bit in the database", async () => {
    const size = readFileSync(join(copies.clean, "blixard.db")).length * 8;
    const counts = { noticed: 0, harmless: 0 };
    const bit = fc.nat({ max: size - 1 });
    // Half of the flips affect the headers of pages, which are few bytes but the most important ones.
    const head = fc
      .tuple(fc.nat({ max: size / 8 / 4096 - 1 }), fc.nat({ max: 16 * 8 - 1 }))
      .map(([page, at]) => page * 4096 * 8 + at);
    await fc.assert(
      fc.property(fc.oneof(bit, head), async (at) => {
        counts[copies.classify(await copies.readAfter(copies.clean, (copy) => flip(join(copy, "blixard.db"), at)))] +=
          1;
      }),
      { numRuns: 300 },
    );
    expect(counts.noticed).toBeGreaterThan(150);
  }, 300_000);

  it("of one bit in the database's write-ahead log", async () => {
    const size = readFileSync(join(copies.crashed, "blixard.db-wal")).length;
    const counts = { noticed: 0, harmless: 0 };
    await fc.assert(
      fc.property(fc.nat({ max: size * 8 - 1 }), async (at) => {
        const outcome = await copies.readAfter(copies.crashed, (copy) => flip(join(copy, "blixard.db-wal"), at));
        counts[typeof outcome === "string" ? copies.classify(outcome) : mustGoBack(outcome)] += 1;
      }),
      { numRuns: 60 },
    );
    expect(counts.noticed).toBeGreaterThan(40);
  }, 300_000);

  it("of one bit in the log, in its last record too", async () => {
    const last = fc.nat({ max: 600 * 8 }).map((bit) => copies.segmentEnd * 8 - 1 - bit);
    await fc.assert(
      fc.property(fc.oneof(fc.nat({ max: copies.segmentEnd * 8 - 1 }), last), async (at) => {
        const outcome = await copies.readAfter(copies.crashed, (copy) => flip(join(copy, segment), at));
        if (copies.covered.has(at >> 3)) expect(outcome).toBe("DATABASE_DAMAGED");
        else copies.classify(outcome);
      }),
      { numRuns: 150 },
    );
  }, 300_000);
});
