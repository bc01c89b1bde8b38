/** Adds files to the archive of a voter, and removes them. A file appears when it is checked and synced. Blocks. */

import {
  appendFileSync,
  fsyncSync,
  mkdirSync,
  renameSync,
  rmSync,
  statfsSync,
  statSync,
  utimesSync,
  writeFileSync,
} from "node:fs";
import { dirname, join } from "node:path";
import { withFileSync } from "../../base/os/open-file.ts";
import { syncDirectorySync } from "../../base/os/own-directory.ts";
import { writeWholeSync } from "../../base/os/whole-file.ts";
import { checkpointOf } from "../checkpoint-files.ts";
import { TraceFault } from "../fault.ts";
import { unfinishedSuffix } from "../trace-file-name.ts";
import { copiesMarker } from "../reading/trace-files.ts";
import { archivedTraces, checkCopies, checkpointPath, tracePath } from "./archive-paths.ts";
import { completeLines } from "./complete-lines.ts";
import { extentOf } from "./file-extent.ts";
import { archiveDirectory, type StoredCheckpoint, type StoredTrace } from "./stored-file.ts";
import { directoriesIn, headerOf, namesIn } from "./stored-file-listing.ts";

/** The archive leaves a twentieth of the disk free for the node, or this much of a large disk. */
const reserveBytes = 4 * 2 ** 30;
/** Age at which the check's copies of a former member's trace are removed. The archives have them by then. */
const formerCopiesMs = 7 * 86_400_000;

function arrivingIn(dataDir: string): string {
  return join(dataDir, archiveDirectory, `.arriving${unfinishedSuffix}`);
}

/** Adds a compressed piece to the file that is arriving. */
export function receive(dataDir: string, data: Uint8Array, isFirst: boolean): void {
  const { bavail, blocks, bsize } = statfsSync(dataDir);
  if (bavail * bsize < Math.min(reserveBytes, (blocks * bsize) / 20)) throw new Error("the disk is too full");
  if (!isFirst) return appendFileSync(arrivingIn(dataDir), data);
  mkdirSync(join(dataDir, archiveDirectory), { recursive: true, mode: 0o700 });
  writeFileSync(join(dataDir, archiveDirectory, copiesMarker), "Copies of the traces of other members\n");
  writeFileSync(arrivingIn(dataDir), data, { mode: 0o600 });
}

/** Archives the received file. Returns false if it is damaged, or has fewer lines than `expected`. */
export function archiveArrival(dataDir: string, expected: StoredTrace | StoredCheckpoint): boolean {
  try {
    return "hash" in expected ? admitCheckpoint(dataDir, expected) : admitTrace(dataDir, expected);
  } catch (error) {
    if (error instanceof TraceFault) return false;
    throw error;
  } finally {
    rmSync(arrivingIn(dataDir), { force: true });
  }
}

function admitTrace(dataDir: string, expected: StoredTrace): boolean {
  const arriving = arrivingIn(dataDir);
  const { node, firstSeq, lastSeq, isWhole } = extentOf(arriving);
  if (node !== expected.node || firstSeq !== expected.firstSeq || !isWhole) return false;
  utimesSync(arriving, expected.timeMs / 1000, expected.timeMs / 1000);
  withFileSync(arriving, "r", fsyncSync);
  const path = join(dataDir, tracePath({ ...expected, lastSeq }));
  makeDirectory(dataDir, dirname(path));
  renameSync(arriving, path);
  syncDirectorySync(dirname(path));
  return lastSeq >= expected.lastSeq;
}

function admitCheckpoint(dataDir: string, expected: StoredCheckpoint): boolean {
  const content = Buffer.concat([...completeLines(arrivingIn(dataDir))]);
  if (checkpointOf(content.toString())?.hash !== expected.hash) return false;
  const path = join(dataDir, checkpointPath(expected));
  makeDirectory(dataDir, dirname(path));
  writeWholeSync(path, content);
  return true;
}

function makeDirectory(dataDir: string, directory: string): void {
  mkdirSync(directory, { recursive: true, mode: 0o700 });
  for (const parent of [dirname(directory), join(dataDir, archiveDirectory), dataDir]) syncDirectorySync(parent);
}

/**
 * Removes these files of the archive, and the old copies that the check has made of nodes that are not among the
 * `members`.
 */
export function removeFiles(dataDir: string, paths: readonly string[], members: readonly string[]): void {
  for (const path of paths) rmSync(join(dataDir, path), { force: true });
  for (const directory of directoriesIn(dataDir, archivedTraces).map((path) => join(dataDir, path)))
    if (namesIn(directory).length === 0) rmSync(directory, { recursive: true });
  for (const directory of directoriesIn(dataDir, checkCopies).map((path) => join(dataDir, path))) {
    const files = namesIn(directory).map((name) => join(directory, name));
    const isOld = files.every(
      (file) => Date.now() - (statSync(file, { throwIfNoEntry: false })?.mtimeMs ?? 0) > formerCopiesMs,
    );
    const node = isOld ? files.map(headerOf).find((header) => header !== undefined)?.node : undefined;
    if (node !== undefined && !members.includes(node)) rmSync(directory, { recursive: true });
  }
}
