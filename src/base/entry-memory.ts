/**
 * Allocator for log entries. Entries arrive in batches of any size, live for seconds, and are released in the order in
 * which they arrived. If they shared the heap with everything else, that memory would never return to the operating
 * system: under load, two thirds of the heap were empty. So entries are placed one after another in slabs with pages of
 * their own. A slab is released as a whole when none of its entries is referenced any more; no part of it is written
 * twice.
 *
 * This module imports nothing, because `entry.ts` is used by consensus, disk and network.
 */

/**
 * Size of a slab. With the header of malloc it is exactly one huge page, in a mapping of its own (`bin/blixard.js` sets
 * both options of malloc). Under a hypervisor the first touch of a page costs 5 µs, as much as all other work on the
 * dozen entries that fit in a small page.
 */
const slabBytes = 2 * 1024 * 1024 - 4096;

/**
 * A batch of at least `largeRunBytes` that begins with an entry of at least `largeEntryBytes` gets a buffer of its own.
 * A few such batches would fill a slab, and malloc reuses the buffers that were freed.
 */
const largeEntryBytes = 16 * 1024;
const largeRunBytes = 64 * 1024;

let slab: Buffer = Buffer.alloc(0);
let used = 0;

/** Memory for entries: it begins at `place` in `run`, and may be written once. */
export interface EntryPlace {
  readonly run: Buffer;
  readonly place: number;
}

/** Reserves `bytes` for a batch of entries. `first` is the size of the first entry. */
export function placeForEntries(bytes: number, first: number): EntryPlace {
  if (first >= largeEntryBytes && bytes >= largeRunBytes) return { run: Buffer.allocUnsafeSlow(bytes), place: 0 };
  const found = roomInSlab(bytes);
  keepRoom(bytes);
  return found;
}

/**
 * Returns free memory for one entry of at most `bytes`, or undefined for a large entry. It is not reserved: the caller
 * must pass the number of bytes that it used to `keepRoom` before the next call.
 */
export function roomForEntry(bytes: number): EntryPlace | undefined {
  return bytes >= largeEntryBytes ? undefined : roomInSlab(bytes);
}

export function keepRoom(bytes: number): void {
  used += bytes;
}

function roomInSlab(bytes: number): EntryPlace {
  if (used + bytes > slab.length) {
    slab = Buffer.allocUnsafeSlow(Math.max(bytes, slabBytes));
    used = 0;
  }
  return { run: slab, place: used };
}
