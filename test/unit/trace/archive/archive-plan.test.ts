/** A voter keeps the newest files of the other nodes, and one checkpoint a day. */

import { expect, test } from "vitest";
import { type ArchiveRules, missingFiles, surplusFiles } from "../../../../src/trace/archive/archive-plan.ts";
import { checkpoint, dayMs, trace } from "./offers.ts";

const rules: ArchiveRules = { self: "a", nowMs: 10 * dayMs, retentionMs: 400 * dayMs, archiveBytes: 1000 };

test("it fetches the files of other nodes that it lacks, the newest first, and never its own", () => {
  const [kept, fresh, former] = [trace("a", "b", 1), trace("b", "b", 2), trace("b", "x", 3)];
  const traces = [trace("a", "a", 1), trace("b", "a", 1), trace("b", "b", 1), kept, fresh, former];
  expect(missingFiles({ traces, checkpoints: [] }, rules)).toEqual([[former], [fresh]]);
  expect(surplusFiles({ traces, checkpoints: [] }, rules)).toEqual([]);
});

test("a longer copy replaces a shorter one, but only when it has arrived", () => {
  const [short, longer, whole] = [
    trace("a", "x", 1, { lastSeq: 5 }),
    trace("c", "x", 1, { lastSeq: 9 }),
    trace("b", "x", 1),
  ];
  const offers = { traces: [short, trace("d", "x", 1, { lastSeq: 5 }), longer, whole], checkpoints: [] };
  expect(missingFiles(offers, rules)).toEqual([[whole, longer]]);
  expect(surplusFiles(offers, rules)).toEqual([]);
  expect(surplusFiles({ ...offers, traces: [short, trace("a", "x", 1)] }, rules)).toEqual([short]);
});

test.each([
  ["the retention", { retentionMs: 7.5 * dayMs }],
  ["the budget", { archiveBytes: 25 }],
])("files beyond %s are removed, the oldest first, and not fetched again", (_what, limit) => {
  const kept = [1, 2, 3, 4].map((part) => trace("a", "x", part));
  const others = [1, 2, 3, 4].map((part) => trace("b", "x", part));
  const limited = { ...rules, ...limit };
  expect(surplusFiles({ traces: kept, checkpoints: [] }, limited)).toEqual(kept.slice(0, 2));
  expect(missingFiles({ traces: [...kept.slice(2), ...others], checkpoints: [] }, limited)).toEqual([]);
});

test("it keeps the last checkpoint of each day", () => {
  const [morning, evening, next] = [checkpoint("a", "1", 3.2), checkpoint("b", "2", 3.9), checkpoint("b", "3", 4.1)];
  expect(missingFiles({ traces: [], checkpoints: [morning, evening, next] }, rules)).toEqual([[next], [evening]]);
  const kept = [morning, checkpoint("a", "2", 3.9), checkpoint("a", "3", 4.1)];
  expect(surplusFiles({ traces: [], checkpoints: kept }, rules)).toEqual([morning]);
});
