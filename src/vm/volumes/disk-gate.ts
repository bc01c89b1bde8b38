/**
 * The gate for every step that destroys data in the file of a VM, of a replica, of an older copy or of a snapshot.
 *
 *     read the facts ─► decide (`destruction.ts`) ─► write the trace line ─► give the permit
 *                          └─► keep the file as a snapshot, or refuse
 *
 * The calls that destroy need that permit (`destructive-calls.ts`), so no caller can forget the check or the line. Only
 * the writes of a running guest, and drafts that never were a copy, bypass the gate. The line precedes the step, so a
 * crash may leave a line without its step, but no step without a line.
 */

import { lstat, readdir } from "node:fs/promises";
import { join } from "node:path";

import { UserError } from "../../base/errors.ts";
import { type Destruction, decideDestruction, type Obstacle } from "../../machine/model/disks/destruction.ts";
import { obstacleTexts } from "../../machine/texts/layout-wording.ts";
import { isError, recover } from "../../system/expected-errors.ts";
import type { RunDir } from "../driver.ts";
import { confirmPool, snapshotFolderName, volumeDirectory, volumeFile } from "./volume-directory.ts";
import type { Permit } from "../permits/destructive-calls.ts";

interface Circumstances {
  /** Whether the step changes data. Default: whether the volume has any. */
  readonly hasData?: boolean;
  /** For a fill: a guest is paused until the step has ended, so the gate does not wait for the leader. */
  readonly isUrgent?: boolean;
}

/** Throws if the step must not take place. The caller holds no lock of the file, because the gate may inspect it. */
export async function admit(dir: RunDir, step: Destruction, known: Circumstances = {}): Promise<Permit> {
  const records = dir.records?.();
  if (step.kind === "fill" && (await fileFacts(dir)).hasData) await records?.examineCopy(known.isUrgent === true);
  const found = await fileFacts(dir);
  const hasData = known.hasData ?? found.hasData;
  // No `await` lies between the standing and the line, so the line follows the entries on which the decision rests.
  const standing = records?.standing() ?? "unrecorded";
  const ruling = decideDestruction(step, { standing, hasData, isKept: found.isKept });
  if (ruling.kind === "refuse") throw refusal(dir, ruling.obstacle);
  if (ruling.kind === "keep") {
    await records?.keep();
    if (!(await fileFacts(dir)).isKept) throw refusal(dir, "not-released");
    return admit(dir, step, known);
  }
  if (ruling.ground !== "empty") records?.trace(step.kind, ruling.ground);
  return { ground: ruling.ground } as Permit;
}

/** Admits the deletion of the volume and all its snapshots. For a copy, it first asks the owner of the VM. */
export async function admitDeletion(dir: RunDir): Promise<Permit> {
  const records = dir.records?.();
  const hasData = await hasAnyData(dir);
  const ownFile = hasData && records?.standing() === "forgotten" ? await records.askOwner() : undefined;
  return admit(dir, { kind: "delete", ownFile }, { hasData });
}

/** Returns whether the directory has a volume or a snapshot. Throws if its pool is unavailable. */
export async function hasAnyData(dir: RunDir): Promise<boolean> {
  if ((await fileFacts(dir)).hasData) return true;
  const names = await readdir(join(volumeDirectory(dir), snapshotFolderName)).catch(recover([], "absent"));
  if (names.some((name) => name.endsWith(".raw"))) return true;
  await confirmPool(dir);
  return false;
}

async function fileFacts(dir: RunDir): Promise<{ readonly hasData: boolean; readonly isKept: boolean }> {
  const path = join(volumeDirectory(dir), volumeFile);
  try {
    const file = await lstat(path);
    return { hasData: file.isFile() && file.size > 0, isKept: file.isFile() && file.nlink > 1 };
  } catch (error) {
    // A file that cannot be examined may have data.
    return { hasData: !isError(error, "absent"), isKept: false };
  }
}

function refusal({ path }: RunDir, obstacle: Obstacle): UserError {
  return new UserError("CONFLICT", `the disk in ${path} is left as it is, because ${obstacleTexts[obstacle]}`, {
    next: "See `blixard vm status` and `blixard volume list`.",
  });
}
