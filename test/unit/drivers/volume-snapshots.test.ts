/** Snapshots are complete copies, and going back to one loses nothing (row D6). */

import { randomUUID } from "node:crypto";
import {
  linkSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  utimesSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import {
  copySnapshot,
  createSnapshot,
  fetchSnapshot,
  listSnapshots,
  type SnapshotSource,
  readSnapshot,
  receiveSnapshot,
  removeSnapshot,
  replaceVolume,
  undoReplacement,
} from "../../../src/drivers/disks/snapshots/volume-snapshots.ts";
import { openOfflineView } from "../../../src/drivers/disks/snapshots/point-in-time-view.ts";
import { keepVolume, separateVolume, setVolumeAside } from "../../../src/drivers/disks/snapshots/kept-volume.ts";
import { installVolume } from "../../../src/drivers/disks/volumes/volume-integrity.ts";
import { sampleBytes } from "../../seeds.ts";
import { permitFor, withRecords } from "../../conformance/vm/disk-records.ts";

const mib = 1024 * 1024;
let root: string;
let dir: { readonly path: string };
let disk: string;

beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), "blixard-snapshots-"));
  dir = withRecords({ path: join(root, randomUUID()) });
  mkdirSync(dir.path);
  disk = join(dir.path, "disk.raw");
});
afterEach(() => rmSync(root, { recursive: true, force: true }));

const onBytes = (): void => undefined;
const layout = { diskMib: 4 };
const revert = async (name: string, former: string) =>
  replaceVolume(dir, await copySnapshot(dir, name, { onBytes }), former, layout);
const revertFrom = async (source: SnapshotSource, former: string) =>
  replaceVolume(dir, await fetchSnapshot(dir, source, onBytes), former, layout);
const names = async (): Promise<readonly string[]> => (await listSnapshots(dir)).map(({ name }) => name);
async function snapshot(name: string, isInUse = false): Promise<void> {
  const view = await openOfflineView(disk, () => isInUse);
  await createSnapshot(dir, name, view, { layout, onBytes }).finally(() => view.release());
}

test("a disk is reverted to a snapshot, and its previous content is kept as another snapshot", async () => {
  const first = Buffer.concat([sampleBytes(mib), Buffer.alloc(3 * mib)]);
  const second = sampleBytes(4 * mib);
  writeFileSync(disk, first);
  await snapshot("one");
  expect((await listSnapshots(dir))[0]).toMatchObject({ name: "one", bytes: 4 * mib });
  writeFileSync(disk, second);
  await revert("one", "before-1");
  expect(readFileSync(disk).equals(first)).toBe(true);
  expect(await names()).toEqual(["before-1", "one"]);
  // Later writes of the VM do not change a snapshot.
  writeFileSync(disk, "changed");
  await revert("before-1", "before-3");
  expect(readFileSync(disk).equals(second)).toBe(true);
  await revert("one", "before-4");
  expect(readFileSync(disk).equals(first)).toBe(true);
  await removeSnapshot(dir, "one");
  expect(readFileSync(disk).equals(first)).toBe(true);
});

test("a lost disk is restored from a snapshot", async () => {
  writeFileSync(disk, "precious");
  await snapshot("one");
  rmSync(disk);
  await revert("one", "before-1");
  expect(readFileSync(disk, "utf8")).toBe("precious");
});

test("a snapshot does not bring back the directory of a VM that was deleted meanwhile", async () => {
  writeFileSync(disk, "precious");
  const view = await openOfflineView(disk, () => false);
  rmSync(dir.path, { recursive: true });
  await expect(createSnapshot(dir, "one", view, { layout, onBytes })).rejects.toThrow("the VM was deleted");
  await view.release();
  expect(readdirSync(root)).toEqual([]);
});

test("a failed operation changes neither the disk nor the snapshots", async () => {
  writeFileSync(disk, "precious");
  await expect(snapshot("one", true)).rejects.toThrow("the VM was started while its disk was read");
  expect(readdirSync(join(dir.path, "snapshots"))).toEqual([]);
  await expect(revert("one", "before-1")).rejects.toThrow("there is no snapshot one");
  await expect(removeSnapshot(dir, "one")).rejects.toThrow("there is no snapshot one");
  await snapshot("one");
  await expect(snapshot("one")).rejects.toThrow("there is a snapshot one already");
  expect(readFileSync(disk, "utf8")).toBe("precious");
});

/** Makes the snapshot `one` in the directory of another worker. */
async function elsewhere(content: Buffer, seconds: number): Promise<SnapshotSource> {
  const other = withRecords({ path: join(root, randomUUID()) });
  mkdirSync(join(other.path, "snapshots"), { recursive: true });
  writeFileSync(join(other.path, "snapshots/one.raw"), content);
  utimesSync(join(other.path, "snapshots/one.raw"), seconds, seconds);
  const found = (await listSnapshots(other))[0]!;
  return { ...found, ask: (section) => readSnapshot(other, "one", found.createdMs, section) };
}

const contentOf = (name: string): Buffer => readFileSync(join(dir.path, "snapshots", `${name}.raw`));

test("a disk is reverted to a smaller snapshot of another worker, and its previous content is kept", async () => {
  const common = sampleBytes(mib);
  const first = Buffer.concat([common, Buffer.alloc(mib)]);
  const second = Buffer.concat([common, sampleBytes(2 * mib)]);
  writeFileSync(disk, second);
  await revertFrom(await elsewhere(first, 1_000), "before-1");
  expect(readFileSync(disk).equals(first)).toBe(true);
  expect(contentOf("before-1").equals(second)).toBe(true);
  expect(readdirSync(join(dir.path, "snapshots"))).toEqual(["before-1.json", "before-1.raw"]);
});

test("a snapshot that arrives keeps its time, replaces no other, and is stored once", async () => {
  const own = sampleBytes(mib);
  const foreign = sampleBytes(mib);
  writeFileSync(disk, own);
  await snapshot("one");
  const source = await elsewhere(foreign, 1_700_000_000.1234);
  expect(await receiveSnapshot(dir, "one", source)).toBe("one-2");
  expect(await receiveSnapshot(dir, "one", source)).toBe("one-2");
  expect(await listSnapshots(dir)).toMatchObject([{ name: "one" }, { name: "one-2", createdMs: 1_700_000_000_123 }]);
  expect([contentOf("one").equals(own), contentOf("one-2").equals(foreign)]).toEqual([true, true]);
});

test("an interrupted transfer of a snapshot changes nothing and leaves nothing", async () => {
  writeFileSync(disk, "present");
  const whole = await elsewhere(sampleBytes(2 * mib), 1_000);
  const source: SnapshotSource = {
    ...whole,
    async *ask(section) {
      for await (const piece of whole.ask(section)) if (piece.kind !== "end") yield piece;
    },
  };
  await expect(revertFrom(source, "before-1")).rejects.toThrow("the sender stopped");
  await expect(receiveSnapshot(dir, "one", source)).rejects.toThrow("the sender stopped");
  expect(readFileSync(disk, "utf8")).toBe("present");
  expect(readdirSync(join(dir.path, "snapshots"))).toEqual([]);
});

test("another worker neither reads nor deletes a later snapshot with the same name", async () => {
  writeFileSync(disk, "present");
  await snapshot("one");
  await expect(readSnapshot(dir, "one", 5, { first: 0, hashes: Buffer.alloc(0) }).next()).rejects.toThrow(
    "no snapshot",
  );
  await expect(removeSnapshot(dir, "one", 5)).rejects.toThrow("no snapshot");
  expect(await names()).toEqual(["one"]);
});

test("a replacement that fails or crashes before its rename leaves no snapshot that would change with the disk", async () => {
  writeFileSync(disk, "present");
  await snapshot("one");
  await expect(replaceVolume(dir, join(root, "missing"), "before-failure", layout)).rejects.toThrow(/ENOENT/);
  linkSync(disk, join(dir.path, "snapshots/before-crash.raw"));
  expect(await names()).toEqual(["before-crash", "one"]);
  await undoReplacement(dir);
  expect([await names(), readFileSync(disk, "utf8")]).toEqual([["one"], "present"]);
});

async function fill(content: string): Promise<void> {
  writeFileSync(`${disk}.part`, content);
  await installVolume(await permitFor(dir, "fill"), `${disk}.part`);
}

test("a copy that was passed over becomes a snapshot once, and the file that replaces it stays", async () => {
  writeFileSync(disk, "passed over");
  expect(await setVolumeAside(dir, 40, layout)).toBe("passed-over-40");
  // A crash has lost the mark.
  rmSync(join(dir.path, "set-aside.json"));
  await setVolumeAside(dir, 40, layout);
  await fill("filled");
  for (const index of [40, 39]) expect(await setVolumeAside(dir, index, layout)).toBeNull();
  expect(await setVolumeAside(dir, 90, layout)).toBe("passed-over-90");
  expect((await names()).map((name) => String(contentOf(name)))).toEqual(["passed over", "filled"]);
});

test("a kept file survives a restart of the daemon, and a guest that starts with it does not change it", async () => {
  writeFileSync(disk, "other version");
  for (const name of ["scrub-1", "scrub-2"]) expect(await keepVolume(dir, name, layout)).toBe("scrub-1");
  await undoReplacement(dir);
  await separateVolume(dir);
  writeFileSync(disk, "guest", { flag: "r+" });
  expect([await names(), String(contentOf("scrub-1")), readFileSync(disk, "utf8")]).toEqual([
    ["scrub-1"],
    "other version",
    "guest version",
  ]);
});

test("a snapshot takes the layout of its disks to another worker", async () => {
  const description = {
    layout: { diskMib: 1, disks: [{ name: "books", port: 1, offsetMib: 0, diskMib: 1 }] },
    bytes: mib,
  };
  await receiveSnapshot(dir, "one", { ...(await elsewhere(sampleBytes(mib), 1_000)), description });
  expect(await listSnapshots(dir)).toMatchObject([{ name: "one", description }]);
});
