/** Finds out to which project and cluster the backups of deleted VMs belong. The name of a file says neither. */

import { inParallel } from "../../base/serial-queue.ts";
import type { TargetFile } from "../../core/retention/target-task.ts";
import { ignore } from "../../base/os/expected-errors.ts";
import type { ArchiveHead } from "./archive-format.ts";
import { type FileStore, firstLine } from "./file-store.ts";

const readsAtOnce = 8;

/** Reads one head for each VM that is not among `presentTags`. */
export async function withOwners(
  store: FileStore,
  folder: string,
  files: readonly TargetFile[],
  presentTags: ReadonlySet<string>,
): Promise<readonly TargetFile[]> {
  const ofDeleted = files.filter(({ vm, tag }) => vm !== "" && !presentTags.has(tag));
  const newest = new Map(
    ofDeleted.sort((one, other) => one.takenMs - other.takenMs).map(({ tag, file }) => [tag, file]),
  );
  const owners = new Map<string, TargetFile["owner"]>();
  await inParallel(newest, readsAtOnce, async ([tag, file]) => {
    // A file that cannot be read belongs to no project. It must not hide the others.
    owners.set(tag, await ownerOf(store, `${folder}/${file}`).catch(ignore("UserError", "absent")));
  });
  return files.map((file) => (file.vm === "" ? file : { ...file, owner: owners.get(file.tag) }));
}

async function ownerOf(store: FileStore, path: string): Promise<TargetFile["owner"]> {
  const file = await store.open(path);
  const line = await firstLine(file).finally(() => file.close());
  const { spec, schedule, owner, takenMs } = JSON.parse(line.toString()) as ArchiveHead;
  return { project: spec.project, projectId: owner?.projectId, clusterId: schedule?.clusterId, takenMs };
}
