/**
 * Keeps the file of a volume or of a copy as a snapshot, before something replaces it. The snapshot is a second name
 * (`volume-names.ts`). A resync or a migration then writes a new file, and leaves the old one to the snapshot.
 */

import { lstat } from "node:fs/promises";

import { assert } from "../../../base/assert.ts";
import type { Volume } from "../../../core/state-machine/model/disks/volume-layout.ts";
import { ignore } from "../../../base/os/expected-errors.ts";
import { syncDirectory } from "../../../base/os/own-directory.ts";
import type { RunDir } from "../../driver.ts";
import { openOfflineView } from "./point-in-time-view.ts";
import { makeRunDirectory, readJson, volumeDirectory, volumePath, writeJson } from "../../run-directory.ts";
import { installVolume, removeVolume } from "../volumes/volume-integrity.ts";
import { whileWhole, completePatch } from "../copies/volume-patch.ts";
import { copyForVolume, describeSnapshot, listSnapshots, deleteSnapshot } from "./volume-snapshots.ts";
import { freeAt, sparedBytes } from "../volumes/volume-transfer.ts";
import { canBeKept, nameAsSnapshot, otherNamesOfVolume, snapshotFolder } from "../volumes/volume-names.ts";
import { permitDestruction } from "../volumes/disk-gate.ts";
import { readContent } from "../volumes/layout-file.ts";
import { withinBytes } from "./view-reading.ts";

const asideFile = "set-aside.json";

/** Returns the name of the snapshot: `wanted`, unless the file is kept already. Null if there is no file. */
export async function keepVolume(dir: RunDir, wanted: string, layout: Volume): Promise<string | null> {
  if (!(await canBeKept(dir))) return null;
  const [kept] = await otherNamesOfVolume(dir);
  const taken = new Set((await listSnapshots(dir)).map((one) => one.name));
  let name = kept ?? wanted;
  for (let number = 2; name !== kept && taken.has(name); number += 1) name = `${wanted}-${number}`;
  if (kept === undefined) {
    await completePatch(volumePath(dir));
    await describeSnapshot(dir, name, await readContent(dir, layout));
    await whileWhole(volumePath(dir), () => nameAsSnapshot(dir, name));
  }
  for (const folder of [snapshotFolder(dir), volumeDirectory(dir)]) await syncDirectory(folder);
  return name;
}

/** Like `keepVolume`, unless that was done for entry `index` or a later one before. */
export async function setVolumeAside(dir: RunDir, index: number, layout: Volume): Promise<string | null> {
  if (Number((await readJson(dir, asideFile))?.["index"] ?? 0) >= index) return null;
  await makeRunDirectory(dir);
  const name = await keepVolume(dir, `passed-over-${index}`, layout);
  await writeJson(dir, asideFile, { index });
  return name;
}

/**
 * Deletes the copy and the snapshots that are the same file, if all their names begin with `prefix`, and if `usedBytes`
 * fit afterwards. Returns these snapshots, or null if nothing is deleted.
 */
export async function giveUpVolume(dir: RunDir, prefix: string, usedBytes: number): Promise<readonly string[] | null> {
  assert(prefix !== "", "a snapshot of a user is never deleted to make room");
  const file = await lstat(volumePath(dir)).catch(ignore("absent"));
  const names = await otherNamesOfVolume(dir);
  if (file === undefined || !names.every((name) => name.startsWith(prefix))) return null;
  if ((await freeAt(volumeDirectory(dir))) + file.blocks * 512 < usedBytes + sparedBytes) return null;
  const permit = await permitDestruction(dir, { kind: "give-up" });
  // The copy goes last, so that another call completes the work of an interrupted one.
  for (const name of names) await deleteSnapshot(dir, name, false);
  await removeVolume(permit);
  return names;
}

/**
 * Gives the volume a file of its own before a guest writes it, because a snapshot must not change. That file gets only
 * the first `mostBytes`.
 */
export async function separateVolume(dir: RunDir, mostBytes = Infinity): Promise<void> {
  if ((await otherNamesOfVolume(dir)).length === 0) return;
  const source = withinBytes(await openOfflineView(volumePath(dir), () => false), mostBytes);
  const copy = await copyForVolume(dir, source, { onBytes: () => undefined }).finally(() => source.release());
  await installVolume(await permitDestruction(dir, { kind: "replace" }), copy);
}
