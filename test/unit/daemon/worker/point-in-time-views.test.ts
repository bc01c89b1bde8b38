/** What backups, snapshots and clones read of a disk (rows D6 and D10). */

import { randomUUID } from "node:crypto";
import { linkSync, mkdirSync } from "node:fs";
import { join } from "node:path";
import { beforeEach, expect, onTestFinished, test } from "vitest";
import type { VmRecord } from "../../../../src/core/state-machine/model/records.ts";
import type { DaemonConfig } from "../../../../src/daemon/host/config.ts";
import { openRunDirectories } from "../../../../src/daemon/host/run-directories.ts";
import { freeDeletedDisks } from "../../../../src/daemon/worker/disks/deleted-disks.ts";
import { PointInTimeViews } from "../../../../src/daemon/worker/backups/point-in-time-views.ts";
import { Snapshots } from "../../../../src/daemon/worker/backups/snapshots.ts";
import { FileVolume } from "../../../../src/drivers/disks/volumes/file-volume.ts";
import { type PointInTimeView, openOfflineView } from "../../../../src/drivers/disks/snapshots/point-in-time-view.ts";
import { FileGrowth } from "../../../../src/drivers/qemu/disks/file-growth.ts";
import { Qmp } from "../../../../src/drivers/qemu/qmp-commands.ts";
import { skipWithout } from "../../../optional-programs.ts";
import { countSearches, makeSparse, scratchDirectory, textsAt } from "../../drivers/sparse-files.ts";
import { startedWorker } from "./job-worker.ts";
import { allWithRecords } from "../../../conformance/vm/disk-records.ts";

const sizeMib = 8_192;
const texts = { 0: "root", 100: "deleted", 5_000: "deleted", 8_000: "logs" };
const chunkIndexes = Object.keys(texts).map(Number);
const withoutDeleted = { 0: "root", 8_000: "logs" };
/** A disk between these two was deleted. `logs` has grown, and is still in its former range. */
const former = [{ offsetMib: 8_000, diskMib: 100, untilMib: 8_392 }];
const disks = [
  { name: "root", port: 0, offsetMib: 0, diskMib: 100 },
  { name: "logs", port: 2, offsetMib: sizeMib, diskMib: 200, former },
];
const afterDeletion = { diskMib: 8_392, disks };

beforeEach((context) => skipWithout(context, "perl", "fallocate"));

/** With `changed`, the VM runs, and its driver knows these changes. */
async function workerWith(layout: object, changed?: Uint8Array) {
  const runs = allWithRecords(openRunDirectories({ dataDir: scratchDirectory() } as DaemonConfig));
  const uuid = randomUUID();
  const dir = runs.of(uuid);
  mkdirSync(dir.path, { recursive: true });
  const path = makeSparse(join(dir.path, "disk.raw"), sizeMib, texts);
  const reads: number[] = [];
  const openView = async (): Promise<PointInTimeView> => {
    const view = await openOfflineView(path, () => false);
    return {
      ...view,
      changed: changed!,
      read: (chunkIndex, total) => (reads.push(chunkIndex), view.read(chunkIndex, total)),
    };
  };
  const { vms, options } = await startedWorker({ runs }, changed && { uuid, handle: { openView } });
  Object.assign(vms.disks, { findBeforeUse: async () => null });
  const views = new PointInTimeViews(options, vms);
  const vm = { uuid, owner: "n1", disk: "made", spec: { name: "db", driver: "qemu", ...layout } } as VmRecord;
  const over = new AbortController();
  const client = { user: "", signal: over.signal };

  /** Returns the chunks with data that a backup gets of these sections. */
  async function chunksOf(
    opening: ReturnType<PointInTimeViews["openView"]>,
    sections = [[0, sizeMib]],
  ): Promise<number[]> {
    const { id } = (await opening.next()).value;
    onTestFinished(async () => void (await opening.return(undefined)));
    const found: number[] = [];
    for (const [start = 0, until = 0] of sections)
      for (let first = start; first < until;) {
        const sparse = { until, places: [], hashes: Buffer.alloc(0) };
        for await (const piece of views.read({ id, nodeId: "n1", first, hashes: Buffer.alloc(0), sparse })) {
          if (piece.kind === "chunk") found.push(piece.place!);
          if (piece.kind === "end") first = piece.place!;
        }
      }
    return found;
  }
  return { dir, path, vm, vms, options, held: views, client, reads, chunksOf };
}

test("the chunks that QEMU has marked are read without a search for holes", async () => {
  const changed = Buffer.alloc(sizeMib / 8);
  for (const chunkIndex of [100, 101, 5_000]) changed[chunkIndex >> 3]! |= 1 << (chunkIndex & 7);
  const { vm, held, client, chunksOf } = await workerWith({ diskMib: sizeMib }, changed);
  const searches = countSearches();
  const sections = [
    [100, 102],
    [5_000, 5_001],
  ];
  expect([await chunksOf(held.openView(vm, client), sections), searches()]).toEqual([[100, 5_000], 0]);
});

test("free space that a guest has discarded is marked, but not read", async () => {
  const { vm, held, client, reads, chunksOf } = await workerWith({ diskMib: sizeMib }, Buffer.alloc(sizeMib / 8, 255));
  expect(await chunksOf(held.openView(vm, client))).toEqual(chunkIndexes);
  expect(reads.length).toBeLessThan(100);
});

test("QEMU knows which disks were deleted, so their ranges are freed without a search", async () => {
  const { dir, path } = await workerWith(afterDeletion);
  const searches = countSearches();
  const growth = new FileGrowth(dir, new Qmp(async () => ({ kind: "ok", value: {} })));
  await growth.removeRanges([], afterDeletion, () => Promise.reject(new Error("nothing is to be freed")));
  await growth.removeRanges(["range-100"], afterDeletion, async () => undefined);
  expect([textsAt(path, chunkIndexes), searches()]).toEqual([withoutDeleted, 0]);
});

test("a deleted disk that is not freed yet is in no backup, clone or snapshot", async () => {
  const { dir, vm, vms, options, held, client, chunksOf } = await workerWith(afterDeletion);
  expect(await chunksOf(held.openView(vm, client))).toEqual([0, 8_000]);
  expect(await chunksOf(held.openCopyView(vm, client))).toEqual([0, 8_000]);
  await new Snapshots(options, vms, held).create(vm, "later", () => undefined, client);
  expect(textsAt(join(dir.path, "snapshots/later.raw"), chunkIndexes)).toEqual(withoutDeleted);
});

test("a file that is being read, or is also a snapshot, is freed later", async () => {
  const { dir, path, vm, vms, options, held, client, chunksOf } = await workerWith(afterDeletion);
  const free = async () => [await freeDeletedDisks(options, vms, vm), textsAt(path, chunkIndexes)];
  const { end } = await vms.beginJob(vm.uuid, "read");
  expect(await free()).toEqual([false, texts]);
  end();
  mkdirSync(join(dir.path, "snapshots"));
  linkSync(path, join(dir.path, "snapshots/kept.raw"));
  expect(await free()).toEqual([false, texts]);
  const volume = new FileVolume(dir);
  expect(
    await chunksOf(
      held.openSnapshotView(vm, volume, "kept", { layout: afterDeletion, bytes: Infinity }, client.signal),
    ),
  ).toEqual([0, 8_000]);
  await volume.removeSnapshot("kept");
  expect(await free()).toEqual([true, withoutDeleted]);
});
