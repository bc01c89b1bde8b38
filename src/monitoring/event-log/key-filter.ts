/** A Bloom filter. It tells a search which files cannot have a key. About one in 2,000 absent keys passes. */

const bitsPerKey = 16;
const probes = 11;

export function buildFilter(keys: ReadonlySet<string>): Buffer {
  const filter = Buffer.alloc(8 + Math.ceil((keys.size * bitsPerKey) / 8));
  for (const key of keys)
    for (const bit of bitsOf(key, filter)) filter[bit >>> 3] = (filter[bit >>> 3] as number) | (1 << (bit & 7));
  return filter;
}

export function mayHave(filter: Buffer, key: string): boolean {
  return bitsOf(key, filter).every((bit) => ((filter[bit >>> 3] as number) & (1 << (bit & 7))) !== 0);
}

/** FNV-1a. Files depend on this function and the next one, so they must never change. */
export function hashOfKey(key: string): number {
  let hash = 0x811c9dc5;
  for (let at = 0; at < key.length; at++) hash = Math.imul(hash ^ key.charCodeAt(at), 0x01000193);
  return hash >>> 0;
}

function bitsOf(key: string, filter: Buffer): readonly number[] {
  let state = hashOfKey(key);
  const bits: number[] = [];
  for (let probe = 0; probe < probes; probe++) {
    state = (state + 0x9e3779b9) | 0;
    const mixed = Math.imul(state ^ (state >>> 16), 0x85ebca6b);
    bits.push(((mixed ^ (mixed >>> 13)) >>> 0) % (filter.length * 8));
  }
  return bits;
}
