/** The layout note beside the file of a volume: a size proves no finished copy (row D2). */

import { randomUUID } from "node:crypto";
import { cpSync, mkdirSync, mkdtempSync, readFileSync, renameSync, rmSync, statSync } from "node:fs";
import { truncateSync, writeFileSync } from "node:fs";
import { open } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import type { Volume } from "../../../../../src/core/state-machine/model/disks/volume-layout.ts";
import { forDraft, punchRanges } from "../../../../../src/drivers/disks/permits/destructive-calls.ts";
import { keepVolume } from "../../../../../src/drivers/disks/snapshots/kept-volume.ts";
import { listSnapshots } from "../../../../../src/drivers/disks/snapshots/volume-snapshots.ts";
import { fileDevice } from "../../../../../src/drivers/disks/volumes/block-device.ts";
import { checkLayout, keepingLayout, layoutFile } from "../../../../../src/drivers/disks/volumes/layout-file.ts";
import { ensureVolume } from "../../../../../src/drivers/disks/volumes/volume-file.ts";
import { fitVolume, gapsWithData } from "../../../../../src/drivers/disks/volumes/volume-fitting.ts";
import { withRecords } from "../../../../conformance/vm/disk-records.ts";
import { mebibyte, sized, withDisk, withLarger, withoutDisk } from "../../../../conformance/vm/volume-steps.ts";
import { writeAt } from "../../../../system/support/marked-disk.ts";

/** root is at 0 to 2 MiB, and data at 2 to 4. */
const small = withDisk(sized(2), "data", 2);
/** root has moved to 4 to 8. */
const large = withLarger(small, "root", 4);

async function volume({ isProvisional = false } = {}) {
  const root = mkdtempSync(join(tmpdir(), "blixard-layout-"));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const cluster: { layout?: Volume } = {};
  const records = { layout: () => cluster.layout };
  const dir = withRecords({ path: join(root, randomUUID()) }, records);
  const path = join(dir.path, "disk.raw");
  mkdirSync(dir.path);
  await ensureVolume(dir, small);
  if (isProvisional) {
    // As 0.6.0 writes it below level 9.
    const { present } = JSON.parse(readFileSync(join(dir.path, layoutFile), "utf8"));
    writeFileSync(join(dir.path, layoutFile), JSON.stringify({ present: { ...present, isProvisional } }));
  }
  writeAt(path, 0, "first");
  writeAt(path, mebibyte, "root");
  writeAt(path, 2 * mebibyte, "data");
  return {
    cluster,
    dir,
    path,
    verdict: async (layout: Volume) => (await checkLayout(dir, layout)).verdict,
    textAt: (mib: number) => readFileSync(path).toString("latin1", mib * mebibyte, mib * mebibyte + 4),
    dropNote: () => rmSync(join(dir.path, layoutFile)),
    /** What release 0.5.0 does at a start. It ignores the note. */
    async fitAsFormerRelease(layout: Volume) {
      const file = await open(path, "r+");
      await fitVolume(fileDevice(file), layout).finally(() => file.close());
      await punchRanges(forDraft(path), path, await gapsWithData(path, layout));
    },
  };
}

test("a log that went back in time does not fit, and no other resize changes the file", async () => {
  const { dir, path, verdict } = await volume();
  await ensureVolume(dir, large);
  const before = readFileSync(path);
  for (const layout of [small, withLarger(small, "root", 6), withLarger(small, "data", 6), withDisk(small, "log", 4)]) {
    expect(await verdict(layout)).toBe("other");
    await expect(ensureVolume(dir, layout)).rejects.toThrow("does not have the recorded disks");
  }
  expect(readFileSync(path).equals(before)).toBe(true);
  expect(await verdict(large)).toBe("fits");
  await keepVolume(dir, "kept", small);
  expect((await listSnapshots(dir))[0]?.description?.layout).toMatchObject({ diskMib: 8, disks: large.disks });
});

test("a deleted disk does not return empty with an older log, but a resize that never reached the file is forgotten", async () => {
  const { dir, verdict } = await volume();
  expect([await verdict(large), await verdict(small)]).toEqual(["fits", "fits"]);
  await ensureVolume(dir, withoutDisk(small, "data"));
  expect(await verdict(small)).toBe("other");
});

test.for(["with its note", "without a note", "with a provisional note"])(
  "an enlarged file %s loses no disk",
  async (how) => {
    const { dir, path, verdict, textAt, dropNote } = await volume({ isProvisional: how === "with a provisional note" });
    if (how === "without a note") dropNote();
    truncateSync(path, 10 * mebibyte);
    for (const layout of [small, large]) {
      expect(await verdict(layout)).toBe("enlarged");
      await expect(ensureVolume(dir, layout)).rejects.toThrow("does not have the recorded disks");
    }
    const advised = withLarger(large, "root", 6);
    expect(await verdict(advised)).toBe("padded");
    await ensureVolume(dir, advised);
    expect([textAt(2), textAt(5), await verdict(advised)]).toEqual(["data", "root", "fits"]);
  },
);

test("data behind the noted end may only become part of the disk that ends there", async () => {
  const { path, verdict } = await volume();
  truncateSync(path, 8 * mebibyte);
  writeAt(path, 7 * mebibyte, "tail");
  expect([await verdict(large), await verdict(withDisk(small, "log", 4))]).toEqual(["enlarged", "enlarged"]);
  expect(await verdict(withLarger(small, "data", 6))).toBe("fits");
});

test("a relocation survives a kill at each write or sync, also if the file is enlarged then", async () => {
  const sample = await open(import.meta.filename);
  const handles = Object.getPrototypeOf(sample);
  await sample.close();
  let kills = 0;
  for (let isDone = false; !isDone; kills += 1) {
    const { dir, path, verdict, textAt } = await volume();
    let left = kills;
    const spies = (["write", "sync", "datasync", "truncate"] as const).map((name) => {
      const real = handles[name];
      return vi.spyOn(handles, name).mockImplementation(function (this: unknown, ...args: unknown[]) {
        return left-- <= 0
          ? Promise.reject(Object.assign(new Error("killed"), { code: "ENOSPC" }))
          : real.apply(this, args);
      });
    });
    isDone = await ensureVolume(dir, large).then(
      () => left >= 0,
      () => false,
    );
    for (const spy of spies) spy.mockRestore();
    expect(await verdict(large), `kill ${kills}`).toBe("fits");
    truncateSync(path, 8 * mebibyte);
    await ensureVolume(dir, large);
    expect([textAt(2), textAt(4), textAt(5)], `kill ${kills}`).toEqual(["data", "firs", "root"]);
  }
  expect(kills).toBeGreaterThan(6);
});

test("a file without a note gets one if it fits the log, or a resize that is pending or interrupted", async () => {
  const { dir, path, verdict, dropNote, fitAsFormerRelease } = await volume();
  const noted = () => JSON.parse(readFileSync(join(dir.path, layoutFile), "utf8")).present.mostBytes / mebibyte;
  const withoutNote = (layout: Volume) => (dropNote(), verdict(layout));
  expect([await withoutNote(small), noted(), await withoutNote(large), noted()]).toEqual(["fits", 4, "fits", 4]);
  truncateSync(path, 5 * mebibyte);
  writeAt(path, 4 * mebibyte, "first");
  expect([await withoutNote(large), noted()]).toEqual(["fits", 5]);
  await fitAsFormerRelease(large);
  expect([await withoutNote(large), noted()]).toEqual(["fits", 8]);
  expect(await withoutNote(small)).toBe("enlarged");
  expect(await verdict(withLarger(small, "root", 6))).toBe("enlarged");
  expect(() => noted()).toThrow("ENOENT");
});

test("a disk that the log has lost is not taken for an interrupted copy", async () => {
  const { path, verdict, dropNote } = await volume();
  dropNote();
  truncateSync(path, 5 * mebibyte);
  writeAt(path, 4 * mebibyte, "a third disk");
  expect(await verdict(large)).toBe("enlarged");
});

test("upgrade to 0.6.0, rollback to 0.5.0, resize, upgrade: no copy is repeated", async () => {
  const { dir, path, verdict, textAt, fitAsFormerRelease } = await volume({ isProvisional: true });
  await fitAsFormerRelease(large);
  writeAt(path, 5 * mebibyte, "news");
  expect(await verdict(large)).toBe("fits");
  await ensureVolume(dir, large);
  expect(textAt(5)).toBe("news");
});

test("the note follows a file that replaces the volume, whenever the worker is killed", async () => {
  const { cluster, dir, path, verdict } = await volume();
  cpSync(path, `${path}.part`);
  await ensureVolume(dir, large);
  cluster.layout = small;
  const killed = (before: () => void) =>
    expect(
      keepingLayout(dir, `${path}.part`, async () => Promise.reject((before(), new Error("killed")))),
    ).rejects.toThrow();
  await killed(() => {});
  expect(await verdict(small)).toBe("other");
  await killed(() => renameSync(`${path}.part`, path));
  expect([await verdict(small), statSync(path).size]).toEqual(["fits", 4 * mebibyte]);
});

test.for(["", "{", '{"present":{"mostBytes":1,"layout":{"diskMib":"x"}}}', '{"next":7}'])(
  "the damaged note %j counts as a missing one",
  async (text) => {
    const { dir, verdict } = await volume();
    writeFileSync(join(dir.path, layoutFile), text);
    expect(await verdict(large)).toBe("fits");
  },
);
