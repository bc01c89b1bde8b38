/**
 * Release 0.3.0 does not know the record of a volume's size (`volume-integrity.ts`). After a rollback to that release,
 * it may replace the file by a smaller one, such as a snapshot from before a resize. Such a file is not truncated.
 */

import { readdir, stat } from "node:fs/promises";
import { dirname, join } from "node:path";

import { fallBack, ignore } from "../../../base/os/expected-errors.ts";
import { datedName } from "../snapshots/snapshot-description.ts";
import { chunkBytes } from "./chunk-reader.ts";
import { snapshotFolderName } from "./volume-directory.ts";

export interface RecordedSize {
  readonly bytes: number;
  readonly writtenMs: number;
}

/**
 * Returns whether the file is smaller than recorded, has a size that a volume can have, and was created after the
 * record. An interrupted `cp` may leave such a file, too, so the caller must know that release 0.3.0 could run.
 */
export async function isSmallerSuccessor(volume: string, record: RecordedSize): Promise<boolean> {
  const { size, birthtimeMs } = await stat(volume);
  return 0 < size && size < record.bytes && size % chunkBytes === 0 && birthtimeMs > record.writtenMs;
}

/** Returns whether a rollback of release 0.3.0 has kept the recorded file, as a snapshot without a description. */
export async function isKeptByFormerRelease(volume: string, record: RecordedSize): Promise<boolean> {
  const folder = join(dirname(volume), snapshotFolderName);
  const files = await readdir(folder).catch(fallBack<string[]>([], "absent"));
  const earliest = datedName("before", new Date(record.writtenMs));
  for (const file of files) {
    const name = /^(before-[\d-]+)\.raw$/.exec(file)?.[1];
    if (name === undefined || name < earliest || files.includes(`${name}.json`)) continue;
    if ((await stat(join(folder, file)).catch(ignore("absent")))?.size === record.bytes) return true;
  }
  return false;
}
