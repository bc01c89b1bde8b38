/**
 * Shows a bucket as the schedules have written it: each name stands for its first version, also if somebody has deleted
 * or overwritten it since (`s3-versions.ts`). If versions cannot be listed, it shows the current objects.
 */

import { basename } from "node:path";
import { recover, succeeds } from "../../../base/os/expected-errors.ts";
import type { FileStore, FolderEntry } from "../file-store.ts";
import { notify } from "../program-output.ts";
import type { S3Store } from "./s3-store.ts";
import { firstVersion, type FirstVersion, hasObjectLock, listVersions, readLock } from "./s3-versions.ts";

export function firstVersionStore(store: S3Store): FileStore {
  const { bucket } = store;
  const known = new Map<string, FirstVersion>();
  let lockSetting: Promise<boolean | null> | undefined;
  let listsVersions = true;

  async function list(folder: string): Promise<readonly FolderEntry[]> {
    const listing = listsVersions ? await listVersions(bucket, `${folder}/`) : null;
    const hasLock = await (lockSetting ??= hasObjectLock(bucket));
    if (listing === null) {
      if (listsVersions && hasLock === true)
        notify(`warning: the key may not list the versions in ${bucket.root}, so deleted backups are not found`);
      listsVersions = false;
      return store.list(folder);
    }
    const { versions, folders } = listing;
    // If the key may not read the setting, every bucket with versions may have locks.
    const isLocked = hasLock ?? versions.some(({ id }) => id !== "null");
    for (const version of versions) known.set(version.path, version);
    return [
      ...folders.map((path) => ({ name: basename(path), bytes: 0, isFolder: true })),
      ...versions.map((version) => entryOf(version, isLocked)),
    ];
  }

  function entryOf(version: FirstVersion, isLocked: boolean): FolderEntry {
    const { path, bytes, state, receivedMs } = version;
    const readEndMs = () => readLock(bucket, version).catch(recover(null, "FAILED"));
    return {
      name: basename(path),
      bytes,
      isFolder: false,
      ...(state !== "current" && { hidden: state }),
      ...(isLocked && { lock: { receivedMs, readEndMs } }),
    };
  }

  return {
    list,
    async open(path) {
      const version = known.get(path) ?? (listsVersions ? await firstVersion(bucket, path) : undefined);
      // A file from before the bucket had versions has the id `null`, as all files of a bucket without them.
      if (version === undefined || (version.id === "null" && version.state === "current")) return store.open(path);
      const file = await store.open(path, version);
      // A key may lack the right to read by version, which it does not need for a current object.
      return version.state !== "current" || (await succeeds(file.read(0, 1), "UserError")) ? file : store.open(path);
    },
    create: (path, replace, mostBytes) => store.create(path, replace, mostBytes),
    remnants: (folder) => store.remnants(folder),
    remove: (path) => store.remove(path),
  };
}
