/**
 * Closed trace files are compressed. If this is interrupted at any moment, every line must still be read exactly once
 * (see `src/trace/writing/compression.ts`).
 */

import {
  appendFileSync,
  copyFileSync,
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  truncateSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import { gunzipSync, gzipSync } from "node:zlib";
import { afterEach, beforeEach, expect, test } from "vitest";
import { compressFile, uncompressedFiles } from "../../../src/trace/writing/compression.ts";
import type { TraceEvent } from "../../../src/trace/event.ts";
import { readExport } from "../../../src/audit/export-reader.ts";
import { writeEvidence } from "../../../src/trace/exports/evidence.ts";
import { openRun } from "../../../src/trace/reading/merge.ts";
import type { PlacedLine } from "../../../src/trace/reading/reader.ts";
import { findRuns } from "../../../src/trace/reading/trace-files.ts";
import { TraceUpkeep, type UpkeepReport } from "../../../src/trace/writing/upkeep.ts";
import { openTraceWriter, type TraceWriterOptions } from "../../../src/trace/writing/writer.ts";
import { eventually } from "../../system/support/eventually.ts";

let root: string;
let directory: string;
beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), "blixard-compression-"));
  directory = join(root, "n1");
});
afterEach(() => rmSync(root, { recursive: true, force: true }));

const persist: TraceEvent = { event: "Persist", count: 1, term: 1, role: "Leader", lastLogIndex: 1, commitIndex: 0 };

/** Writes lines of one incarnation, three to each file. */
function write(lines: number, incarnation = 1, options: Partial<TraceWriterOptions> = {}): void {
  const fixed = { directory, node: "n1", name: "n1", cluster: "c-1", version: "0.1.0", rotateBytes: 450, timeMs: 5 };
  const writer = openTraceWriter({ ...fixed, incarnation, ...options });
  for (let at = 0; at < lines; at++) {
    writer.append("meta", persist);
    writer.flush();
  }
  writer.close();
}

function read(paths: readonly string[] = [root], allowTorn = false): PlacedLine[] {
  const runs = findRuns(paths);
  expect(runs).toHaveLength(1);
  return [...openRun(runs[0]!, { schema: true, allowTorn, warn: () => {} }).lines];
}

const lineAndNumber = ({ line, number }: PlacedLine): unknown => ({ line, number });
const names = (): string[] => readdirSync(directory).sort();
const path = (part: number, suffix = ""): string => join(directory, `trace-000001-000${part}.jsonl${suffix}`);
const open = { incarnation: 1, part: 9 };
const fault = (code: string, ...texts: readonly string[]): Error =>
  expect.objectContaining({ code, message: expect.stringMatching(new RegExp(texts.join(".*"))) as string }) as Error;

/** Compresses a file like the program gzip. */
function gzip(file: string, keep = false): void {
  writeFileSync(`${file}.gz`, gzipSync(readFileSync(file)));
  if (!keep) rmSync(file);
}

test("compressed files are read like plain ones, with the same line numbers, and gunzip restores each byte", () => {
  write(9);
  const before = read();
  const text = readFileSync(path(1));
  const { mode } = statSync(path(1));
  compressFile(path(1));
  compressFile(path(3));
  expect(names().slice(0, 3)).toEqual([
    "trace-000001-0001.jsonl.gz",
    "trace-000001-0002.jsonl",
    "trace-000001-0003.jsonl.gz",
  ]);
  expect(read().map(lineAndNumber)).toEqual(before.map(lineAndNumber));
  expect(read()[0]!.file).toBe(path(1, ".gz"));
  expect(gunzipSync(readFileSync(path(1, ".gz"))).equals(text)).toBe(true);
  expect(statSync(path(1, ".gz")).mode).toBe(mode);
});

test("the content of a file decides whether it is compressed, and a file is found under either name", () => {
  write(9);
  const before = read();
  writeFileSync(path(1), gzipSync(readFileSync(path(1))));
  renameSync(path(2), path(2, ".gz"));
  gzip(path(3));
  expect(read().map(lineAndNumber)).toEqual(before.map(lineAndNumber));
  const named = [1, 2, 3, 4, 5]
    .map((part) => path(part))
    .filter((file) => existsSync(file) || existsSync(`${file}.gz`));
  expect(read(named).map(lineAndNumber)).toEqual(before.map(lineAndNumber));
});

test("a file that exists in both forms is read once, also if one form is truncated or damaged", () => {
  write(9);
  const before = read().map(lineAndNumber);
  gzip(path(1), true);
  expect(read().map(lineAndNumber)).toEqual(before);
  expect(read([path(1, ".gz"), ...names().map((name) => join(directory, name))]).map(lineAndNumber)).toEqual(before);
  // The file was copied while the daemon was still writing it, and again after it was compressed.
  truncateSync(path(1), 300);
  expect(read().map(lineAndNumber)).toEqual(before);
  truncateSync(path(1), 0);
  expect(read().map(lineAndNumber)).toEqual(before);
  // An interrupted gzip.
  const { size } = statSync(path(2));
  for (const length of [0, 1, 9, 60]) {
    gzip(path(2), true);
    truncateSync(path(2, ".gz"), length);
    expect(read().map(lineAndNumber), `${length}`).toEqual(before);
  }
  expect(statSync(path(2)).size).toBe(size);
  writeFileSync(path(2, ".gz"), gzipSync(readFileSync(path(2), "utf8").replace('"count":1', '"count":2')));
  expect(() => read()).toThrow(fault("TRACE_INVALID", "0002.jsonl.gz", "same lines as trace-000001-0002.jsonl"));
});

test("files that are compressed during a read are found under their new names", () => {
  write(9);
  const before = read().map(lineAndNumber);
  const [run] = findRuns([root]);
  for (const part of [1, 3]) gzip(path(part));
  const { lines } = openRun(run!, { schema: true, allowTorn: false, warn: () => {} });
  const found: unknown[] = [];
  for (const line of lines) {
    if (found.push(lineAndNumber(line)) === 1) for (const part of [2, 4]) gzip(path(part));
  }
  expect(found).toEqual(before);
});

test("a truncated or damaged compressed file is refused with its name, not with a line in it", () => {
  write(9);
  gzip(path(2));
  const whole = readFileSync(path(2, ".gz"));
  for (const length of [3, 20, whole.length - 20, whole.length - 1]) {
    writeFileSync(path(2, ".gz"), whole.subarray(0, length));
    expect(() => read(), `${length}`).toThrow(
      fault("TRACE_INVALID", "0002.jsonl.gz: the compressed file is damaged: its end is missing"),
    );
    expect(() => read([root], true), `${length}`).toThrow(
      fault("TRACE_INVALID", "0002.jsonl.gz: the compressed file is damaged"),
    );
  }
  // In an uncompressed block, the flipped bit changes a digit. The line is still valid JSON, but the node never wrote
  // it.
  const stored = gzipSync(gunzipSync(whole), { level: 0 });
  stored[stored.indexOf('"seq":') + 6]! ^= 1;
  writeFileSync(path(2, ".gz"), stored);
  expect(() => read()).toThrow(
    fault("TRACE_INVALID", "0002.jsonl.gz: the compressed file is damaged: incorrect data check"),
  );
});

test("a torn last line is treated the same in both forms", () => {
  write(1);
  appendFileSync(path(1), '{"group":"me');
  compressFile(path(1));
  expect(() => read()).toThrow(fault("TRACE_TORN_TAIL", "0001.jsonl.gz:3: the last line was cut off after 12 bytes"));
  expect(read([root], true)).toHaveLength(2);
});

test("after a kill during a compression, the next daemon completes it", () => {
  write(9);
  const before = read().map(lineAndNumber);
  const plain = readFileSync(path(1));
  writeFileSync(join(directory, ".trace-000001-0001.jsonl.gz.1234.new"), gzipSync(plain).subarray(0, 40));
  gzip(path(2), true);
  expect(read().map(lineAndNumber)).toEqual(before);
  write(0, 2);
  expect(names().filter((name) => name.endsWith(".new"))).toEqual([]);
  for (const file of uncompressedFiles(directory, { incarnation: 2, part: 1 })) compressFile(file);
  expect(names().filter((name) => !name.endsWith(".gz"))).toEqual(["trace-000002-0001.jsonl"]);
  expect(read().map(lineAndNumber).slice(0, -1)).toEqual(before);
});

test("of two forms of a file the shorter one is deleted, and none if they differ", () => {
  write(9);
  const before = read().map(lineAndNumber);
  gzip(path(1), true);
  truncateSync(path(1), 100);
  compressFile(path(1));
  gzip(path(2), true);
  truncateSync(path(2, ".gz"), 50);
  compressFile(path(2));
  expect(names().slice(0, 2)).toEqual(["trace-000001-0001.jsonl.gz", "trace-000001-0002.jsonl.gz"]);
  expect(read().map(lineAndNumber)).toEqual(before);
  copyFileSync(path(1, ".gz"), path(3, ".gz"));
  expect(() => compressFile(path(3))).toThrow(fault("TRACE_INVALID", "same lines"));
  expect(existsSync(path(3)) && existsSync(path(3, ".gz"))).toBe(true);
});

test("a node continues its trace if a user has compressed its newest file, torn or not", () => {
  write(2, 1, { rotateBytes: 1 << 20 });
  appendFileSync(path(1), '{"group":"me');
  gzip(path(1));
  write(1, 2, { rotateBytes: 1 << 20 });
  expect(read().map(({ line }) => line.seq)).toEqual([1, 2, 3, 4, 5]);
  gzip(join(directory, "trace-000002-0001.jsonl"), true);
  write(1, 3, { rotateBytes: 1 << 20 });
  expect(read().map(({ line }) => line.seq)).toEqual([1, 2, 3, 4, 5, 6, 7]);
  expect(names().every((name) => name.endsWith(".jsonl"))).toBe(true);
});

test("a thread compresses each closed file, also of earlier incarnations, but not the open one", async () => {
  write(7);
  const failures: UpkeepReport[] = [];
  const upkeep = new TraceUpkeep(
    directory,
    () => null,
    (report) => void (report.kind === "use" || failures.push(report)),
    // Small files are compressed after this time even if no large one follows.
    100,
  );
  const options = {
    directory,
    node: "n1",
    name: "n1",
    cluster: "c-1",
    version: "0.1.0",
    rotateBytes: 450,
    timeMs: 5,
    incarnation: 2,
    upkeep,
  };
  const writer = openTraceWriter(options);
  for (let at = 0; at < 4; at++) {
    writer.append("meta", persist);
    writer.flush();
  }
  const newest = names().at(-1)!;
  await eventually(
    () => names().every((name) => name.endsWith(".gz") || name === newest),
    60_000,
    "closed files are compressed",
  );
  writer.append("meta", persist);
  writer.close();
  expect(failures).toEqual([]);
  const seqs = read().map(({ line }) => line.seq);
  expect(seqs).toEqual(seqs.map((_, at) => at + 1));
});

test("small files wait for a large one", async () => {
  write(7);
  const isPlain = (name: string): boolean => !name.endsWith(".gz");
  const plain = names().length;
  const upkeep = new TraceUpkeep(
    directory,
    () => null,
    () => {},
    600_000,
  );
  upkeep.filesClosedBefore(open);
  await pause(2_500);
  expect(names().filter(isPlain)).toHaveLength(plain);
  writeFileSync(path(8), "{}\n".repeat(100_000));
  upkeep.filesClosedBefore(open);
  await eventually(() => names().every((name) => !isPlain(name)), 60_000, "all closed files are compressed");
  upkeep.stop();
});

test("a file that cannot be compressed is reported, and does not delay others", async () => {
  write(7);
  const before = read().map(lineAndNumber);
  mkdirSync(path(1, ".gz"));
  const failures: UpkeepReport[] = [];
  const upkeep = new TraceUpkeep(
    directory,
    () => null,
    (report) => void (report.kind === "use" || failures.push(report)),
  );
  upkeep.filesClosedBefore(open);
  await eventually(
    () => names().filter((name) => !name.endsWith(".gz")).length === 1,
    60_000,
    "the others are compressed",
  );
  upkeep.stop();
  expect(failures).toEqual([
    { kind: "failure", task: "compressed", path: path(1), reason: expect.any(String) as string },
  ]);
  rmSync(path(1, ".gz"), { recursive: true });
  expect(read().map(lineAndNumber)).toEqual(before);
});

test("evidence can be compressed, too", () => {
  write(9);
  const file = join(root, "evidence");
  const written = writeEvidence(file, read(), { redact: false });
  cpSync(file, `${file}-copy`);
  gzip(file);
  const { lines, hash, redacted } = written;
  expect(readExport(`${file}.gz`)).toMatchObject({ lines, hash, head: { redacted } });
  expect(readExport(file)).toMatchObject({ lines, hash, head: { redacted } });
});
