/**
 * Completes the deletion of an image in Ceph's trash. An admin may have moved it there, and with the setting
 * `rbd_move_to_trash_on_remove`, `rbd rm` does so and reports success.
 */

import { UserError } from "../../base/errors.ts";
import { ifAbsent, isRefusal } from "./ceph-error.ts";
import type { ImageName } from "./ceph-operations.ts";
import type { CephRunner, RunOptions } from "./ceph-runner.ts";

/** The entry of the metadata that shows who owns an image. */
interface OwnerMarker {
  readonly key: string;
  readonly value: string;
}

export class ProtectedInTrash extends UserError {
  constructor(location: string, image: string) {
    super("WRONG_STATE", `Ceph protects the image ${location}/${image} in its trash`, {
      next: `\`rbd trash ls --long ${location}\` shows until when.`,
    });
  }
}

/** Skips an image without `marker`. Throws `ProtectedInTrash` until the expiry time that the admin has set. */
export async function removeFromTrash(
  ceph: CephRunner,
  { namespace, image }: ImageName,
  marker: OwnerMarker,
  options: RunOptions,
): Promise<void> {
  const location = ["--pool", ceph.access.cephPool, "--namespace", namespace];
  const entries = await ceph.rbdJson<readonly { id: string; name: string }[]>(["trash", "ls", "--all", ...location]);
  for (const { id } of entries.filter(({ name }) => name === image)) {
    if (await isForeign(ceph, location, id, marker)) continue;
    const run = (...verb: readonly string[]) =>
      ceph.rbd([...verb, "--no-progress", ...location, "--image-id", id], options);
    // Try the removal before purging snapshots: Ceph checks the expiry first, so a protected image keeps them.
    await run("trash", "rm").catch(async (error: unknown) => {
      if (isRefusal(error, "EPERM")) throw new ProtectedInTrash(`${ceph.access.cephPool}/${namespace}`, image);
      if (!isRefusal(error, "ENOTEMPTY")) throw error;
      await run("snap", "purge");
      await run("trash", "rm");
    });
  }
}

/** `rbd image-meta` opens no image in the trash, so this reads its header. An interrupted removal leaves none. */
async function isForeign(
  ceph: CephRunner,
  location: readonly string[],
  id: string,
  marker: OwnerMarker,
): Promise<boolean> {
  const header = `rbd_header.${id}`;
  const key = `metadata_${marker.key}`;
  const keys = await ceph.rados([...location, "listomapkeys", header]).catch(ifAbsent);
  if (keys === undefined) return false;
  if (!keys.split("\n").includes(key)) return true;
  return (await ceph.rados([...location, "getomapval", header, key, "-"])) !== marker.value;
}
