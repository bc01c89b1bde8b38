/** The traces of a period begin before it and end after it, and each missing line is in a gap. */

import { expect, test } from "vitest";
import { checkpointsBefore, clockAfter, gapsOf } from "../../../../src/trace/archive/period-bounds.ts";
import { checkpoint, dayMs, trace } from "./offers.ts";

test("a period begins at the latest checkpoint before it", () => {
  const checkpoints = [
    checkpoint("a", "1", 1),
    checkpoint("a", "2", 3.1),
    checkpoint("b", "2", 2.9),
    checkpoint("a", "3", 4),
  ];
  const found = checkpointsBefore({ traces: [], checkpoints }, 3 * dayMs);
  expect(found.map(([{ hash }]) => hash[0])).toEqual(["2", "1"]);
});

test("a period ends when each member has closed the file that it was writing at its end", () => {
  const of = (node: string, parts: readonly number[]) => parts.map((part) => trace(node, node, part));
  const clock = (traces: ReturnType<typeof of>, day: number, members = ["a", "b"]): number =>
    clockAfter({ traces, checkpoints: [] }, day * dayMs, members);
  expect(clock([...of("a", [1, 2, 3, 4]), ...of("b", [1, 2, 3, 4])], 1.5)).toBe(2999);
  expect(clock([...of("a", [1, 2, 3, 4]), ...of("b", [1, 3, 4])], 1.5)).toBe(3999);
  expect(clock([...of("a", [1, 2, 3, 4]), ...of("b", [1, 2])], 1.5)).toBe(Infinity);
  expect(clock(of("a", [1, 2, 3]), 1.5)).toBe(Infinity);
  // A former member writes no further file.
  expect(clock([...of("a", [1, 2, 3, 4]), ...of("x", [1])], 1.5, ["a"])).toBe(2999);
  expect(clock([...of("a", [1, 2, 3, 4]), ...of("x", [1, 2])], 1.5, ["a"])).toBe(Infinity);
});

const file = (firstSeq: number, lastSeq: number) => ({ firstSeq, lastSeq, lastClock: lastSeq * 10 });
const whole = { node: "a", before: { seq: 0, clock: 0 }, nextSeq: undefined, whyUnfinished: undefined };

test.each([
  ["none", { files: [file(1, 5), file(6, 9)] }, []],
  ["the beginning", { files: [file(6, 9)] }, [[1, 5]]],
  ["the beginning, after a checkpoint", { files: [file(6, 9)], before: { seq: 3, clock: 30 } }, [[4, 5]]],
  ["none, after a checkpoint", { files: [file(6, 9)], before: { seq: 7, clock: 70 } }, []],
  ["the middle", { files: [file(1, 3), file(6, 9)] }, [[4, 5]]],
  ["the end", { files: [file(1, 5)], whyUnfinished: "dead" }, [[6, null]]],
  ["all", { files: [], whyUnfinished: "dead" }, [[1, null]]],
  ["the end, before a later file", { files: [file(1, 5)], nextSeq: 12, whyUnfinished: "dead" }, [[6, 11]]],
  ["none, because the end is after the period", { files: [file(1, 10)], whyUnfinished: "dead" }, []],
])("missing lines: %s", (_what, extent, expected) => {
  expect(gapsOf({ ...whole, ...extent }, 100).map(({ fromSeq, toSeq }) => [fromSeq, toSeq])).toEqual(expected);
});
