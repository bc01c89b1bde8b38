/** Snapshots are complete copies, and going back to one loses nothing (row D6). */

import { randomBytes, randomUUID } from "node:crypto";
import { linkSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import {
  createSnapshot,
  listSnapshots,
  removeSnapshot,
  replaceVolume,
  revertVolume,
  undoReplacements,
} from "../../../src/vm/volume-snapshots.ts";
import { holdStillVolume } from "../../../src/vm/held-volume.ts";

const mib = 1024 * 1024;
let root: string;
let dir: { readonly path: string };
let disk: string;

beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), "blixard-snapshots-"));
  dir = { path: join(root, randomUUID()) };
  mkdirSync(dir.path);
  disk = join(dir.path, "disk.raw");
});
afterEach(() => rmSync(root, { recursive: true, force: true }));

const ignore = (): void => undefined;
const names = async (): Promise<readonly string[]> => (await listSnapshots(dir)).map(({ name }) => name);
async function snapshot(name: string, isInUse = false): Promise<void> {
  const held = await holdStillVolume(disk, () => isInUse);
  await createSnapshot(dir, name, held, ignore).finally(() => held.release());
}

test("a disk is reverted to a snapshot, and its previous content is kept as another snapshot", async () => {
  const [first, second] = [Buffer.concat([randomBytes(mib), Buffer.alloc(3 * mib)]), randomBytes(4 * mib)];
  writeFileSync(disk, first);
  await snapshot("one");
  expect((await listSnapshots(dir))[0]).toMatchObject({ name: "one", bytes: 4 * mib });
  writeFileSync(disk, second);
  await revertVolume(dir, "one", "before", ignore);
  expect(readFileSync(disk).equals(first)).toBe(true);
  expect(await names()).toEqual(["before", "one"]);
  // Later writes of the VM do not change a snapshot.
  writeFileSync(disk, "changed");
  await revertVolume(dir, "before", "third", ignore);
  expect(readFileSync(disk).equals(second)).toBe(true);
  await revertVolume(dir, "one", "fourth", ignore);
  expect(readFileSync(disk).equals(first)).toBe(true);
  await removeSnapshot(dir, "one");
  expect(readFileSync(disk).equals(first)).toBe(true);
});

test("a lost disk is restored from a snapshot", async () => {
  writeFileSync(disk, "precious");
  await snapshot("one");
  rmSync(disk);
  await revertVolume(dir, "one", "before", ignore);
  expect(readFileSync(disk, "utf8")).toBe("precious");
});

test("a snapshot does not bring back the directory of a VM that was deleted meanwhile", async () => {
  writeFileSync(disk, "precious");
  const held = await holdStillVolume(disk, () => false);
  rmSync(dir.path, { recursive: true });
  await expect(createSnapshot(dir, "one", held, ignore)).rejects.toThrow("the VM was deleted");
  await held.release();
  expect(readdirSync(root)).toEqual([]);
});

test("a failed operation changes neither the disk nor the snapshots", async () => {
  writeFileSync(disk, "precious");
  await expect(snapshot("one", true)).rejects.toThrow("the VM was started while its disk was read");
  expect(readdirSync(join(dir.path, "snapshots"))).toEqual([]);
  await expect(revertVolume(dir, "one", "before", ignore)).rejects.toThrow("there is no snapshot one");
  await expect(removeSnapshot(dir, "one")).rejects.toThrow("there is no snapshot one");
  await snapshot("one");
  await expect(snapshot("one")).rejects.toThrow("there is a snapshot one already");
  expect(readFileSync(disk, "utf8")).toBe("precious");
});

test("a replacement that fails or crashes before its rename leaves no snapshot that would change with the disk", async () => {
  writeFileSync(disk, "present");
  await snapshot("one");
  await expect(replaceVolume(dir, join(root, "missing"), "failed")).rejects.toThrow(/ENOENT/);
  linkSync(disk, join(dir.path, "snapshots/crashed.raw"));
  expect(await names()).toEqual(["crashed", "one"]);
  await undoReplacements(root);
  expect([await names(), readFileSync(disk, "utf8")]).toEqual([["one"], "present"]);
});
