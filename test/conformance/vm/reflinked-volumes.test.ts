/**
 * Snapshots and clones on a file system that can share blocks (row D6): they take no space of their own, contain one
 * point in time, and do not change when the disk does.
 */

import { execFileSync, spawnSync } from "node:child_process";
import { randomUUID } from "node:crypto";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, statfsSync, truncateSync, writeFileSync } from "node:fs";
import { open } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeEach, describe, expect, test } from "vitest";
import { copySnapshot, createSnapshot, replaceVolume } from "../../../src/drivers/disks/snapshots/volume-snapshots.ts";
import {
  type PointInTimeView,
  openReflinkView,
  openOfflineView,
} from "../../../src/drivers/disks/snapshots/point-in-time-view.ts";
import { withoutDeletedDisks } from "../../../src/drivers/disks/snapshots/view-reading.ts";
import { IncomingVolume } from "../../../src/drivers/disks/volumes/incoming-volume.ts";
import { runDirectory } from "../../../src/drivers/run-directory.ts";
import { canReflink } from "../../../src/drivers/disks/snapshots/reflink.ts";
import { sampleBytes } from "../../seeds.ts";
import { withRecords } from "./disk-records.ts";

const mib = 1024 * 1024;
const root = mkdtempSync(join(tmpdir(), "blixard-shared-"));
const directory = join(root, "vms");
const image = join(root, "image");
mkdirSync(directory);
writeFileSync(image, "");
truncateSync(image, 256 * mib);
const succeeds = (command: string, ...args: readonly string[]): boolean => spawnSync(command, args).status === 0;
const isMounted = succeeds("mkfs.btrfs", "-q", image) && succeeds("mount", "-o", "loop", image, directory);
if (!isMounted) rmSync(root, { recursive: true });

const why = isMounted ? "" : " (skipped: this needs root, a loop device and mkfs.btrfs)";
describe.skipIf(!isMounted)(`disks that share their blocks${why}`, () => {
  let dir: { readonly path: string };
  let disk: string;
  const ignore = (): void => undefined;

  afterAll(() => {
    execFileSync("umount", [directory]);
    rmSync(root, { recursive: true });
  });
  beforeEach(() => {
    dir = withRecords(runDirectory(directory, randomUUID()));
    disk = join(dir.path, "disk.raw");
    mkdirSync(dir.path);
  });

  /** Returns how much space `work` takes on the file system. */
  async function spaceOf(work: () => Promise<unknown>): Promise<number> {
    const free = (): number => {
      execFileSync("sync", ["-f", directory]);
      const { bfree, bsize } = statfsSync(directory);
      return bfree * bsize;
    };
    const before = free();
    await work();
    return before - free();
  }

  async function cloneOf(view: PointInTimeView): Promise<string> {
    const clone = withRecords(runDirectory(directory, randomUUID()));
    const incoming = await IncomingVolume.open(clone, { bytes: view.bytes, dataBytes: 0, like: view });
    expect(incoming.isFilled).toBe(true);
    await incoming.complete(0);
    await incoming.close();
    return join(clone.path, "disk.raw");
  }

  test("snapshots and clones take no space, and keep their content when the disk changes", async () => {
    const content = sampleBytes(24 * mib);
    writeFileSync(disk, content);
    const layout = { diskMib: 24 };
    let clone = "";
    const space = await spaceOf(async () => {
      const view = await openOfflineView(disk, () => false);
      await createSnapshot(dir, "one", view, { layout, onBytes: ignore });
      clone = await cloneOf(view);
      await view.release();
    });
    expect(space).toBeLessThan(2 * mib);
    writeFileSync(disk, sampleBytes(24 * mib));
    expect(readFileSync(clone).equals(content)).toBe(true);
    const revert = async () =>
      replaceVolume(dir, await copySnapshot(dir, "one", { onBytes: ignore }), "before-1", layout);
    expect(await spaceOf(revert)).toBeLessThan(2 * mib);
    expect(readFileSync(disk).equals(content)).toBe(true);
  });

  test("the disk of a running VM is held at one point in time, and the VM continues", async () => {
    const record = 4_096;
    const file = await open(disk, "w+");
    await file.truncate(16 * mib);
    let written = 0;
    const end = new AbortController();
    const writes = (async () => {
      for (; !end.signal.aborted && written < 4_000; written += 1) {
        await file.write(Buffer.alloc(record, 1 + (written % 255)), 0, record, written * record);
        if (written % 16 === 0) await file.datasync();
      }
    })();
    await expect.poll(() => written, { timeout: 60_000 }).toBeGreaterThan(100);
    const before = written;
    const view = (await openReflinkView(disk, (take) => take()))!;
    const clone = readFileSync(await cloneOf(view));
    await expect.poll(() => written, { timeout: 60_000 }).toBeGreaterThan(before);
    end.abort();
    await writes;
    const records = Array.from({ length: 4_000 }, (_, at) => clone[at * record]!);
    const count = records.findIndex((value) => value === 0);
    expect(count).toBeGreaterThanOrEqual(before);
    expect(records.slice(0, count).every((value, at) => value === 1 + (at % 255))).toBe(true);
    expect(records.slice(count).every((value) => value === 0)).toBe(true);
    expect((await view.read(0, view.bytes)).equals(clone.subarray(0, mib))).toBe(true);
    await view.release();
    await file.close();
  });

  test("a clone shares no block of a deleted disk", async () => {
    writeFileSync(disk, Buffer.alloc(2 * mib, 1));
    const view = await openOfflineView(disk, () => false);
    const layout = { diskMib: 2, disks: [{ name: "root", port: 0, offsetMib: 0, diskMib: 1 }] };
    const clone = await cloneOf(withoutDeletedDisks(view, layout)).finally(() => view.release());
    expect(readFileSync(clone).equals(Buffer.concat([Buffer.alloc(mib, 1), Buffer.alloc(mib)]))).toBe(true);
  });

  test("the support for shared blocks is detected for each file system", async () => {
    expect([await canReflink(directory), await canReflink("/dev/shm")]).toEqual([true, false]);
  });
});
