/** The traces of a running cluster are read up to a clock at which they fit together. */

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import { openRun } from "../../../../src/trace/reading/merge.ts";
import { commonClock, traceEnds } from "../../../../src/trace/reading/trace-ends.ts";
import { findRuns, groupByNode } from "../../../../src/trace/reading/trace-files.ts";
import { openTraceWriter } from "../../../../src/trace/writing/writer.ts";
import type { TraceWriter } from "../../../../src/trace/writing/writer-contract.ts";

let root: string;
let writers: readonly TraceWriter[];

beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), "blixard-clock-"));
  writers = ["n1", "n2", "n3"].map((node) => {
    const fixed = { cluster: "c-1", incarnation: 1, version: "0.1.0", timeMs: 5, rotateBytes: 700 };
    return openTraceWriter({ directory: join(root, node), node, name: node, ...fixed });
  });
});
afterEach(() => {
  for (const writer of writers) writer.close();
  rmSync(root, { recursive: true, force: true });
});

function write(index: number, lines: number): void {
  const writer = writers[index]!;
  for (let at = 0; at < lines; at++)
    writer.append("meta", { event: "Persist", count: 1, term: 1, role: "Leader", lastLogIndex: 1, commitIndex: 0 });
  writer.flush();
}

test("the growing trace that ends first limits the check, and complete traces do not", () => {
  write(0, 1);
  write(1, 3);
  write(2, 2);
  const ends = traceEnds(groupByNode(findRuns([root])[0]!, false, () => {}));
  expect(ends.map(({ clock }) => clock)).toEqual([2, 4, 3]);
  expect(commonClock(ends)).toBe(Infinity);
  write(1, 1);
  expect(commonClock(ends)).toBe(4);
  write(2, 1);
  expect(commonClock(ends)).toBe(3);
});

test("a trace that continues in another file counts as growing", () => {
  write(0, 3);
  const ends = traceEnds(groupByNode(findRuns([root])[0]!, false, () => {}));
  write(0, 3);
  expect(commonClock(ends)).toBe(4);
});

test("lines that are appended during a check are left out", () => {
  for (const index of [0, 1, 2]) write(index, 1);
  const options = { schema: true, allowTorn: false, allowGrowth: true, warn: () => {} };
  const { lines } = openRun(findRuns([root])[0]!, options);
  write(1, 1);
  expect([...lines].map(({ line }) => `${line.node} ${line.seq}`).filter((text) => text.startsWith("n2"))).toEqual([
    "n2 1",
    "n2 2",
  ]);
});
