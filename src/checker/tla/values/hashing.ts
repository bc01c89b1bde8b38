/** Mixes the bits of `h`, so that similar inputs give unrelated hashes (the finaliser of MurmurHash3). */
export function mix(h: number): number {
  h ^= h >>> 16;
  h = Math.imul(h, 0x85ebca6b);
  h ^= h >>> 13;
  h = Math.imul(h, 0xc2b2ae35);
  return h ^ (h >>> 16);
}

/** Returns a 32-bit hash of `text` (FNV-1a, then mixed). */
export function hashText(text: string, seed: number): number {
  let h = seed | 0;
  for (let i = 0; i < text.length; i++) h = Math.imul(h ^ text.charCodeAt(i), 0x01000193);
  return mix(h);
}

/** Returns a hash of an integer that depends on all 53 bits. */
export function hashInteger(n: number): number {
  const low = n | 0;
  return low === n ? mix(low ^ 0x2545f491) : mix(low ^ mix(Math.floor(n / 4294967296) | 0));
}

/** Returns a hash of an ordered pair. */
export function hashPair(a: number, b: number): number {
  return mix(Math.imul(a, 0x9e3779b1) ^ (b + 0x7f4a7c15));
}

/** The strings of specifications and of their constants, such as the ids of nodes, which occur in every line. */
const knownTexts = new Map<string, { readonly text: string; hash: number | undefined }>();
const mostTexts = 8192;
/** `JSON.parse` interns strings up to this length, and they are hashed faster than they are looked up. */
const shortText = 10;

function known(text: string): { readonly text: string; hash: number | undefined } {
  let entry = knownTexts.get(text);
  if (entry === undefined) {
    if (knownTexts.size >= mostTexts) knownTexts.clear();
    const holder = Object.create(null) as Record<string, true>;
    holder[text] = true;
    entry = { text: Object.keys(holder)[0]!, hash: undefined };
    knownTexts.set(entry.text, entry);
  }
  return entry;
}

/** Returns `text` as the string that V8 keeps for names of properties. Two such strings are compared in one step. */
export function interned(text: string): string {
  return known(text).text;
}

/** Does the same for a string from `JSON.parse`, if the specification or its constants contain it. */
export function internedJson(text: string): string {
  return text.length <= shortText ? text : (knownTexts.get(text)?.text ?? text);
}

/** Returns the hash of a string that is a value. */
export function hashString(text: string): number {
  const seed = 0x811c9dc5;
  const entry = text.length <= shortText ? undefined : knownTexts.get(text);
  return entry === undefined ? hashText(text, seed) : (entry.hash ??= hashText(text, seed));
}
