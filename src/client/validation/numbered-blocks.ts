/** A guest writes numbered blocks to its disk, and flushes each. Later they show which confirmed writes are lost. */

import { randomUUID } from "node:crypto";
import { UserError } from "../../base/errors.ts";
import type { ObservedGuest } from "./observed-guest.ts";

export const testDiskMib = 16;
const blockBytes = 4_096;
/** At the end of the disk, the guest continues at its beginning. */
export const blocksOnDisk = (testDiskMib * 2 ** 20) / blockBytes;

export interface Blocks {
  /** A random text in each block, so that no block of an earlier write counts. */
  readonly mark: string;
  /** The blocks with lower numbers were flushed. */
  readonly count: number;
}

/** The script writes while the shell command `condition` succeeds. After each flush it prints the count so far. */
export function writerScript(marker: string, condition: string): string {
  const write = `dd of=/dev/vda bs=${blockBytes} seek=$((n % ${blocksOnDisk})) conv=sync,fsync status=none`;
  return `n=0; while ${condition}; do echo "${marker} $n" | ${write} || exit; n=$((n + 1)); echo $n; done`;
}

/** `latencyMs` is the average time of a write with its flush, as the kernel of the guest has measured it. */
export async function writeBlocks(guest: ObservedGuest, count = 16): Promise<Blocks & { readonly latencyMs: number }> {
  const marker = randomUUID();
  // The eighth number is the time of all writes and their flushes (Documentation/block/stat.rst of Linux).
  const readTime = "read _ _ _ _ _ _ _ ms _ </sys/block/vda/stat";
  const writer = writerScript(marker, `[ $n -lt ${count} ]`);
  const totalMs = await guest.run(`${readTime}; before=$ms; ${writer} >/dev/null; ${readTime}; echo $((ms - before))`);
  return { mark: marker, count, latencyMs: Math.round((10 * Number(totalMs)) / count) / 10 };
}

/** Throws if a block is missing. The guest reads past its cache. `loss` and `next` explain a loss to the user. */
export async function requireBlocks(guest: ObservedGuest, blocks: Blocks, loss: string, next: string): Promise<void> {
  const count = Math.min(blocks.count, blocksOnDisk);
  const content = await guest.run(
    `set -o pipefail; dd if=/dev/vda bs=${blockBytes} count=${count} iflag=direct status=none | tr -d '\\0'`,
  );
  const missing = missingBlocks(content, blocks);
  if (missing.length === 0) return;
  const which = `${missing.length} of ${count} flushed blocks are missing, the first is number ${missing[0]}`;
  throw new UserError("DISK_FAILED", `${loss}: ${which}`, { next });
}

/** A block may have been replaced by a later one whose confirmation has not arrived. */
export function missingBlocks(content: string, { mark, count }: Blocks): readonly number[] {
  const found = new Set([...content.matchAll(new RegExp(`${mark} (\\d+)$`, "gm"))].map(([, number]) => Number(number)));
  const first = Math.max(0, count - blocksOnDisk);
  const expected = Array.from({ length: count - first }, (_, at) => first + at);
  return expected.filter((number) => !found.has(number) && !found.has(number + blocksOnDisk));
}
