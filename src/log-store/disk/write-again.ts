/**
 * Rewrites data after a restart to make it durable. After a failed sync the kernel keeps the data in its page cache and
 * marks it clean: a restarted process can read it, a later sync reports success, and a power failure loses it. Only
 * data that is written again reaches the disk. (https://wiki.postgresql.org/wiki/Fsync_Errors)
 *
 * The same bytes are written to the same place, so a power failure during the write is harmless: each sector contains
 * either its former data or the correct data.
 */

import { withFile } from "../../base/os/open-file.ts";
import { writeAll } from "../../base/os/write-all.ts";

/**
 * Writes `bytes`, which were read at position `at` of the file `path`, to the same position. They are durable when the
 * promise resolves.
 */
export async function writeAgain(path: string, at: number, bytes: Uint8Array): Promise<void> {
  await withFile(path, "r+", async (file) => {
    await writeAll(file, bytes, at);
    await file.datasync();
  });
}
