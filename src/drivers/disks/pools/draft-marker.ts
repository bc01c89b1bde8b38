/**
 * A marker file that declares the files of a VM a draft, while its volume is copied into them from Ceph. A log entry
 * makes them the volume. Such a move never overwrites or deletes files that lack the marker.
 */

import { existsSync } from "node:fs";
import { mkdir, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";

import { syncDirectory } from "../../../base/os/own-directory.ts";
import type { RunDir } from "../../driver.ts";
import { removeTemporary } from "../permits/destructive-calls.ts";

const markerPath = (dir: RunDir): string => join(dir.path, "draft");

export function hasDraftMarker(dir: RunDir): boolean {
  return existsSync(markerPath(dir));
}

/** Must precede the first file of the draft. */
export async function setDraftMarker(dir: RunDir): Promise<void> {
  await mkdir(dir.path, { recursive: true, mode: 0o700 });
  await writeFile(markerPath(dir), "", { mode: 0o600 });
  for (const directory of [dir.path, dirname(dir.path)]) await syncDirectory(directory);
}

export async function removeDraftMarker(dir: RunDir): Promise<void> {
  if (!hasDraftMarker(dir)) return;
  await removeTemporary(markerPath(dir));
  await syncDirectory(dir.path);
}
