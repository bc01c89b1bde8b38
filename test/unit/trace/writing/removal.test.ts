/** The oldest trace files are removed when the traces reach their budget (row T4). */

import { createHash } from "node:crypto";
import {
  appendFileSync,
  copyFileSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  utimesSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { gzipSync } from "node:zlib";
import { afterEach, beforeEach, expect, test } from "vitest";
import { traceSizes } from "../../../../src/trace/writing/budget.ts";
import { openRun } from "../../../../src/trace/reading/merge.ts";
import { removeOldFiles, storedBytes } from "../../../../src/trace/writing/removal.ts";
import { lastRemoved } from "../../../../src/trace/writing/removed-files.ts";
import { findRuns } from "../../../../src/trace/reading/trace-files.ts";
import { TraceUpkeep, type UpkeepReport } from "../../../../src/trace/writing/upkeep.ts";
import { openTraceWriter } from "../../../../src/trace/writing/writer.ts";
import { eventually } from "../../../system/support/eventually.ts";

let directory: string;
beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), "blixard-removal-"));
});
afterEach(() => rmSync(directory, { recursive: true, force: true }));

const fixed = { node: "n1", name: "n1", cluster: "c-1", version: "0.1.0", rotateBytes: 450, timeMs: 5 };

/** Writes `lines` lines, three to each file. */
function write(lines: number, upkeep?: TraceUpkeep): void {
  const writer = openTraceWriter({ directory, incarnation: 1, ...fixed, ...(upkeep === undefined ? {} : { upkeep }) });
  for (let at = 0; at < lines; at++) {
    writer.append("meta", { event: "Persist", count: 1, term: 1, role: "Leader", lastLogIndex: 1, commitIndex: 0 });
    writer.flush();
  }
  writer.close();
}

const names = (): string[] =>
  readdirSync(directory)
    .filter((name) => name.startsWith("trace-"))
    .sort();
const path = (part: number): string => join(directory, `trace-000001-000${part}.jsonl`);
const open = { incarnation: 1, part: 5 };
const read = (allowRemoved = true): number[] =>
  [...openRun(findRuns([directory])[0]!, { schema: true, allowTorn: false, allowRemoved, warn: () => {} }).lines].map(
    ({ line }) => line.seq,
  );

test("the oldest files are removed until the others fit, but never the open one", () => {
  write(12);
  const all = names();
  const seqs = read();
  const twoOldest = [1, 2].reduce((sum, part) => sum + readFileSync(path(part)).length, 0);
  expect(removeOldFiles(directory, open, { mostBytes: storedBytes(directory), checkedSeq: 0 })).toEqual({
    files: [],
    unchecked: 0,
  });
  expect(removeOldFiles(directory, open, { mostBytes: storedBytes(directory) - twoOldest, checkedSeq: 0 })).toEqual({
    files: all.slice(0, 2),
    unchecked: 2,
  });
  expect(names()).toEqual(all.slice(2));
  expect(read()).toEqual(seqs.slice(seqs.indexOf(lastRemoved(directory)!.lastSeq) + 1));
  removeOldFiles(directory, open, { mostBytes: 0, checkedSeq: 0 });
  expect(names()).toEqual(all.slice(4));
});

test("the record has the hash of each removed file, whatever its form was", () => {
  write(12);
  const [first, second] = [1, 2].map((part) =>
    createHash("sha256")
      .update(readFileSync(path(part)))
      .digest("hex"),
  );
  writeFileSync(`${path(2)}.gz`, gzipSync(readFileSync(path(2))));
  rmSync(path(2));
  removeOldFiles(directory, open, { mostBytes: storedBytes(directory) - 1, checkedSeq: 0 });
  expect(lastRemoved(directory)).toMatchObject({ file: "trace-000001-0001.jsonl", node: "n1", sha256: first });
  removeOldFiles(directory, open, { mostBytes: storedBytes(directory) - 1, checkedSeq: 0 });
  expect(lastRemoved(directory)).toMatchObject({ file: "trace-000001-0002.jsonl", node: "n1", sha256: second });
});

test("a removal that was interrupted is completed, and recorded once", () => {
  write(12);
  const copy = `${directory}-copy`;
  copyFileSync(path(1), copy);
  removeOldFiles(directory, open, { mostBytes: storedBytes(directory) - 1, checkedSeq: 0 });
  const record = readFileSync(join(directory, "removed.ndjson"), "utf8");
  copyFileSync(copy, path(1));
  rmSync(copy);
  expect(read(false)[0]).toBe(1);
  removeOldFiles(directory, open, { mostBytes: storedBytes(directory) - 1, checkedSeq: 0 });
  expect(names()).not.toContain("trace-000001-0001.jsonl");
  expect(readFileSync(join(directory, "removed.ndjson"), "utf8")).toBe(record);
  // A daemon was killed while it wrote the record.
  appendFileSync(join(directory, "removed.ndjson"), '{"file":"trace-0000');
  removeOldFiles(directory, open, { mostBytes: storedBytes(directory) - 1, checkedSeq: 0 });
  expect(lastRemoved(directory)).toMatchObject({ file: "trace-000001-0002.jsonl" });
  expect(read()[0]).toBe(lastRemoved(directory)!.lastSeq + 1);
});

test("lines that are missing without a record are an error, and so are removed ones for readers that need all", () => {
  write(12);
  const record = join(directory, "removed.ndjson");
  removeOldFiles(directory, open, { mostBytes: storedBytes(directory) - 1, checkedSeq: 0 });
  const gap = expect.objectContaining({ code: "TRACE_GAP" }) as Error;
  expect(() => read(false)).toThrow(gap);
  rmSync(path(2));
  expect(() => read()).toThrow(gap);
  rmSync(record);
  expect(() => read()).toThrow(gap);
});

test("a removal is recorded although all later files are damaged", () => {
  write(12);
  const lines = readFileSync(path(1), "utf8").trimEnd().split("\n").length;
  for (const name of names().slice(1)) writeFileSync(join(directory, name), "damaged\n");
  const sha256 = createHash("sha256")
    .update(readFileSync(path(1)))
    .digest("hex");
  removeOldFiles(directory, open, { mostBytes: storedBytes(directory) - 1, checkedSeq: 0 });
  expect(lastRemoved(directory)).toMatchObject({ file: "trace-000001-0001.jsonl", node: "n1", lastSeq: lines, sha256 });
  // The second file has no line that can be read. Its hash is recorded with the last line that is known.
  removeOldFiles(directory, open, { mostBytes: storedBytes(directory) - 1, checkedSeq: 0 });
  expect(lastRemoved(directory)).toMatchObject({ file: "trace-000001-0002.jsonl", node: "n1", lastSeq: lines });
});

test("files that were checked are removed after the retention, others only if there is no room", () => {
  write(12);
  const all = names();
  const rules = { mostBytes: storedBytes(directory), checkedSeq: 7, retentionMs: 400 * 86_400_000 };
  const age = (days: number): void => {
    const time = Date.now() / 1000 - days * 86_400;
    for (const part of [1, 2, 3]) utimesSync(path(part), time, time);
  };
  age(399);
  expect(removeOldFiles(directory, open, rules)).toEqual({ files: [], unchecked: 0 });
  age(401);
  // The second file ends with line 8.
  expect(removeOldFiles(directory, open, rules)).toEqual({ files: all.slice(0, 1), unchecked: 0 });
  expect(removeOldFiles(directory, open, { mostBytes: 0, checkedSeq: 8 })).toEqual({
    files: all.slice(1, 4),
    unchecked: 2,
  });
});

test("the upkeep of a trace keeps it within its budget while it is written", async () => {
  const reports: UpkeepReport[] = [];
  const { rotateBytes, mostBytes } = traceSizes(8_000, 450);
  expect([rotateBytes, mostBytes]).toEqual([450, 7_100]);
  const upkeep = new TraceUpkeep(
    directory,
    () => ({ mostBytes: 600, checkedSeq: 0 }),
    (report) => reports.push(report),
  );
  write(9);
  expect(storedBytes(directory)).toBeGreaterThan(1_200);
  upkeep.filesClosedBefore({ incarnation: 1, part: names().length });
  // The report follows the removal.
  await eventually(() => reports.some(({ kind }) => kind === "removed"), 60_000, "files are removed");
  expect(storedBytes(directory)).toBeLessThanOrEqual(600);
  upkeep.stop();
  expect(reports.filter(({ kind }) => kind === "failure")).toEqual([]);
  expect(reports.filter(({ kind }) => kind === "removed")).toHaveLength(1);
  expect(read().at(-1)).toBeGreaterThan(9);
});
