/** The tests that each implementation of `VolumeStore` passes. */

import { createHash, randomUUID } from "node:crypto";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { nvramOffsets } from "../../../src/base/nvram-format.ts";
import { layoutOf } from "../../../src/core/state-machine/model/disks/snapshot-layout.ts";
import { type Volume, withNvramFirst } from "../../../src/core/state-machine/model/disks/volume-layout.ts";
import { FileVolume } from "../../../src/drivers/disks/volumes/file-volume.ts";
import { makeRunDirectory, runDirectory } from "../../../src/drivers/run-directory.ts";
import { firmwareFiles } from "../../../src/drivers/disks/volumes/uefi-variables.ts";
import type { ImageDisk, VolumeStore } from "../../../src/drivers/disks/volumes/volume-store.ts";
import { sectionOf } from "../../../src/drivers/disks/volumes/volume-transfer.ts";
import {
  chunkOf,
  contentOf,
  type Markers,
  markersIn,
  markersOf,
  mebibyte,
  quietly,
  rollbackTo,
  sized,
  snapshotNames,
  takeSnapshot,
  withDisk,
  withLarger,
  withoutDisk,
} from "./volume-steps.ts";
import { withRecords } from "./disk-records.ts";

export interface VolumeSubject {
  /** A directory for files of the test. */
  scratch(): string;
  /** Returns the store of a new VM, which has no volume yet. */
  forVm(): Promise<VolumeStore>;
  /** The same for a VM that does not exist yet. */
  forDraft(): Promise<VolumeStore>;
  /** Tells the cluster that the VM has its first volume. */
  use(store: VolumeStore): Promise<void>;
  /** Deletes the volume as the daemon does after the deletion of its VM. */
  remove(store: VolumeStore): Promise<void>;
}

export async function newFileVolume(scratch: string): Promise<VolumeStore> {
  const dir = withRecords(runDirectory(scratch, randomUUID()));
  await makeRunDirectory(dir);
  return new FileVolume(dir);
}

export function volumeContract(subject: VolumeSubject): void {
  const failure = (code: string) => expect.objectContaining({ code });

  function imageOf(diskMib: number, markers: Markers): ImageDisk {
    const content = contentOf(diskMib, markers);
    const path = join(subject.scratch(), randomUUID());
    writeFileSync(path, content);
    return { path, sha256: createHash("sha256").update(content).digest("hex") };
  }

  async function filled(disks: number | Volume, markers: Markers, store?: VolumeStore): Promise<VolumeStore> {
    const layout = typeof disks === "number" ? sized(disks) : disks;
    const target = store ?? (await subject.forVm());
    await target.fit(layout);
    await target.write(0, contentOf(layout.diskMib, markers));
    if (store === undefined) await subject.use(target);
    return target;
  }

  test("a volume is made once from its image, with UEFI variables, and is gone after its removal", async (context) => {
    if (!existsSync(firmwareFiles.uefi.variables)) context.skip("ovmf is not installed");
    const store = await subject.forVm();
    const spec = { ...withNvramFirst(sized(6)), firmware: "uefi" } as const;
    const image = imageOf(3, { 0: "boot", 2: "end" });
    expect(await store.inspect()).toMatchObject({ kind: "missing" });
    const damaged = { ...imageOf(3, { 1: "garbage" }), sha256: image.sha256 };
    await expect(store.makeFromImage(spec, damaged)).rejects.toEqual(failure("IMAGE_DAMAGED"));
    expect(await store.exists()).toBe(false);

    await store.makeFromImage(spec, image);
    await store.fit(spec);
    await subject.use(store);
    const variables = readFileSync(firmwareFiles.uefi.variables);
    expect((await store.read(nvramOffsets.uefi, variables.length)).equals(variables)).toBe(true);
    await store.write(4 * mebibyte, Buffer.from("mine"));
    await store.makeFromImage(spec, image);
    await store.fit(spec);
    const markers = Object.entries(await markersOf(store)).filter(([chunkIndex]) => Number(chunkIndex) >= 4);
    expect(Object.fromEntries(markers)).toEqual({ 4: "mine", 6: "end" });
    expect([await store.size(), await store.inspect()]).toEqual([10 * mebibyte, null]);

    await takeSnapshot(store, "one", spec);
    await subject.remove(store);
    expect([await store.exists(), await store.listSnapshots()]).toEqual([false, []]);
  });

  test("disks keep their content when they grow, and unused ranges are freed", async () => {
    const first = withDisk(withDisk(sized(2), "data", 3), "logs", 1);
    const store = await filled(first, { 0: "root", 1: "root end", 2: "data", 4: "data end", 5: "logs" });
    const later = withLarger(withLarger(withoutDisk(first, "logs"), "root", 4), "data", 5);
    await store.fit(later);
    expect(await markersOf(store)).toEqual({ 6: "root", 7: "root end", 10: "data", 12: "data end" });
    await store.grow(mebibyte);
    expect(await store.size()).toBe(15 * mebibyte);
    expect(await store.read(15 * mebibyte - 2, 4)).toEqual(Buffer.alloc(4));
  });

  test("a snapshot keeps its content, its disks and its time until it is removed", async () => {
    const store = await filled(3, { 1: "old" });
    await takeSnapshot(store, "b", sized(3));
    await store.write(mebibyte, Buffer.from("new"));
    await takeSnapshot(store, "a", sized(3));
    await expect(takeSnapshot(store, "b", sized(3))).rejects.toEqual(failure("ALREADY_EXISTS"));
    const [a, b] = await store.listSnapshots();
    const bytes = 3 * mebibyte;
    expect([a, b]).toMatchObject(["a", "b"].map((name) => ({ name, bytes, description: { layout: sized(3), bytes } })));
    expect(b!.usedBytes).toBeGreaterThanOrEqual(mebibyte);
    expect(await markersIn(store.openSnapshotView("b"))).toEqual({ 1: "old" });

    await expect(store.removeSnapshot("b", b!.createdMs + 1)).rejects.toEqual(failure("NOT_FOUND"));
    await store.removeSnapshot("b", b!.createdMs);
    await expect(store.openSnapshotView("b")).rejects.toEqual(failure("NOT_FOUND"));
    expect(await store.listSnapshots()).toEqual([a]);
  });

  test("a hold never passes its check with content that was written later", async () => {
    const store = await filled(2, { 0: "old" });
    const view = await store.openView(() => false);
    await store.grow(3 * mebibyte);
    await store.write(0, Buffer.from("new"));
    const outcome = await markersIn(view).catch((error: unknown) => error);
    expect(outcome).toEqual(store.isInCeph ? { 0: "old" } : failure("CONFLICT"));
  });

  test("a rollback gives each disk its former content in its present place, and newer disks keep theirs", async () => {
    const saved = withDisk(withDisk(sized(2), "data", 2), "logs", 1);
    const store = await filled(saved, { 0: "root", 3: "data", 4: "logs" });
    await takeSnapshot(store, "early", saved);
    // root moves to 5 to 8; new is 9 and 10; logs is deleted, and comes back as 11.
    const changed = withDisk(withLarger(withoutDisk(saved, "logs"), "root", 4), "new", 2);
    await store.fit(changed);
    const later = { 2: "later data", 5: "later root", 8: "grown root", 10: "new" };
    await store.write(0, contentOf(11, later));
    const present = withDisk(changed, "logs", 1);
    const former = "before-rollback";
    const rollback = rollbackTo("early", changed, { saved, former, present: () => present });
    expect(await store.rollBack(rollback)).toEqual([]);
    await store.fit(present);
    expect(await markersOf(store)).toEqual({ 3: "data", 5: "root", 10: "new", 11: "logs" });
    expect(await store.size()).toBe(12 * mebibyte);
    expect(await markersIn(store.openSnapshotView(former))).toEqual(later);
  });

  test("a rollback that is refused or cancelled changes nothing", async () => {
    const layout = sized(12);
    const store = await filled(12, { 0: "old", 11: "old" });
    await takeSnapshot(store, "early", layout);
    const markers = { 0: "new", 5: "new", 11: "new" };
    await store.write(0, contentOf(12, markers));
    const refuse = (): never => {
      throw new Error("refused");
    };
    await expect(store.rollBack(rollbackTo("early", layout, { announce: refuse }))).rejects.toThrow("refused");
    await expect(store.rollBack(rollbackTo("other", layout))).rejects.toEqual(failure("NOT_FOUND"));
    expect(await snapshotNames(store)).toEqual(["early"]);
    const client = new AbortController();
    const cancelled = { signal: client.signal, onBytes: () => client.abort(new Error("cancelled")) };
    await expect(store.rollBack(rollbackTo("early", layout, cancelled))).rejects.toThrow("cancelled");
    expect(await markersOf(store)).toEqual(markers);
  });

  test("a draft becomes a volume only with all its chunks, and can replace the content of another", async () => {
    const store = await subject.forDraft();
    const draft = await store.receive({ bytes: 6 * mebibyte, dataBytes: 0 });
    await expect(draft.write({ ...(await chunkOf(1, "a")), data: contentOf(1, {}) })).rejects.toThrow("damaged");
    await Promise.all([1, 5].map(async (chunkIndex) => draft.write(await chunkOf(chunkIndex, "sent"))));
    await expect(draft.complete(3)).rejects.toThrow("2 of 3 MiB");
    expect(await store.exists()).toBe(false);
    await draft.complete(2);
    await draft.complete(2);
    await draft.close();
    await subject.use(store);
    expect(await markersOf(store)).toEqual({ 1: "sent", 5: "sent" });

    const layout = sized(6);
    const backup = await (await subject.forDraft()).receive({ bytes: 6 * mebibyte, dataBytes: 0 });
    await backup.write(await chunkOf(2, "backup"));
    const replacement = { former: "before-restore", layout, saved: layout, present: () => layout, announce() {} };
    await backup.handOver(1, async (arrived) => void (await store.replace(arrived, replacement, quietly.onBytes)));
    await backup.close();
    expect(await markersOf(store)).toEqual({ 2: "backup" });
    expect(await markersIn(store.openSnapshotView("before-restore"))).toEqual({ 1: "sent", 5: "sent" });
  });

  test("a disk that is newer than a backup keeps its content in a restore", async () => {
    const layout = withDisk(sized(2), "new", 2);
    const store = await filled(layout, { 0: "broken", 3: "new" });
    const backup = await (await subject.forDraft()).receive({ bytes: 4 * mebibyte, dataBytes: 0 });
    await backup.write(await chunkOf(1, "backup"));
    const restore = { former: "before-restore", layout, saved: sized(2), present: () => layout, announce() {} };
    await backup.handOver(1, async (arrived) =>
      expect(await store.replace(arrived, restore, quietly.onBytes)).toEqual([]),
    );
    await backup.close();
    expect(await markersOf(store)).toEqual({ 1: "backup", 3: "new" });
  });

  test.for(["copying", "fetching"] as const)("a clone gets the content of a hold by %s", async (how) => {
    const source = await filled(5, { 0: "first", 4: "last" }, await newFileVolume(subject.scratch()));
    const like = await source.openView(() => false);
    const { bytes } = like;
    const store = await subject.forDraft();
    const content =
      how === "copying" ? { like, copying: quietly } : { fetching: { ask: sectionOf.bind(null, like, bytes) } };
    const draft = await store.receive({ bytes, dataBytes: 0, ...content }).finally(() => like.release());
    expect(draft.isFilled).toBe(true);
    await draft.complete(0);
    await draft.close();
    expect(await markersOf(store)).toEqual({ 0: "first", 4: "last" });
  });

  test("a copy from files and back has all snapshots, with their sizes and times", async () => {
    const small = withDisk(sized(2), "data", 1);
    const source = await filled(small, { 0: "root", 2: "data" }, await newFileVolume(subject.scratch()));
    await takeSnapshot(source, "small", layoutOf(small));
    const large = withLarger(small, "root", 4);
    await source.fit(large);
    await source.write(2 * mebibyte, Buffer.from("more"));
    await takeSnapshot(source, "large", layoutOf(large));
    // The file is small again, and its root disk waits for its relocation.
    await source.rollBack(rollbackTo("small", large, { saved: small, former: "before-rollback" }));

    const store = await subject.forVm();
    await store.copyFrom(source, large, quietly);
    const back = await newFileVolume(subject.scratch());
    await back.copyFrom(store, large, quietly);
    await back.fit(large);
    expect(await markersOf(back)).toEqual({ 2: "data", 3: "root" });
    const listed = async (one: VolumeStore) => (await one.listSnapshots()).map((it) => ({ ...it, usedBytes: 0 }));
    expect(await listed(back)).toEqual(await listed(source));
    for (const name of await snapshotNames(source))
      expect(await markersIn(back.openSnapshotView(name))).toEqual(await markersIn(source.openSnapshotView(name)));
  });
}
