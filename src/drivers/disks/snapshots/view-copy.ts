/**
 * Copies a point-in-time view to a file on the same worker, for snapshots and clones. The file is a reflink if the file
 * system supports that. Otherwise all data is copied, and holes are skipped.
 */

import { open } from "node:fs/promises";

import { writeAll } from "../../../base/os/write-all.ts";
import { chunkBytes, nextDataIn, isZero } from "../volumes/chunk-reader.ts";
import { readChunk } from "../volumes/volume-transfer.ts";
import type { PointInTimeView } from "./point-in-time-view.ts";
import { changeFile, forDraft } from "../permits/destructive-calls.ts";

/** Amount of data after which the file is synced and the free space is checked. */
const sectionBytes = 64 * chunkBytes;

/** Called with the number of copied bytes. */
export type OnBytes = (bytes: number, total: number) => void;

export interface ViewCopyOptions {
  readonly onBytes: OnBytes;
  /** Throws if the file system lacks the free space for `bytes` more. */
  readonly requireSpace: (bytes: number) => Promise<void>;
  /** Ends the copy with an error. */
  readonly signal?: AbortSignal | undefined;
}

/**
 * Creates the file `path`. Resolves when it is durable and has the content of the view. If this fails, the caller
 * deletes the file.
 */
export async function copyViewToFile(volume: PointInTimeView, path: string, options: ViewCopyOptions): Promise<void> {
  const isReflinked = (await volume.reflinkTo?.(path)) === true;
  await changeFile(forDraft(path), path, isReflinked ? "r+" : "wx", async (file) => {
    if (!isReflinked) await copyData(volume, file, options);
    await file.sync();
  });
  await volume.check();
}

async function copyData(
  volume: PointInTimeView,
  file: Awaited<ReturnType<typeof open>>,
  { onBytes, requireSpace, signal }: ViewCopyOptions,
): Promise<void> {
  const { bytes } = volume;
  await file.truncate(bytes);
  let unsyncedBytes = sectionBytes;
  const chunks = Math.ceil(bytes / chunkBytes);
  const next = (chunkIndex: number): Promise<number> => nextDataIn(volume, chunkIndex, chunks);
  for (let index = await next(0); index < chunks; index = await next(index + 1)) {
    signal?.throwIfAborted();
    const data = await readChunk(volume, index, bytes);
    if (!isZero(data)) {
      if (unsyncedBytes >= sectionBytes) {
        await file.datasync();
        await requireSpace(Math.min(bytes - index * chunkBytes, sectionBytes));
        unsyncedBytes = 0;
      }
      await writeAll(file, data, index * chunkBytes);
      unsyncedBytes += data.length;
    }
    onBytes(Math.min(bytes, (index + 1) * chunkBytes), bytes);
  }
  onBytes(bytes, bytes);
}
