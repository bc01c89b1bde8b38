/**
 * Access to the rows on disk. Rows are written some time after they were applied, so a sender waits until the rows on
 * disk include the index that it needs.
 */

import { UserError } from "../../base/errors.ts";
import type { GroupId } from "../../core/raft/message.ts";
import type { SnapshotReader, Storage } from "../../log-store/storage.ts";
import { monotonicClock } from "./clocks.ts";

const pauseMs = 10;

/** The storage of the rows, and a way to have them written. */
export interface RowsOnDisk {
  readonly storage: Storage;
  /** Requests that the rows of a group are written now. */
  readonly writeRowsNow: (group: GroupId) => void;
}

/**
 * Opens a snapshot that includes index `atLeast`. Throws `TIMEOUT` if there is none after `openTimeoutMs` or when
 * `signal` is aborted.
 */
export async function openRows(
  { storage, writeRowsNow }: RowsOnDisk,
  group: GroupId,
  atLeast: number,
  openTimeoutMs: number,
  signal?: AbortSignal,
): Promise<SnapshotReader> {
  const deadline = monotonicClock() + openTimeoutMs;
  for (;;) {
    const reader = await openIfThere(storage, group);
    const index = reader?.applied.index ?? 0;
    if (reader !== null && index >= atLeast) return reader;
    await reader?.close();
    if (monotonicClock() >= deadline || signal?.aborted === true) {
      throw new UserError("TIMEOUT", `the rows on disk reach index ${index}, not ${atLeast}`, {
        group,
        next: "Try again.",
      });
    }
    // Repeat the request each time: rows that were being written at the first request may not reach this index.
    writeRowsNow(group);
    await new Promise((resolve) => setTimeout(resolve, pauseMs));
  }
}

/** Returns null if no row of the group has been written, as in a new cluster. */
async function openIfThere(storage: Storage, group: GroupId): Promise<SnapshotReader | null> {
  try {
    return await storage.openSnapshot(group);
  } catch (error) {
    if (error instanceof UserError && error.code === "NOT_FOUND") return null;
    throw error;
  }
}
