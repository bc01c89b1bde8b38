/**
 * Keeps one copy of the disk of each image for the next VM, which then need not wait for it. The copy is verified and
 * durable before it gets its name, which is that of the image in another directory.
 */

import { mkdir, stat, statfs } from "node:fs/promises";
import { basename, dirname, join } from "node:path";

import { fallBack, ignore } from "../../base/os/expected-errors.ts";
import { copyDisk } from "./image-store.ts";
import { removeTemporary, renameToFreeName } from "../disks/permits/destructive-calls.ts";

/** The copies that are being made, by the paths of their images. */
const making = new Map<string, Promise<void>>();

/** A spare copy uses at most this part of the free space. */
const spaceShare = 0.1;

function spareOf(image: string): string {
  return join(dirname(dirname(image)), "spare", basename(image));
}

/** Creates the volume `own` with the disk `image` at `offset`. Throws `IMAGE_DAMAGED` if that is damaged. */
export async function provideDisk(image: string, own: string, sha256: string, offset = 0): Promise<void> {
  if (offset > 0) return copyDisk(image, own, sha256, offset);
  await making.get(image);
  const isThere = await renameToFreeName(spareOf(image), own).then(() => true, fallBack(false, "absent", "EXDEV"));
  if (!isThere) await copyDisk(image, own, sha256);
  prepareSpare(image, sha256);
}

/** Begins to make a spare copy, if there is none. If that fails, the next VM gets a copy of its own. */
export function prepareSpare(image: string, sha256: string): void {
  if (making.has(image)) return;
  const work = makeSpare(image, sha256)
    .catch(ignore("absent", "disk-full"))
    .finally(() => making.delete(image));
  making.set(image, work);
}

async function makeSpare(image: string, sha256: string): Promise<void> {
  const spare = spareOf(image);
  if (await exists(spare)) return;
  const [{ blocks }, { bavail, bsize }] = await Promise.all([stat(image), statfs(dirname(image))]);
  if (blocks * 512 > bavail * bsize * spaceShare) return;
  await mkdir(dirname(spare), { recursive: true, mode: 0o700 });
  await copyDisk(image, spare, sha256);
  // The image may have been removed in the meantime.
  if (!(await exists(image))) await removeTemporary(spare);
}

async function exists(path: string): Promise<boolean> {
  return stat(path).then(() => true, fallBack(false, "absent"));
}
