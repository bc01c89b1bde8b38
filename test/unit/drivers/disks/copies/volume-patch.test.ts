/** A resync changes a copy in its place, and no reader ever finds a mixture (row D5, `spec/Resync.tla`). */

import { spawnSync } from "node:child_process";
import { randomUUID } from "node:crypto";
import {
  existsSync,
  linkSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  statSync,
  truncateSync,
  writeFileSync,
} from "node:fs";
import { open } from "node:fs/promises";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import * as fc from "fast-check";
import { expect, onTestFinished, test, vi } from "vitest";
import { isLastRound } from "../../../../../src/daemon/worker/replicas/resync-rounds.ts";
import type { RunDir } from "../../../../../src/drivers/driver.ts";
import { openOfflineView } from "../../../../../src/drivers/disks/snapshots/point-in-time-view.ts";
import { keepVolume } from "../../../../../src/drivers/disks/snapshots/kept-volume.ts";
import { PatchDraft } from "../../../../../src/drivers/disks/copies/patch-draft.ts";
import {
  blockExtents,
  chunkExtents,
  clusterBytes,
  writeEmptyImage,
} from "../../../../../src/drivers/disks/copies/patch-files.ts";
import { CopyServer } from "../../../../../src/drivers/qemu/links/copy-server.ts";
import { requireVolume } from "../../../../../src/drivers/disks/volumes/volume-file.ts";
import { inspectVolume, installVolume } from "../../../../../src/drivers/disks/volumes/volume-integrity.ts";
import { replaceVolume } from "../../../../../src/drivers/disks/snapshots/volume-snapshots.ts";
import { snapshotPath } from "../../../../../src/drivers/disks/volumes/volume-names.ts";
import { readSection, type SectionRequest } from "../../../../../src/drivers/disks/volumes/volume-transfer.ts";
import { remainsDuring, writeRemains } from "../../power-cuts.ts";
import { seed } from "../../../../seeds.ts";
import { permitFor, withRecords } from "../../../../conformance/vm/disk-records.ts";

const mib = 2 ** 20;
const layout = { diskMib: 3 };

const contentOf = (...chunks: number[]): Buffer => Buffer.concat(chunks.map((value) => Buffer.alloc(mib, value)));
/** Returns the value of each chunk; -1 if it has several. */
const chunksOf = (path: string): number[] => {
  const content = readFileSync(path);
  return Array.from({ length: content.length / mib }, (_, chunkIndex) => {
    const value = content[chunkIndex * mib]!;
    return content.subarray(chunkIndex * mib, (chunkIndex + 1) * mib).equals(Buffer.alloc(mib, value)) ? value : -1;
  });
};

/** Fetches a new file, and puts it in the place of the copy. */
async function fillFile(server: CopyServer, ask: Parameters<CopyServer["receiveFile"]>[0]): Promise<void> {
  const file = await server.receiveFile(ask);
  await installVolume(await permitFor({ path: dirname(dirname(file)) }, "fill"), file);
}

function pair(former: number[], next: number[]) {
  const root = mkdtempSync(join(tmpdir(), "blixard-patch-"));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const dir = withRecords({ path: join(root, randomUUID()) });
  const volume = join(root, "volume.raw");
  const copy = join(dir.path, "disk.raw");
  mkdirSync(dir.path);
  writeFileSync(volume, contentOf(...next));
  writeFileSync(copy, contentOf(...former));
  const bytes = next.length * mib;
  const compare = (section: SectionRequest) => readSection(volume, section);
  const server = new CopyServer(dir);
  const fill = async () => {
    await using patch = await server.receivePatch({ bytes, usedBytes: bytes, changedBytes: 0, compare });
    await patch?.apply(await permitFor(dir, "fill"), "", 0);
    return patch !== null;
  };
  /** The chunks of one comparison reach the patch in any order, so each chunk gets a comparison of its own. */
  const compareInOrder = async (draft: PatchDraft) => {
    const part = join(root, "part.raw");
    for (const [chunkIndex, value] of next.entries()) {
      writeFileSync(part, contentOf(...former.with(chunkIndex, value)));
      await draft.compare((section) => readSection(part, section));
    }
  };
  return { root, dir, volume, copy, bytes, compare, compareInOrder, server, fill };
}

/** Returns a copy whose resync has failed after the first of two chunks. */
async function mixture(first = 2) {
  const both = pair([1, 1, 1], [first, 1, 3]);
  const draft = await PatchDraft.begin(both.copy, both.bytes);
  await both.compareInOrder(draft);
  const handle = await open(both.copy);
  const methods = Object.getPrototypeOf(handle);
  await handle.close();
  const real = methods.write;
  const spy = vi.spyOn(methods, "write").mockImplementation(function (this: unknown, ...args: unknown[]) {
    if (args[3] === 2 * mib) return Promise.reject(Object.assign(new Error("full"), { code: "ENOSPC" }));
    return real.apply(this, args);
  });
  await expect(
    draft.commit(await permitFor(both.dir, "fill"), 0).finally(() => spy.mockRestore()),
  ).rejects.toMatchObject({
    code: "DISK_FULL",
  });
  await draft.close();
  await both.server.end();
  expect(chunksOf(both.copy)).toEqual([first, 1, 1]);
  return both;
}

test("the copy gets the chunks that differ, holes and a larger size, and stays the same file", async () => {
  const { copy, fill } = pair([1, 1, 1, 1], [1, 2, 0, 0, 0, 3]);
  const { ino } = statSync(copy);
  expect(await fill()).toBe(true);
  expect([chunksOf(copy), statSync(copy).ino, existsSync(`${copy}.patch`)]).toEqual([[1, 2, 0, 0, 0, 3], ino, false]);
  expect(statSync(copy).blocks * 512).toBeLessThan(4 * mib);
});

test("a power cut after any step leaves the former copy or the new one", async () => {
  const { root, dir, copy, bytes, compareInOrder } = pair([1, 1], [2, 3]);
  const all = await remainsDuring(dir.path, async () => {
    const draft = await PatchDraft.begin(copy, bytes);
    await compareInOrder(draft);
    await draft.commit(await permitFor(dir, "fill"), 0);
    await draft.close();
  });
  const outcomes = new Set<string>();
  for (const remains of all) {
    const path = join(root, "after");
    writeRemains(path, remains);
    const before = chunksOf(join(path, "disk.raw"));
    expect(await inspectVolume({ path })).toBeNull();
    outcomes.add(`${before} becomes ${chunksOf(join(path, "disk.raw"))}`);
    rmSync(path, { recursive: true });
  }
  expect([...outcomes].sort()).toEqual(["1,1 becomes 1,1", "1,1 becomes 2,3", "2,1 becomes 2,3", "2,3 becomes 2,3"]);
});

/** Each returns the file in which it has found the copy. */
const readers: Record<string, (dir: RunDir, copy: string) => Promise<string>> = {
  "a check, which precedes each move and backup": (dir, copy) => inspectVolume(dir).then(() => copy),
  "a start": (dir, copy) => requireVolume(dir, layout).then(() => copy),
  "a clone": async (_dir, copy) => (await openOfflineView(copy, () => false)).release().then(() => copy),
  "a snapshot that keeps the copy": async (dir) => snapshotPath(dir, (await keepVolume(dir, "kept", layout))!),
  "a restore, which keeps what it replaces": async (dir) => {
    writeFileSync(join(dir.path, "restored"), contentOf(7, 7, 7));
    await replaceVolume(dir, join(dir.path, "restored"), "before-restore-1", layout);
    expect([await inspectVolume(dir), chunksOf(join(dir.path, "disk.raw"))]).toEqual([null, [7, 7, 7]]);
    return snapshotPath(dir, "before-restore-1");
  },
};

test.for(Object.entries(readers))("%s first completes an interrupted resync", async ([, read]) => {
  const { dir, copy } = await mixture();
  expect(chunksOf(await read(dir, copy))).toEqual([2, 1, 3]);
});

const damages: Record<string, (patch: string) => void> = {
  "is cut": (patch) => truncateSync(join(patch, "chunks"), mib + 8),
  "is missing": (patch) => rmSync(join(patch, "chunks")),
  "has a damaged mark": (patch) => writeFileSync(join(patch, "complete.json"), "{"),
};

test.for(Object.entries(damages))(
  "a mixture whose patch %s is never used, and a new file replaces it",
  async ([, damage]) => {
    const { dir, copy, compare, server, fill } = await mixture();
    damage(`${copy}.patch`);
    expect(await inspectVolume(dir)).toMatchObject({ kind: "unreadable", detail: expect.stringMatching(/resync/) });
    for (const use of [
      requireVolume(dir, layout),
      openOfflineView(copy, () => false),
      keepVolume(dir, "kept", layout),
    ].map((it) => it.catch((error: unknown) => error)))
      expect(await use).toMatchObject({ code: "DISK_FAILED" });
    expect(await fill()).toBe(false);
    await fillFile(server, compare);
    expect([await inspectVolume(dir), chunksOf(copy)]).toEqual([null, [2, 1, 3]]);
  },
);

test("a program that makes a hole, and outlives its daemon, does not change the copy later", async () => {
  const programs = mkdtempSync(join(tmpdir(), "blixard-programs-"));
  onTestFinished(() => rmSync(programs, { recursive: true }));
  const late = join(programs, "arguments");
  writeFileSync(join(programs, "flock"), `#!/bin/sh\nprintf '%s\\n' "$@" >${late}\nexit 1\n`, { mode: 0o755 });
  vi.stubEnv("PATH", `${programs}:${process.env["PATH"]}`);
  const { dir, copy } = await mixture(0).finally(() => vi.unstubAllEnvs());
  // The next attempt gets no further than to revoke the permit.
  truncateSync(join(`${copy}.patch`, "complete.json"));
  await inspectVolume(dir);
  writeFileSync(copy, contentOf(5), { flag: "r+" });
  const { status } = spawnSync("flock", readFileSync(late, "utf8").trimEnd().split("\n"));
  expect([status, chunksOf(copy)]).toEqual([1, [5, 1, 1]]);
});

test("the new file of an interrupted fill is resumed, not replaced by a patch", async () => {
  const { copy, server, fill, compare } = pair([1, 1], [2, 3]);
  async function* breaking(section: SectionRequest) {
    for await (const piece of compare(section)) if (piece.kind !== "end") yield piece;
  }
  await expect(fillFile(server, breaking)).rejects.toThrow("the sender stopped");
  expect(await fill()).toBe(false);
  const sent: string[] = [];
  await fillFile(server, async function* (section) {
    for await (const piece of compare(section)) yield (sent.push(piece.kind), piece);
  });
  expect([sent.includes("chunk"), chunksOf(copy)]).toEqual([false, [2, 3]]);
});

test("a patch is never applied to the file that replaces its copy", async () => {
  const { dir, copy } = await mixture();
  writeFileSync(join(dir.path, "arrived"), contentOf(7, 7, 7));
  await installVolume(await permitFor(dir, "fill"), join(dir.path, "arrived"));
  expect([await inspectVolume(dir), chunksOf(copy)]).toEqual([null, [7, 7, 7]]);
});

test("a copy that is also a snapshot is neither patched nor served to a guest", async () => {
  const { dir, copy, bytes, server, fill, compare } = pair([1, 1, 1], [2, 1, 3]);
  const snapshot = snapshotPath(dir, (await keepVolume(dir, "scrub", layout))!);
  const order = { link: "link", bytes, host: "127.0.0.1", ports: { first: 7300, last: 7999 } };
  await expect(server.reopen(order)).rejects.toThrow("its file is kept as snapshot scrub");
  expect(await fill()).toBe(false);
  await fillFile(server, compare);
  expect([chunksOf(snapshot), chunksOf(copy)]).toEqual([
    [1, 1, 1],
    [2, 1, 3],
  ]);
});

test("a copy that becomes a snapshot while its patch arrives stays as it is", async () => {
  const { root, dir, copy, bytes, compare } = pair([1, 1], [2, 3]);
  const draft = await PatchDraft.begin(copy, bytes);
  await draft.compare(compare);
  linkSync(copy, join(root, "snapshot"));
  await expect(draft.commit(await permitFor(dir, "fill"), 0).finally(() => draft.close())).rejects.toThrow(
    "has become a snapshot",
  );
  expect([chunksOf(copy), existsSync(`${copy}.patch`)]).toEqual([[1, 1], false]);
});

test(`the files of a patch name only ranges of the volume and of themselves, whatever they have (seed ${seed})`, async () => {
  const { root } = pair([], []);
  const bytes = 2 * mib + 512;
  const word = fc.oneof(
    fc.nat(3),
    fc.nat(7).map((cluster) => cluster * clusterBytes),
    fc.nat(2 ** 31 - 1),
    fc.constant(2 ** 31),
  );
  // The start of the file, the first level, and the two clusters behind it.
  const change = fc.tuple(fc.constantFrom(0, 3, 4, 5), fc.nat(3), word);
  const property = fc.property(fc.array(change, { maxLength: 12 }), fc.nat(6 * clusterBytes), async (changes, size) => {
    const file = await open(join(root, "image"), "w+");
    await writeEmptyImage(file, bytes);
    for (const [cluster, slot, value] of [[3, 1, 4 * clusterBytes] as const, ...changes]) {
      const written = Buffer.alloc(4);
      written.writeUInt32BE(value);
      await file.write(written, 0, 4, cluster * clusterBytes + slot * 4);
    }
    const fileBytes = size % 2 === 0 ? 6 * clusterBytes : size;
    await file.truncate(fileBytes);
    for (const extentsOf of [blockExtents, chunkExtents]) {
      const outside: unknown[] = [];
      let count = 0;
      try {
        for await (const { position, length, offset } of extentsOf(file, bytes)) {
          if (length <= 0 || position + length > bytes || (offset !== null && offset + length > fileBytes))
            outside.push(position);
          if (++count === 40) break;
        }
      } catch (error) {
        expect(error).toMatchObject({ code: "DISK_FAILED" });
      }
      expect(outside).toEqual([]);
    }
    await file.close();
  });
  await fc.assert(property, { seed, numRuns: 100 });
});

test("the guest is stopped when little is left, when rounds stop shrinking, or after eight of them", () => {
  const cases = [
    [mib, []],
    [8 * mib, []],
    [8 * mib, [100 * mib]],
    [8 * mib, [10 * mib]],
    [80 * mib, [100 * mib]],
    [80 * mib, Array.from({ length: 8 }, () => 80 * mib)],
  ] as const;
  expect(cases.map(([bytes, rounds]) => isLastRound(bytes, rounds))).toEqual([true, false, false, true, false, true]);
});
