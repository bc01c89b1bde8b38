/**
 * Keeps the file of a volume or of a copy as a snapshot, before something replaces it. The snapshot is a second name of
 * the file, so it takes no time. A resync or a move writes a new file, which leaves the old one to the snapshot.
 */

import { link, lstat } from "node:fs/promises";

import type { Volume } from "../machine/model/volume-layout.ts";
import { syncDirectory } from "../system/own-directory.ts";
import type { RunDir } from "./driver.ts";
import { holdStillVolume } from "./held-volume.ts";
import { makeRunDirectory, readJson, volumePath, writeJson } from "./run-directory.ts";
import { placeVolume } from "./volume-integrity.ts";
import {
  copyForVolume,
  describeSnapshot,
  listSnapshots,
  otherNamesOfVolume,
  snapshotFolder,
  snapshotPath,
} from "./volume-snapshots.ts";

const asideFile = "set-aside.json";

/** Returns the name of the snapshot: `wanted`, unless the file is kept already. Null if there is no file. */
export async function keepVolume(dir: RunDir, wanted: string, layout: Volume): Promise<string | null> {
  if ((await lstat(volumePath(dir)).catch(() => undefined))?.isFile() !== true) return null;
  const [kept] = await otherNamesOfVolume(dir);
  const taken = new Set((await listSnapshots(dir)).map((one) => one.name));
  let name = kept ?? wanted;
  for (let number = 2; name !== kept && taken.has(name); number += 1) name = `${wanted}-${number}`;
  if (kept === undefined) {
    await describeSnapshot(dir, name, { layout });
    await link(volumePath(dir), snapshotPath(dir, name));
  }
  for (const folder of [snapshotFolder(dir), dir.path]) await syncDirectory(folder);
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

/** Gives the volume a file of its own before a guest writes it, because a snapshot must not change. */
export async function separateVolume(dir: RunDir): Promise<void> {
  if ((await otherNamesOfVolume(dir)).length === 0) return;
  const source = await holdStillVolume(volumePath(dir), () => false);
  const copy = await copyForVolume(dir, source, { onBytes: () => undefined }).finally(() => source.release());
  await placeVolume(dir, copy);
}
