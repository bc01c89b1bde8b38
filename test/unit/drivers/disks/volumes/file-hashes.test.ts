/** A thread hashes the chunks of a comparison, with the same results as the daemon itself. */

import { closeSync, ftruncateSync, mkdtempSync, openSync, renameSync, rmSync, writeFileSync, writeSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { ChunkReader } from "../../../../../src/drivers/disks/volumes/chunk-reader.ts";
import { hashesInThread } from "../../../../../src/drivers/disks/volumes/file-hashes.ts";
import { hashSection, readSection, SectionFetcher } from "../../../../../src/drivers/disks/volumes/volume-transfer.ts";
import { sampleBytes } from "../../../../seeds.ts";

const mib = 2 ** 20;
const total = 90 * mib + 4_096;
const all = [...Array(91).keys()];

/** Each chunk but every ninth has some data. */
function newFile(): string {
  const directory = mkdtempSync(join(tmpdir(), "blixard-hashes-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const path = join(directory, "disk.raw");
  const file = openSync(path, "w");
  ftruncateSync(file, total);
  for (const index of all) if (index % 9 !== 4) writeSync(file, `chunk ${index}`, index * mib + index);
  closeSync(file);
  return path;
}

test("the thread reads the file that is open, and finds the hashes of the daemon", async () => {
  const path = newFile();
  await using reader = await ChunkReader.open(path);
  const { hashes } = await hashSection({ read: (index) => reader.read(index, total) }, 0, all.length, total);
  renameSync(path, `${path}.old`);
  writeFileSync(path, "another file");
  expect(hashes.size).toBe(81);
  expect(await hashesInThread(reader, all, total)).toEqual(hashes);
  const some = all.filter((index) => index % 5 !== 0);
  expect(await hashesInThread(reader, some, total)).toEqual(new Map([...hashes].filter(([index]) => index % 5 !== 0)));
});

test("a thread that cannot read gives no hashes", async () => {
  const source = { read: async () => sampleBytes(mib), openPath: tmpdir() };
  expect(await hashesInThread(source, all, total)).toBeNull();
});

test("a comparison sends exactly the chunks that differ", async () => {
  const path = newFile();
  await using reader = await ChunkReader.open(path);
  const known = await hashSection(reader, 0, all.length, total);
  const file = openSync(path, "r+");
  for (const index of [0, 4, 90]) writeSync(file, "changed", index * mib);
  writeSync(file, Buffer.alloc(mib), 0, mib, 7 * mib);
  closeSync(file);
  const sent: number[][] = [];
  const fetcher = new SectionFetcher((request) => readSection(path, request), total);
  await fetcher.fetch(known, async ({ place, data }) => void sent.push([place, data.length]));
  expect(sent.sort(([one], [other]) => one! - other!)).toEqual([
    [0, mib],
    [4, mib],
    [7, 0],
    [90, 4_096],
  ]);
});
