import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { compressFile, uncompressedFiles } from "../../../src/trace/writing/compression.ts";
import type { TraceEvent } from "../../../src/trace/event.ts";
import { openRun } from "../../../src/trace/reading/merge.ts";
import { findRuns } from "../../../src/trace/reading/trace-files.ts";
import { openTraceWriter, type TraceWriterOptions } from "../../../src/trace/writing/writer.ts";

/**
 * The number of bytes that the disk still accepts, and its error afterwards. `beforeChange` is called before each
 * change of a directory or file.
 */
const disk = vi.hoisted(() => ({
  room: Number.POSITIVE_INFINITY,
  code: "ENOSPC",
  beforeChange: (call: string): void => void call,
}));

vi.mock("node:fs", async (load) => {
  const real = await load<typeof import("node:fs")>();
  return {
    ...real,
    renameSync: (from: string, to: string): void => {
      disk.beforeChange("rename");
      real.renameSync(from, to);
    },
    fsyncSync: (descriptor: number): void => {
      disk.beforeChange("fsync");
      real.fsyncSync(descriptor);
    },
    rmSync: (path: string, options?: Parameters<typeof real.rmSync>[1]): void => {
      disk.beforeChange("rm");
      real.rmSync(path, options);
    },
    writeSync: (descriptor: number, bytes: Buffer, offset: number, length: number): number => {
      disk.beforeChange("write");
      if (disk.room === 0) throw Object.assign(new Error(`${disk.code}: write`), { code: disk.code });
      const written = real.writeSync(descriptor, bytes, offset, Math.min(length, disk.room));
      disk.room -= written;
      return written;
    },
  };
});

let directory: string;
beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), "blixard-disk-"));
  disk.room = Number.POSITIVE_INFINITY;
  disk.beforeChange = () => {};
});
afterEach(() => rmSync(directory, { recursive: true, force: true }));

const persist: TraceEvent = { event: "Persist", count: 1, term: 1, role: "Leader", lastLogIndex: 1, commitIndex: 0 };

function options(incarnation: number): TraceWriterOptions {
  return {
    directory,
    node: "node-1",
    name: "n1",
    cluster: "",
    incarnation,
    version: "0.1.0",
    rotateBytes: 1 << 20,
    timeMs: 5,
  };
}

test.each([
  ["ENOSPC", "DISK_FULL"],
  ["EIO", "DISK_FAILED"],
])(
  "%s in the middle of a line: %s names the file, the writer writes no more and says so, a restart repairs",
  (code, expected) => {
    disk.code = code;
    const writer = openTraceWriter(options(1));
    const path = join(directory, "trace-000001-0001.jsonl");
    disk.room = 40;
    writer.append("meta", persist);
    const failure = expect.objectContaining({
      code: expected,
      message: expect.stringContaining(path) as string,
    }) as Error;
    expect(() => writer.flush()).toThrow(failure);
    disk.room = Number.POSITIVE_INFINITY;
    // There may be no further lines to write after the failed one.
    expect(() => writer.flush()).toThrow(failure);
    writer.append("meta", persist);
    expect(() => writer.flush()).toThrow(failure);
    writer.close();
    expect(readFileSync(path, "utf8").endsWith("\n")).toBe(false);

    const next = openTraceWriter(options(2));
    next.append("meta", persist);
    next.close();
    expect(readFileSync(path, "utf8").split("\n")).toHaveLength(2);
    expect(readFileSync(join(directory, "trace-000002-0001.jsonl"), "utf8")).toContain('"seq":3');
  },
);

test("a full disk at the start leaves no file without a header", () => {
  disk.room = 10;
  disk.code = "ENOSPC";
  expect(() => openTraceWriter(options(1))).toThrow(expect.objectContaining({ code: "DISK_FULL" }));
  disk.room = Number.POSITIVE_INFINITY;
  openTraceWriter(options(1)).close();
  expect(readFileSync(join(directory, "trace-000001-0001.jsonl"), "utf8")).toContain('"seq":1,');
});

/** Writes two closed files of one incarnation and the open file of the next. */
function writeClosed(): readonly string[] {
  const writer = openTraceWriter({ ...options(1), rotateBytes: 2000 });
  for (let at = 0; at < 15; at++) {
    writer.append("meta", persist);
    writer.flush();
  }
  writer.close();
  openTraceWriter(options(2)).close();
  return uncompressedFiles(directory, { incarnation: 2, part: 1 });
}

function seqs(of: string): readonly number[] {
  const { lines } = openRun(findRuns([of])[0]!, { schema: true, allowTorn: false, warn: () => {} });
  return [...lines].map(({ line }) => line.seq);
}

test("after kill -9 between any two steps of a compression every line exists once, also for the next daemon", () => {
  const [file] = writeClosed();
  const before = seqs(directory);
  const left: { readonly copy: string; readonly call: string }[] = [];
  disk.beforeChange = (call) => {
    disk.beforeChange = () => {};
    const copy = mkdtempSync(join(tmpdir(), "blixard-killed-"));
    cpSync(directory, copy, { recursive: true });
    left.push({ copy, call });
    disk.beforeChange = again;
  };
  const again = disk.beforeChange;
  compressFile(file!);
  disk.beforeChange = () => {};
  expect(left.map(({ call }) => call)).toEqual(["write", "fsync", "rename", "fsync", "rm"]);
  for (const { copy, call } of left) {
    expect(seqs(copy), call).toEqual(before);
    openTraceWriter({ ...options(3), directory: copy }).close();
    for (const path of uncompressedFiles(copy, { incarnation: 3, part: 1 })) compressFile(path);
    expect(seqs(copy), call).toEqual([...before, before.length + 1]);
    expect(
      readdirSync(copy).filter((name) => !name.endsWith(".gz")),
      call,
    ).toEqual(["trace-000003-0001.jsonl"]);
    rmSync(copy, { recursive: true });
  }
});

test("a full disk during a compression leaves the file unchanged, and no other one", () => {
  const [file] = writeClosed();
  const before = seqs(directory);
  const names = readdirSync(directory);
  disk.code = "ENOSPC";
  disk.room = 50;
  expect(() => compressFile(file!)).toThrow("ENOSPC");
  disk.room = Number.POSITIVE_INFINITY;
  expect(readdirSync(directory)).toEqual(names);
  expect(seqs(directory)).toEqual(before);
});
