/**
 * Hashes many chunks of a file in a thread, for the comparison of two copies. The thread hashes in its read buffer, and
 * reads ahead meanwhile. Web Crypto would copy each chunk, which doubles the cost.
 *
 * A thread has one task at a time, so that a disk that hangs delays no other. If no thread is free, or if it fails,
 * the caller reads the chunks itself; an error then comes from there, with its place.
 */

import { availableParallelism } from "node:os";
import type { Worker } from "node:worker_threads";
import { hashBytes, setHash } from "../../../base/os/disk-section.ts";
import { logUnexpected } from "../../../base/os/expected-errors.ts";
import { startThreadBeside } from "../../../base/os/start-thread.ts";
import { runTask } from "../../../base/os/thread-task.ts";
import type { ChunkSource } from "./chunk-reader.ts";
import type { HashTask } from "./hash-thread.ts";

/** Fewer chunks cost less than the start of a thread. */
const leastChunks = 64;
/** Each thread takes about 20 MiB. */
const mostThreads = Math.min(4, availableParallelism());
const idleMs = 5_000;

const idle = new Map<Worker, NodeJS.Timeout>();
let busy = 0;

/** Returns the hashes of these chunks, without those of zeros. Null: the caller must compute them. */
export async function hashesInThread(
  { openPath }: ChunkSource,
  chunkIndexes: readonly number[],
  total: number,
): Promise<Map<number, Uint8Array> | null> {
  if (openPath === undefined || chunkIndexes.length < leastChunks || busy >= mostThreads) return null;
  busy += 1;
  let thread: Worker | undefined;
  try {
    thread = takeThread();
    const task: HashTask = { path: openPath, chunkIndexes, total };
    const joined = await runTask<never, Uint8Array>(thread, task, () => {});
    rest(thread);
    const hashes = new Map<number, Uint8Array>();
    for (const [slot, chunkIndex] of chunkIndexes.entries())
      setHash(hashes, chunkIndex, joined.subarray(slot * hashBytes, (slot + 1) * hashBytes));
    return hashes;
  } catch (error) {
    logUnexpected(error);
    void thread?.terminate();
    return null;
  } finally {
    busy -= 1;
  }
}

function takeThread(): Worker {
  const [thread = startThreadBeside(import.meta.url, "hash-thread", {})] = idle.keys();
  clearTimeout(idle.get(thread));
  idle.delete(thread);
  thread.ref();
  return thread;
}

function rest(thread: Worker): void {
  const end = (): void => void (idle.delete(thread), thread.terminate());
  thread.unref();
  idle.set(thread, setTimeout(end, idleMs).unref());
}
