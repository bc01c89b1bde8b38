/** Holes cost nothing: the steps of each copy and comparison depend on the data of a disk, not on its size (row D3). */

import { statSync } from "node:fs";
import { open } from "node:fs/promises";
import { rename } from "node:fs/promises";
import { join } from "node:path";
import { beforeEach, expect, onTestFinished, test, vi } from "vitest";
import type { Volume } from "../../../src/core/state-machine/model/disks/volume-layout.ts";
import type { AskSection } from "../../../src/base/os/disk-section.ts";
import { Holes } from "../../../src/base/os/holes.ts";
import { fileDevice } from "../../../src/drivers/disks/volumes/block-device.ts";
import { ChunkReader } from "../../../src/drivers/disks/volumes/chunk-reader.ts";
import { FileVolume } from "../../../src/drivers/disks/volumes/file-volume.ts";
import { PatchDraft } from "../../../src/drivers/disks/copies/patch-draft.ts";
import { relocateVolume } from "../../../src/drivers/disks/pools/volume-relocation.ts";
import { digestOfData } from "../../../src/drivers/disks/copies/volume-digest.ts";
import { fitVolume } from "../../../src/drivers/disks/volumes/volume-fitting.ts";
import { findDamage, type Scrub } from "../../../src/drivers/disks/copies/volume-scrub.ts";
import {
  hashesAt,
  listDataAt,
  readSection,
  receiveVolume,
} from "../../../src/drivers/disks/volumes/volume-transfer.ts";
import { skipWithout } from "../../optional-programs.ts";
import { countSearches, makeSparse, mib, scratchDirectory, textsAt } from "./sparse-files.ts";
import { forDraft } from "../../../src/drivers/disks/permits/destructive-calls.ts";
import { withRecords } from "../../conformance/vm/disk-records.ts";

const sizeMib = 2 ** 21;
const content = { 0: "first", 700: "second", 1_000_001: "third", [sizeMib - 1]: "last" };
/** It lacks a chunk, has another one, and one where the disk has a hole. */
const older = { 0: "first", 700: "other", 500_000: "deleted", [sizeMib - 1]: "last" };
const chunkIndexes = Object.keys({ ...content, ...older }).map(Number);
const onBytes = (): void => undefined;
const mostSteps = 100;

let dir: { readonly path: string };
let disk: string;
let other: string;
let requests: number;

beforeEach((context) => {
  skipWithout(context, "perl");
  dir = withRecords({ path: scratchDirectory() });
  disk = makeSparse(join(dir.path, "disk.raw"), sizeMib, content);
  other = join(scratchDirectory(), "disk.raw");
  requests = 0;
  limitSteps(ChunkReader.prototype, "read");
  limitSteps(Holes.prototype, "nextData");
});

/** Lets the test fail as soon as something walks over the holes. */
function limitSteps<Name extends string>(owner: Record<Name, (...args: never[]) => unknown>, name: Name): void {
  const original = owner[name];
  let steps = 0;
  owner[name] = function (this: unknown, ...args: never[]) {
    if (++steps > mostSteps) throw new Error(`${name} was called more than ${mostSteps} times`);
    return original.apply(this, args);
  };
  onTestFinished(() => void (owner[name] = original));
}

const ask: AskSection = (request) => {
  requests += 1;
  return readSection(disk, request);
};

/** Its QEMU uses the whole file. */
function scrub(layout: Volume): Promise<number | null> {
  const link: Scrub["link"] = { amongDisks: async (found) => found, whilePaused: (work) => work() };
  return findDamage({
    path: disk,
    link,
    hashesOfCopy: (wanted) => hashesAt(other, wanted),
    dataOfCopy: (first) => listDataAt(other, first),
    latestLayout: async () => layout,
    signal: new AbortController().signal,
    first: 0,
    onProgress: async () => undefined,
    onUnreadable: vi.fn<Scrub["onUnreadable"]>().mockRejectedValue(new Error("unreadable")),
  });
}

function expectCopy(path: string): void {
  expect([textsAt(path, chunkIndexes), statSync(path).size]).toEqual([content, sizeMib * mib]);
  expect(statSync(path).blocks * 512).toBeLessThan(8 * mib);
}

test.for([
  ["to an empty worker", null],
  ["over an older copy", ""],
  ["after an interruption", ".part"],
] as const)("a move %s takes one request, besides two for the size", async ([, ending]) => {
  if (ending !== null) makeSparse(other + ending, sizeMib, older);
  await receiveVolume({ path: other, ask, install: (file) => rename(file, other) });
  expectCopy(other);
  expect(requests).toBe(3);
});

test("a move over a small copy from before a resize", async () => {
  makeSparse(other, 2, { 0: "first", 1: "deleted" });
  expect(await receiveVolume({ path: other, ask, install: (file) => rename(file, other) })).toMatchObject({
    sent: 3 * mib,
  });
  expectCopy(other);
});

test("the comparison of a replica", async () => {
  const draft = await PatchDraft.begin(makeSparse(other, sizeMib, older), sizeMib * mib);
  await draft.compare(ask);
  await draft.commit({ ...forDraft(other), dir }, 0).finally(() => draft.close());
  expectCopy(other);
  expect(requests).toBe(3);
});

test.for([
  ["equal files", content, null],
  ["data that only the copy has", { ...content, 1_500_000: "stray" }, 1_500_000],
  ["data that only the disk has", { 0: "first", 700: "second", [sizeMib - 1]: "last" }, 1_000_001],
] as const)("a scrub of %s searches each file once", async ([, texts, damaged]) => {
  makeSparse(other, sizeMib, texts);
  const searches = countSearches();
  const found = await scrub({ diskMib: sizeMib });
  expect([found, searches()]).toEqual([damaged, 2]);
});

test("a scrub ignores a deleted disk that only the copy has freed, but not one that waits for a larger place", async () => {
  makeSparse(other, sizeMib, { 0: "first", [sizeMib - 1]: "last" });
  const root = { name: "root", port: 0, offsetMib: 0, diskMib: 1 };
  const former = [{ offsetMib: 1_000_000, diskMib: 2, untilMib: sizeMib + 3 }];
  const grown = { name: "grown", port: 1, offsetMib: sizeMib, diskMib: 3, former };
  expect(await scrub({ diskMib: sizeMib, disks: [root] })).toBeNull();
  expect(await scrub({ diskMib: sizeMib + 3, disks: [root, grown] })).toBe(1_000_001);
});

test("the digest of a whole copy depends on its data and their places, but not on zeros or deleted disks", async () => {
  const layout = { diskMib: sizeMib, disks: [{ name: "root", port: 0, offsetMib: 0, diskMib: sizeMib - 1 }] };
  const own = await digestOfData(disk, layout, 0, sizeMib);
  const isEqual = async (texts: Readonly<Record<number, string>>): Promise<boolean> =>
    own.equals(await digestOfData(makeSparse(other, sizeMib, texts), layout, 0, sizeMib));
  expect(await isEqual({ ...content, 5: "\0", [sizeMib - 1]: "deleted" })).toBe(true);
  expect(await isEqual({ ...content, 1_500_000: "stray" })).toBe(false);
  expect(await isEqual({ ...content, 700: "\0", 701: "second" })).toBe(false);
});

test("a snapshot, a rollback and a clone", async () => {
  const volume = new FileVolume(dir);
  const layout = { diskMib: sizeMib };
  const view = await volume.openView(() => false);
  await volume.createSnapshot("one", view, { layout, onBytes });
  const clone = { path: join(scratchDirectory(), "clone") };
  const draft = await new FileVolume(clone).receive({
    bytes: view.bytes,
    dataBytes: 0,
    like: view,
    copying: { onBytes },
  });
  await draft.complete(0);
  await Promise.all([draft.close(), view.release()]);
  makeSparse(disk, sizeMib, older);
  const replacement = { former: "before-1", layout, present: () => layout, announce: () => undefined };
  await volume.rollBack({ ...replacement, snapshot: "one", saved: layout, onBytes });
  for (const path of [disk, join(clone.path, "disk.raw")]) expectCopy(path);
});

test("a move to another pool", async () => {
  await relocateVolume(dir, scratchDirectory(), { onBytes, signal: new AbortController().signal });
  expectCopy(join(dir.path, "pool", "disk.raw"));
});

test("a disk that grows into another range", async () => {
  const diskMib = 2 * sizeMib + 1;
  const former = [{ offsetMib: 0, diskMib: sizeMib, untilMib: diskMib }];
  const disks = [{ name: "root", port: 0, offsetMib: sizeMib, diskMib: sizeMib + 1, former }];
  const file = await open(disk, "r+");
  await fitVolume(fileDevice(file), { diskMib, disks }).finally(() => file.close());
  const moved = Object.keys(content).map((chunkIndex) => Number(chunkIndex) + sizeMib);
  expect(Object.values(textsAt(disk, moved))).toEqual(Object.values(content));
});
