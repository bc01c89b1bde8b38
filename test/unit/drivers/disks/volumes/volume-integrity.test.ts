/** A truncated file is told from one that waits for growth, and a scrub continues where it was (row D2). */

import { createHash, randomUUID } from "node:crypto";
import {
  mkdirSync,
  mkdtempSync,
  readlinkSync,
  rmSync,
  statSync,
  symlinkSync,
  truncateSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { InvariantViolation } from "../../../../../src/base/assert.ts";
import { keepUp } from "../../../../../src/daemon/worker/replicas/link-upkeep.ts";
import { FileVolume } from "../../../../../src/drivers/disks/volumes/file-volume.ts";
import { giveUpVolume } from "../../../../../src/drivers/disks/snapshots/kept-volume.ts";
import { readScrubProgress } from "../../../../../src/drivers/disks/copies/scrub-progress.ts";
import { ensureVolume, requireVolume } from "../../../../../src/drivers/disks/volumes/volume-file.ts";
import { inspectVolume, installVolume } from "../../../../../src/drivers/disks/volumes/volume-integrity.ts";
import { findDamage } from "../../../../../src/drivers/disks/copies/volume-scrub.ts";
import { receiveVolume } from "../../../../../src/drivers/disks/volumes/volume-transfer.ts";
import { permitFor, withRecords } from "../../../../conformance/vm/disk-records.ts";

const mib = 1024 * 1024;

async function volumeOf(diskMib: number) {
  const root = mkdtempSync(join(tmpdir(), "blixard-integrity-"));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const dir = withRecords({ path: join(root, randomUUID()) });
  mkdirSync(dir.path);
  await ensureVolume(dir, { diskMib });
  return { dir, path: join(dir.path, "disk.raw") };
}

test("a file grows to the size of its disks, but a truncated one stays as it is until it is put back", async () => {
  const { dir, path } = await volumeOf(4);
  const larger = { diskMib: 8, disks: [{ name: "root", port: 0, offsetMib: 0, diskMib: 8 }] };
  await requireVolume(dir, larger);
  truncateSync(path, 8 * mib - 1);
  await expect(requireVolume(dir, larger)).rejects.toThrow("is truncated from 8 MiB to 8388607 B");
  expect(statSync(path).size).toBe(8 * mib - 1);
  writeFileSync(path, Buffer.alloc(8 * mib));
  expect(await inspectVolume(dir)).toBeNull();
});

test("a file that was truncated under a guest stays damaged when it grows again, until another one replaces it", async () => {
  const { dir, path } = await volumeOf(4);
  truncateSync(path, mib);
  await inspectVolume(dir, true);
  truncateSync(path, 4 * mib);
  expect(await inspectVolume(dir)).toMatchObject({ kind: "truncated" });
  writeFileSync(`${path}.part`, Buffer.alloc(2 * mib));
  await installVolume(await permitFor(dir, "fill"), `${path}.part`);
  expect(await inspectVolume(dir)).toBeNull();
});

test("a scrub continues where an earlier link or daemon has stopped", async () => {
  const { dir } = await volumeOf(200);
  const asked: number[] = [];
  const scrubUntil = async (lastMib: number): Promise<void> => {
    const over = new AbortController();
    const linkCopy = async ({ step, places = [] }: { step: string; places?: number[] }) => {
      if (step === "hash" && places.length > 0) asked.push(places[0]!);
      if (places.includes(lastMib as never)) over.abort();
      // As release 0.4.0 does, it does not list its data.
      return { hashes: new Uint8Array(32 * places.length), dataUntil: 0 };
    };
    // A restart of the VM makes the next scrub wait, but not one that has begun.
    const comparedMs = async () => (asked.length === 0 ? 0 : Date.now());
    const link = { forgetDurable: async () => {}, comparedMs, noteCompared: async () => over.abort() };
    const options = { runs: { of: () => dir }, log: { info() {} }, scrubEveryMs: 10 };
    const copy = { uuid: "u", name: "link", link, peer: { vm: { linkCopy } } };
    // The timers of the upkeep do not keep a process alive.
    const timer = setInterval(() => {}, 1_000);
    await keepUp(options as never, { requireIntact: async () => {} } as never, copy as never, over.signal);
    clearInterval(timer);
  };
  await scrubUntil(64);
  expect(readScrubProgress(dir)).toEqual({ nextMib: 128, completedMs: 0 });
  await scrubUntil(-1);
  expect(asked).toEqual([0, 64, 128, 192]);
  expect(readScrubProgress(dir)).toEqual({ nextMib: 0, completedMs: expect.toSatisfy((ms) => ms > 0) });
});

test("a scrub reports a part of its own file that cannot be read, and does not blame the copy", async () => {
  const { dir } = await volumeOf(1);
  const errors: string[] = [];
  // A directory can be opened, but not read.
  const damaged = await findDamage({
    path: dir.path,
    link: null as never,
    hashesOfCopy: async () => new Uint8Array(32),
    latestLayout: async () => ({ diskMib: 1 }),
    dataOfCopy: async () => ({ places: [0], until: 1 }),
    signal: new AbortController().signal,
    first: 0,
    onProgress: async () => {},
    onUnreadable: async ({ message }) => void errors.push(message),
  });
  expect([damaged, errors]).toEqual([null, [expect.stringContaining("the disk cannot be read at 0 MiB")]]);
});

test("an image does not replace a volume that cannot be read", async () => {
  const { dir, path } = await volumeOf(1);
  const image = { path: join(dir.path, "image"), sha256: createHash("sha256").update("new").digest("hex") };
  writeFileSync(image.path, "new");
  rmSync(path);
  symlinkSync(path, path);
  await expect(new FileVolume(dir).makeFromImage({ diskMib: 1 }, image)).rejects.toThrow("ELOOP");
  expect(readlinkSync(path)).toBe(path);
});

test("a call that would destroy the only copy of data violates an invariant", async () => {
  const { dir, path } = await volumeOf(1);
  const ask = () => expect.unreachable();
  await expect(installVolume(await permitFor(dir, "fill"), path)).rejects.toThrow(InvariantViolation);
  await expect(receiveVolume({ path, older: `${path}.part`, ask })).rejects.toThrow(InvariantViolation);
  await expect(giveUpVolume(dir, "", 0)).rejects.toThrow(InvariantViolation);
  expect(statSync(path).size).toBe(mib);
});
