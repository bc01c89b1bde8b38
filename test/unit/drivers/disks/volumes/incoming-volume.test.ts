/** A disk that a client sends becomes the disk of a VM as a whole, or not at all (row D5). */

import { randomUUID } from "node:crypto";
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { open, rename } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setImmediate } from "node:timers/promises";
import { expect, onTestFinished, test, vi } from "vitest";
import { hashOf, sparedBytes } from "../../../../../src/drivers/disks/volumes/volume-transfer.ts";
import { IncomingVolume } from "../../../../../src/drivers/disks/volumes/incoming-volume.ts";
import { sampleBytes } from "../../../../seeds.ts";

const data = sampleBytes(1024 * 1024);

async function received() {
  const root = mkdtempSync(join(tmpdir(), "blixard-incoming-"));
  onTestFinished(() => rmSync(root, { recursive: true, force: true }));
  const dir = { path: join(root, randomUUID()) };
  const disk = await IncomingVolume.open(dir, { bytes: data.length, dataBytes: data.length });
  await disk.write({ place: 0, sha256: await hashOf(data), data });
  return { root, file: join(dir.path, "disk.raw"), disk };
}

test("a disk that is being completed when its client disconnects stays complete", async () => {
  const { file, disk } = await received();
  const handle = await open(tmpdir());
  const prototype = Object.getPrototypeOf(handle) as typeof handle;
  await handle.close();
  const sync = prototype.sync;
  // As on a slow disk: other work goes on for a while.
  const slow = vi.spyOn(prototype, "sync").mockImplementation(async function (this: typeof handle) {
    await sync.call(this);
    for (let turn = 0; turn < 1_000; turn += 1) await setImmediate();
  });
  onTestFinished(() => slow.mockRestore());
  await Promise.all([disk.complete(1), disk.close()]);
  expect(readFileSync(file).equals(data)).toBe(true);
});

test("a late chunk does not reach the disk of the VM", async () => {
  const { root, disk } = await received();
  const file = join(root, "restored.raw");
  const other = sampleBytes(data.length);
  await disk.handOver(1, (draft) => rename(draft, file));
  await expect(disk.write({ place: 0, sha256: await hashOf(other), data: other })).rejects.toThrow("is complete");
  await disk.close();
  expect(readFileSync(file).equals(data)).toBe(true);
});

test("a request to complete a disk can be repeated, also while the first is in progress", async () => {
  const { root, file, disk } = await received();
  await expect(disk.complete(2)).rejects.toThrow("1 of 2 MiB of the disk arrived");
  await Promise.all([disk.complete(1), disk.complete(1)]);
  await disk.complete(1);
  expect(existsSync(file)).toBe(true);
  await disk.withdraw();
  await disk.close();
  expect(readdirSync(root)).toEqual([]);
});

test("a disk that turns out to be too large leaves the room that the log of the daemon needs", async () => {
  const root = mkdtempSync(join(tmpdir(), "blixard-incoming-"));
  onTestFinished(() => rmSync(root, { recursive: true, force: true }));
  const sha256 = await hashOf(data);
  let free = sparedBytes + 100 * data.length;
  const wanted = { bytes: 200 * data.length, dataBytes: 0, freeBytes: async () => free };
  const disk = await IncomingVolume.open({ path: join(root, randomUUID()) }, wanted);
  const send = async (): Promise<void> => {
    for (let chunkIndex = 0; chunkIndex < 200; chunkIndex += 1) {
      await disk.write({ place: chunkIndex, sha256, data });
      free -= data.length;
    }
  };
  await expect(send()).rejects.toMatchObject({ code: "DISK_FULL" });
  expect(free).toBeGreaterThanOrEqual(sparedBytes);
  await disk.close();
});
