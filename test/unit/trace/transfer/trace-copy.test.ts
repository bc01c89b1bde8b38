/** A copy gets exactly the lines of a node, whenever its files are closed and compressed, and its readers fail. */

import { appendFileSync, mkdirSync, mkdtempSync, readFileSync, rmSync, statSync } from "node:fs";
import { truncateSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { gunzipSync, gzipSync } from "node:zlib";
import { afterEach, beforeEach, expect, test } from "vitest";
import { seededRandom } from "../../../../src/core/raft/random.ts";
import { PieceReader } from "../../../../src/trace/transfer/piece-reader.ts";
import { lastRemoved, recordRemoval } from "../../../../src/trace/writing/removed-files.ts";
import { TraceCopy } from "../../../../src/trace/transfer/trace-copy.ts";
import { traceFileName } from "../../../../src/trace/trace-file-name.ts";
import { traceFilesIn, tracePieces } from "../../../../src/trace/transfer/trace-pieces.ts";

let root = "";
let node = "";
let copies = "";
let seq = 0;
beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), "blixard-copy-"));
  node = join(root, "node");
  copies = join(root, "copy");
  seq = 0;
  mkdirSync(node);
});
afterEach(() => rmSync(root, { recursive: true, force: true }));

const nameOf = (part: number): string => traceFileName({ incarnation: 1, part });
const copied = (part: number): string => gunzipSync(readFileSync(join(copies, `${nameOf(part)}.gz`))).toString();

function write(part: number, text = ""): string {
  const line = `{"seq":${++seq},"text":"${text}"}\n`;
  appendFileSync(join(node, nameOf(part)), line);
  return line;
}

function compress(part: number): void {
  const path = join(node, nameOf(part));
  writeFileSync(`${path}.gz`, gzipSync(readFileSync(path), { level: 1 }));
  rmSync(path);
}

function fetch(copy: TraceCopy, most = Infinity): number {
  let pieces = 0;
  for (const piece of tracePieces(node, copy.resume())) {
    if (pieces++ >= most) break;
    copy.add(piece);
  }
  return pieces;
}

test.each([1, 2, 3, 4])("the copy has the same lines (seed %i)", (seed) => {
  const random = seededRandom(seed);
  const noise = (): string => Array.from({ length: 50_000 }, () => random.next().toString(36).slice(2)).join("");
  const files = [write(1)];
  let compressed = 0;
  let copy = new TraceCopy(copies, "n1", 0);
  for (let step = 0; step < 60; step++) {
    const choice = random.next();
    if (choice < 0.35) files[files.length - 1] += write(files.length, choice < 0.06 ? noise() : "short");
    else if (choice < 0.5) files.push(write(files.length + 1));
    else if (choice < 0.7 && compressed < files.length - 1) compress(++compressed);
    else if (choice < 0.9) fetch(copy, Math.floor(random.next() * 3));
    else {
      // The machine of the copy crashes.
      const last = traceFilesIn(copies).at(-1);
      const path = join(copies, `${last}.gz`);
      if (last !== undefined) truncateSync(path, Math.floor(statSync(path).size * random.next()));
      copy = new TraceCopy(copies, "n1", 0);
    }
  }
  appendFileSync(join(node, nameOf(files.length)), '{"seq":');
  fetch(copy);
  expect(files.map((text, at) => copied(at + 1) === text)).not.toContain(false);
  expect(fetch(copy)).toBe(0);
});

test("a compressed file is sent as it is, and files before a line are left out until they are needed", () => {
  for (const part of [1, 2, 2, 3]) write(part);
  compress(2);
  fetch(new TraceCopy(copies, "n1", 2));
  expect(traceFilesIn(copies)).toEqual([nameOf(2), nameOf(3)]);
  expect(readFileSync(join(copies, `${nameOf(2)}.gz`))).toEqual(readFileSync(join(node, `${nameOf(2)}.gz`)));
  fetch(new TraceCopy(copies, "n1", 0));
  expect(traceFilesIn(copies)).toEqual([1, 2, 3].map(nameOf));
});

test("the copy knows which lines the node has removed", () => {
  seq = 7;
  write(2);
  recordRemoval(node, { file: nameOf(1), node: "n1", lastSeq: 7, sha256: "", removedAt: "" });
  fetch(new TraceCopy(copies, "n1", 0));
  expect(lastRemoved(copies)).toMatchObject({ node: "n1", lastSeq: 7 });
});

test("pieces that do not follow, other names and a second writer are refused", () => {
  write(1);
  const one = new TraceCopy(copies, "n1", 0);
  const other = new TraceCopy(copies, "n1", 0);
  const [piece] = tracePieces(node, one.resume());
  expect(() => one.add({ ...piece!, file: "../elsewhere.jsonl" })).toThrow("do not follow");
  expect(() => one.add({ ...piece!, offset: 5 })).toThrow("do not follow");
  for (const copy of [one, other]) fetch(copy);
  write(1);
  fetch(one);
  expect(() => fetch(other)).toThrow("another program has changed");
});

test("the thread serves several readers, and reports a directory that cannot be read", async () => {
  const lines = [write(1), write(2)];
  const reader = new PieceReader(node);
  const read = async (): Promise<readonly string[]> => {
    const texts: string[] = [];
    for await (const { data } of reader.read({ file: "", offset: 0, afterSeq: 0 }))
      texts.push(gunzipSync(data).toString());
    return texts;
  };
  try {
    expect(await Promise.all([read(), read()])).toEqual([lines, lines]);
    rmSync(node, { recursive: true });
    await expect(read()).rejects.toMatchObject({ code: "DISK_FAILED" });
  } finally {
    await reader.close();
  }
});

test("a reader that asks for an entry begins with the file in which the node has got it", () => {
  for (const [at, lastLogIndex] of [0, 40, 90].entries())
    writeFileSync(join(node, nameOf(at + 1)), `{"seq":${++seq}}\n{"seq":${++seq},"lastLogIndex":${lastLogIndex}}\n`);
  compress(2);
  const firstFile = (fromIndex: number) =>
    tracePieces(node, { file: "", offset: 0, afterSeq: 0, fromIndex }).next().value?.file;
  expect([1, 40, 41, 90, 91, 1_000].map(firstFile)).toEqual([1, 1, 2, 2, 3, 3].map(nameOf));
});

test("the entry that a reader asks for is one of `meta`, whatever shards have reached", () => {
  const lineOf = (group: string, lastLogIndex: number) => `${JSON.stringify({ seq: ++seq, group, lastLogIndex })}\n`;
  for (const [at, index] of [0, 90].entries())
    writeFileSync(join(node, nameOf(at + 1)), lineOf("shard-1-5", 7) + lineOf("meta", index));
  expect(tracePieces(node, { file: "", offset: 0, afterSeq: 0, fromIndex: 40 }).next().value?.file).toBe(nameOf(1));
});
