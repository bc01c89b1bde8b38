import {
  appendFileSync,
  existsSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  truncateSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, onTestFinished, test } from "vitest";
import type { TraceEvent, TraceLine } from "../../../../src/trace/event.ts";
import { lineProblem } from "../../../../src/trace/schema.ts";
import { openTraceWriter, type TraceWriterOptions } from "../../../../src/trace/writing/writer.ts";

let directory: string;
beforeEach(() => (directory = mkdtempSync(join(tmpdir(), "blixard-writer-"))));
afterEach(() => rmSync(directory, { recursive: true, force: true }));

const persist: TraceEvent = { event: "Persist", count: 1, term: 1, role: "Leader", lastLogIndex: 1, commitIndex: 0 };

function options(change: Partial<TraceWriterOptions> = {}): TraceWriterOptions {
  const fixed = { node: "node-1", name: "n1", cluster: "c-1", version: "0.1.0", rotateBytes: 1 << 20, timeMs: 5 };
  return { directory: join(directory, "trace"), incarnation: 1, ...fixed, ...change };
}

function files(): string[] {
  return readdirSync(join(directory, "trace")).sort();
}

function lines(): TraceLine[] {
  return files().flatMap((name) => {
    const text = readFileSync(join(directory, "trace", name), "utf8");
    return text
      .split("\n")
      .slice(0, -1)
      .map((line) => JSON.parse(line) as TraceLine);
  });
}

test("lines are stamped in order, behind a header, and are valid", () => {
  const writer = openTraceWriter(options());
  writer.append("meta", persist);
  writer.observe(40);
  writer.append("shard-1", persist);
  expect(writer.clock).toBe(41);
  writer.close();
  expect(lines().map((line) => [line.event, line.group, line.seq, line.clock])).toEqual([
    ["Header", "node", 1, 1],
    ["Persist", "meta", 2, 2],
    ["Persist", "shard-1", 3, 41],
  ]);
  for (const line of lines()) expect(lineProblem(line)).toBeNull();
  expect(files()).toEqual(["trace-000001-0001.jsonl"]);
  expect(statSync(join(directory, "trace", files()[0]!)).mode & 0o777).toBe(0o600);
  expect(statSync(join(directory, "trace")).mode & 0o777).toBe(0o700);
});

test("another size applies to the file that is being written", () => {
  const writer = openTraceWriter(options());
  const write = (): number => {
    writer.append("meta", persist);
    writer.flush();
    return files().length;
  };
  expect([write(), write()]).toEqual([1, 1]);
  writer.useFileSize(1);
  expect([write(), write()]).toEqual([2, 3]);
  writer.useFileSize(1 << 20);
  expect([write(), write()]).toEqual([3, 3]);
  writer.close();
});

test("another schema begins a new file, whose header names it", () => {
  const writer = openTraceWriter(options());
  writer.append("meta", persist);
  writer.useSchema(1);
  writer.useSchema(2);
  writer.append("meta", persist);
  writer.close();
  expect(files()).toHaveLength(2);
  expect(lines().map((line) => [line.event, line.seq, line.event === "Header" ? line.schema : null])).toEqual([
    ["Header", 1, 1],
    ["Persist", 2, null],
    ["Header", 3, 2],
    ["Persist", 4, null],
  ]);
  for (const line of lines()) expect(lineProblem(line)).toBeNull();
});

test("lines are written by flush, not before", () => {
  const writer = openTraceWriter(options());
  writer.append("meta", persist);
  expect(lines()).toHaveLength(1);
  writer.flush();
  expect(lines()).toHaveLength(2);
  writer.append("meta", persist);
  // As after kill -9: lines that were not flushed are lost, and their numbers are used again.
  const next = openTraceWriter(options({ incarnation: 2 }));
  next.append("meta", persist);
  next.close();
  expect(lines().map((line) => [line.incarnation, line.seq])).toEqual([
    [1, 1],
    [1, 2],
    [2, 3],
    [2, 4],
  ]);
  expect(lines().map((line) => line.clock)).toEqual([1, 2, 3, 4]);
});

test("after kill -9 at any length of the file, the next start repairs it and continues without a gap", () => {
  const writer = openTraceWriter(options());
  writer.append("meta", persist);
  writer.append("meta", persist);
  writer.close();
  const path = join(directory, "trace", files()[0]!);
  const whole = readFileSync(path);
  const ends = [...whole.entries()].filter(([, byte]) => byte === 10).map(([at]) => at + 1);
  for (let length = whole.length; length >= 0; length--) {
    rmSync(join(directory, "trace"), { recursive: true });
    openTraceWriter(options()).close();
    writeFileSync(path, whole);
    truncateSync(path, length);
    openTraceWriter(options({ incarnation: 2 })).close();
    const complete = ends.filter((end) => end <= length).length;
    expect(lines().map((line) => line.seq)).toEqual(Array.from({ length: complete + 1 }, (_, at) => at + 1));
    expect(existsSync(path)).toBe(complete > 0);
  }
});

test("a file with an incomplete header is ignored, and so is one without a name", () => {
  const writer = openTraceWriter(options({ rotateBytes: 1 }));
  writer.append("meta", persist);
  writer.close();
  expect(files()).toHaveLength(2);
  truncateSync(join(directory, "trace", files()[1]!), 9);
  writeFileSync(join(directory, "trace", "trace-000001-0003.jsonl.new"), "{");
  openTraceWriter(options({ rotateBytes: 1 })).close();
  expect(files()).toEqual(["trace-000001-0001.jsonl", "trace-000001-0002.jsonl"]);
  expect(lines().map((line) => line.seq)).toEqual([1, 2, 3]);
});

test("a full file is followed by the next one, with continuous line numbers", () => {
  const writer = openTraceWriter(options({ rotateBytes: 1000 }));
  for (let step = 0; step < 20; step++) {
    writer.append("meta", persist);
    writer.flush();
  }
  writer.close();
  expect(files().length).toBeGreaterThan(2);
  expect(lines().map((line) => line.seq)).toEqual(lines().map((_, at) => at + 1));
  for (const name of files())
    expect(readFileSync(join(directory, "trace", name), "utf8")).toContain('"event":"Header"');
});

test("a line longer than the search window is found", () => {
  const writer = openTraceWriter(options());
  const voters = Array.from({ length: 20_000 }, (_, at) => `node-${at}`);
  writer.append("meta", {
    event: "ChangeConfiguration",
    voters,
    learners: [],
    term: 1,
    role: "Leader",
    lastLogIndex: 1,
    commitIndex: 0,
  });
  writer.close();
  appendFileSync(join(directory, "trace", files()[0]!), "x".repeat(200_000));
  openTraceWriter(options({ incarnation: 2 })).close();
  expect(lines().map((line) => line.seq)).toEqual([1, 2, 3]);
});

test("the directory of another node, or of a later time, is refused", () => {
  openTraceWriter(options({ incarnation: 3 })).close();
  expect(() => openTraceWriter(options({ incarnation: 4, node: "node-2" }))).toThrow(
    expect.objectContaining({ code: "DATA_DIR_FOREIGN" }),
  );
  expect(() => openTraceWriter(options({ incarnation: 2 }))).toThrow(
    expect.objectContaining({ code: "DATA_DIR_FOREIGN" }),
  );
});

test("a directory that cannot be created is an error of the user, which names the path", () => {
  writeFileSync(join(directory, "trace"), "");
  expect(() => openTraceWriter(options())).toThrow(
    expect.objectContaining({ code: "DISK_FAILED", message: expect.stringContaining(directory) as string }),
  );
});

test("headers have the boot id from level 9 on, and the first one of a daemon has that of the file before it", () => {
  const directory = mkdtempSync(join(tmpdir(), "blixard-boot-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const options = { directory, node: "a", name: "a", cluster: "", version: "1", rotateBytes: 1e6, timeMs: 0 };
  const run = (incarnation: number, bootId: string, hasBootId: boolean): void => {
    const writer = openTraceWriter({ ...options, incarnation, bootId });
    writer.useSchema(2, hasBootId);
    writer.append("meta", { event: "Trim", index: 1 });
    writer.close();
  };
  run(1, "one", false);
  run(2, "two", true);
  // The rows of a daemon that starts may be older than the entry that has raised the level.
  run(3, "two", false);
  run(4, "three", true);
  const headers = readdirSync(directory)
    .sort()
    .map((name) => JSON.parse(readFileSync(join(directory, name), "utf8").split("\n")[0]!));
  expect(headers.map(({ formerBootId = "", bootId = "" }) => `${formerBootId}>${bootId}`)).toEqual([
    ">",
    ">",
    ">",
    ">two",
    "two>two",
    ">two",
    "two>three",
    ">three",
  ]);
});
