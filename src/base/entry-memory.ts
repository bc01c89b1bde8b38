/**
 * Allocator for log entries. Entries arrive in batches of any size, stay in memory by the ten thousand, and are
 * released in the order in which they arrived. A buffer for each batch would fragment the heap, and for a small batch
 * it would take more memory than the entries. So entries are placed one after another in slabs. A slab is released as a
 * whole when none of its entries is referenced any more; no part of it is written twice.
 *
 * This module imports nothing, because `entry.ts` is used by consensus, disk and network.
 */

const slabBytes = 2 * 1024 * 1024;

/**
 * A batch of at least `largeRunBytes` that begins with an entry of at least `largeEntryBytes` gets a buffer of its own.
 * A few such batches would fill a slab, and malloc reuses the buffers that were freed.
 */
const largeEntryBytes = 16 * 1024;
const largeRunBytes = 64 * 1024;

let slab: Buffer = Buffer.alloc(0);
let used = 0;

/** Memory for entries: it begins at `offset` in `run`, and may be written once. */
interface EntrySpace {
  readonly run: Buffer;
  readonly offset: number;
}

/** Reserves `bytes` for a batch of entries. `first` is the size of the first entry. */
export function allocateEntries(bytes: number, first: number): EntrySpace {
  if (first >= largeEntryBytes && bytes >= largeRunBytes) return { run: Buffer.allocUnsafeSlow(bytes), offset: 0 };
  if (used + bytes > slab.length) {
    slab = Buffer.allocUnsafeSlow(Math.max(bytes, slabBytes));
    used = 0;
  }
  const offset = used;
  used += bytes;
  return { run: slab, offset };
}
