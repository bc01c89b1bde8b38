/**
 * A marker file which says that a stopped VM's volume equals its replica, so that the next start needs no comparison.
 * It names the replica's row (`since`), and is invalid once the volume changes. A lost marker costs only a comparison.
 */

import type { BigIntStats } from "node:fs";
import { stat } from "node:fs/promises";
import { join } from "node:path";

import { fallBack, ignore, isError, logUnexpected } from "../../../base/os/expected-errors.ts";
import { withFile } from "../../../base/os/open-file.ts";
import { syncDirectory } from "../../../base/os/own-directory.ts";
import type { RunDir } from "../../driver.ts";
import { readJson, writeJson, volumePath } from "../../run-directory.ts";
import { removeTemporary } from "../permits/destructive-calls.ts";

const file = "equal.json";

/**
 * Syncs the volume. Writes the marker if `makeEqual` resolves, which must leave the copy `since` equal and durable. If
 * that is the successor of the replica `formerSince`, a marker that is valid for this replica stays valid for it.
 */
export async function markEqual(
  dir: RunDir,
  since: number,
  makeEqual?: () => Promise<unknown>,
  formerSince?: number,
): Promise<void> {
  const stamp = await stampOf(dir);
  await makeEqual?.();
  const isKept = formerSince !== undefined && isValid(await readJson(dir, file), formerSince, stamp);
  await writeJson(dir, file, { since, stamp, ...(isKept && { formerSince }) }).catch(ignore("disk-full"));
}

function isValid(marker: Readonly<Record<string, unknown>> | null, since: number, stamp: string): boolean {
  if (marker === null || (marker["since"] !== since && marker["formerSince"] !== since)) return false;
  return withoutChangeTime(String(marker["stamp"])) === withoutChangeTime(stamp);
}

/** Renews the marker of a volume that was copied to a new file, after a comparison found it equal to the replica. */
export async function renewEqualMarker(dir: RunDir, since: number): Promise<void> {
  if ((await readJson(dir, file))?.["since"] === since) await markEqual(dir, since);
}

/** Returns whether the marker is valid for the replica `since`. Removes it durably, because a guest will write. */
export async function takeEqualMarker(dir: RunDir, since: number): Promise<boolean> {
  try {
    const marker = await readJson(dir, file);
    if (marker === null) return false;
    await removeEqualMarker(dir);
    await syncDirectory(dir.path);
    return isValid(marker, since, await stampOf(dir));
  } catch (error) {
    if (!isError(error, "absent")) logUnexpected(error);
    return false;
  }
}

/** Records only that no guest writes the volume any more. The replica `since` has all flushed writes. */
export async function markResting(dir: RunDir, since: number): Promise<void> {
  const stamp = await stat(volumePath(dir), { bigint: true }).then(stampText, fallBack(null, "absent"));
  if (stamp !== null) await writeJson(dir, file, { restingSince: since, stamp }).catch(ignore("disk-full"));
}

/** Returns whether the file that was marked for the replica `since` has been modified in place afterwards. */
export async function isWrittenSinceMarker(dir: RunDir, since: number): Promise<boolean> {
  const marker = await readJson(dir, file);
  if (marker === null || (marker["since"] ?? marker["restingSince"]) !== since) return false;
  const [markedIno, markedSize, markedMtime] = String(marker["stamp"]).split(" ");
  const { ino, size, mtimeNs } = await stat(volumePath(dir), { bigint: true });
  return markedIno === String(ino) && markedSize === String(size) && markedMtime !== String(mtimeNs);
}

export async function removeEqualMarker(dir: RunDir): Promise<void> {
  await removeTemporary(join(dir.path, file));
}

async function stampOf(dir: RunDir): Promise<string> {
  return withFile(volumePath(dir), "r", async (volume) => {
    await volume.sync();
    return stampText(await volume.stat({ bigint: true }));
  });
}

/** `chmod` and `chown` change only this time. Release 0.5.0 compares it, so it is still written. */
function withoutChangeTime(stamp: string): string {
  return stamp.split(" ").slice(0, 3).join(" ");
}

function stampText({ ino, size, mtimeNs, ctimeNs }: BigIntStats): string {
  return `${ino} ${size} ${mtimeNs} ${ctimeNs}`;
}
