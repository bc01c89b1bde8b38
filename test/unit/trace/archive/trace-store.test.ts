/** A member lists and sends the files that it holds, and its archive takes only undamaged ones. */

import { mkdirSync, mkdtempSync, readFileSync, rmSync, statSync, utimesSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { gunzipSync, gzipSync } from "node:zlib";
import { afterAll, beforeEach, expect, test } from "vitest";
import { PeriodFiles } from "../../../../src/cli/checks/period-files.ts";
import { type StoredTrace, traceCopies } from "../../../../src/trace/archive/stored-file.ts";
import { TraceStore } from "../../../../src/trace/archive/trace-store.ts";
import { StoredFileSurvey } from "../../../../src/trace/archive/stored-file-survey.ts";
import { compressFile } from "../../../../src/trace/writing/compression.ts";
import { findRuns } from "../../../../src/trace/reading/trace-files.ts";

const root = mkdtempSync(join(tmpdir(), "blixard-held-"));
const dataDir = join(root, "data");
const store = new TraceStore(dataDir);
const survey = new StoredFileSurvey(
  { list: ({ closedOnly }) => store.list(closedOnly), read: ({ path, offset }) => store.read(path, offset) },
  60_000,
  new AbortController().signal,
);

beforeEach(() => {
  rmSync(dataDir, { recursive: true, force: true });
  mkdirSync(dataDir);
});
afterAll(async () => {
  await store.close();
  rmSync(root, { recursive: true });
});

function lines(node: string, firstSeq: number, lastSeq: number): string {
  const line = (seq: number): string => {
    const event = seq === firstSeq ? { event: "Header", name: node } : { event: "Timeout" };
    return `${JSON.stringify({ group: "meta", node, incarnation: 1, seq, clock: seq * 2, ...event })}\n`;
  };
  return Array.from({ length: lastSeq - firstSeq + 1 }, (_, at) => line(firstSeq + at)).join("");
}

function put(path: string, content: string | Buffer): string {
  mkdirSync(dirname(join(dataDir, path)), { recursive: true });
  writeFileSync(join(dataDir, path), content);
  return join(dataDir, path);
}

const first = "trace-000001-0001.jsonl";
const second = "trace-000001-0002.jsonl";
const stored = async (closedOnly: string[] = []) => (await survey.list(["a"], closedOnly)).traces;
const ranges = (files: readonly StoredTrace[]): string[] =>
  files.map(({ node, firstSeq, lastSeq }) => `${node} ${firstSeq}-${lastSeq}`).sort();

async function content(file: StoredTrace, offset = 0): Promise<string> {
  const pieces: Uint8Array[] = [];
  for await (const { data } of store.read(file.path, offset)) pieces.push(data);
  return gunzipSync(Buffer.concat(pieces)).toString();
}

async function* sent(data: Buffer): AsyncIterable<{ data: Buffer }> {
  yield { data: data.subarray(0, 20) };
  yield { data: data.subarray(20) };
}

test("it lists its own files and the copies of the check, with the complete lines that they have", async () => {
  put(`traces/${first}.gz`, gzipSync(lines("a", 1, 4)));
  put(`traces/${second}`, `${lines("a", 5, 7)}{"cut`);
  put(`checkpoints/traces/b-1/${first}.gz`, gzipSync(`${lines("b", 1, 3)}{"cut`));
  put(`checkpoints/traces/c-1/${first}.gz`, "damaged\n");
  const files = await stored();
  expect(ranges(files)).toEqual(["a 1-4", "a 5-7", "b 1-3"]);
  expect(ranges(await stored(["a", "b"]))).toEqual(["a 1-4"]);
  for (const file of files) expect(await content(file)).toBe(lines(file.node, file.firstSeq, file.lastSeq));
  const copy = files.find(({ node }) => node === "b")!;
  expect(await content(copy, 30)).toBe(lines("b", 1, 3).slice(30));
});

test("a compressed file keeps the time of its last line", () => {
  const path = put(`traces/${first}`, lines("a", 1, 4));
  utimesSync(path, 5000, 5000);
  compressFile(path);
  expect(statSync(`${path}.gz`).mtimeMs).toBe(5_000_000);
});

test.each(["tls/node.key", "traces/../tls/node.key", `checkpoints/traces/../${first}`, `/traces/${first}`, ""])(
  "it refuses to send %j",
  (path) => expect(() => store.read(path, 0)).toThrow("is not a trace file or a checkpoint"),
);

const expected = {
  path: "",
  node: "x",
  name: "x",
  file: first,
  firstSeq: 1,
  lastSeq: 50,
  firstClock: 2,
  bytes: 1,
  timeMs: 7000,
};

test("a file in the archive is listed with its time, sent on, and hidden from a check of the data directory", async () => {
  expect(await store.add(expected, sent(gzipSync(lines("x", 1, 50))))).toBe(true);
  const [file] = await stored(["x"]);
  expect(file).toMatchObject({ node: "x", file: first, firstSeq: 1, lastSeq: 50, timeMs: 7000 });
  expect(await content(file!)).toBe(lines("x", 1, 50));
  expect(findRuns([dataDir])).toEqual([]);
  await store.remove([file!.path], []);
  expect(await stored()).toEqual([]);
});

test("the archive refuses a file that is damaged, cut or of another node", async () => {
  const good = gzipSync(lines("x", 1, 50));
  const flipped = Buffer.from(good);
  flipped[flipped.length - 6]! ^= 1;
  for (const data of [flipped, good.subarray(0, -9), gzipSync(lines("y", 1, 50))])
    expect(await store.add(expected, sent(data))).toBe(false);
  expect(await store.add({ path: "", hash: "0".repeat(64), bytes: 1, timeMs: 1 }, sent(good))).toBe(false);
  expect(await survey.list(["a"], [])).toMatchObject({ traces: [], checkpoints: [] });
});

test("the copies that the check has made of a former member go after a week", async () => {
  const old = Date.now() / 1000 - 8 * 86_400;
  for (const node of ["member", "former", "recent"]) {
    const path = put(`checkpoints/traces/${node}/${first}.gz`, gzipSync(lines(node, 1, 3)));
    if (node !== "recent") utimesSync(path, old, old);
  }
  await store.remove([], ["member"]);
  expect(ranges(await stored())).toEqual(["member 1-3", "recent 1-3"]);
});

test("a period takes the next copy of a damaged file, and drops the lines that a power cut has taken back", async () => {
  await store.add(expected, sent(gzipSync(lines("x", 1, 50))));
  await store.add({ ...expected, file: second, firstSeq: 40, lastSeq: 60 }, sent(gzipSync(lines("x", 40, 60))));
  const offers = await stored();
  const damaged = join(dataDir, offers.find(({ file }) => file === first)!.path);
  writeFileSync(damaged, readFileSync(damaged).fill(0, 200, 210));
  put(`checkpoints/traces/x/${first}.gz`, gzipSync(lines("x", 1, 45)));
  const copy = (await stored()).filter(({ path }) => path.startsWith("checkpoints"));
  const directory = join(dataDir, "period");
  mkdirSync(directory);
  const files = new PeriodFiles(directory, () => 0, Infinity);
  for (const copies of traceCopies([...offers, ...copy])) await files.fetch(copies, survey, false);
  expect(files.finish("x").files).toMatchObject([
    { firstSeq: 1, lastSeq: 39 },
    { firstSeq: 40, lastSeq: 60 },
  ]);
  expect(gunzipSync(readFileSync(join(directory, "x", `${first}.gz`))).toString()).toBe(lines("x", 1, 39));
});
