/**
 * The digest of the replicated state (row P1): the sum of the hashes of all rows, in two lanes modulo 2^32. The sum
 * does not depend on the order of the rows, and a changed row costs one subtraction and one addition. It detects
 * divergence between nodes; it does not protect against deliberate collisions.
 */

/** A 64-bit hash as two 32-bit integers. */
export interface Lanes {
  low: number;
  high: number;
}

/** Buffer for the words that are absorbed, one per step. It can be shared because hashing is synchronous. */
const scratch = Buffer.allocUnsafeSlow(4 * 1024);
const words = new Uint32Array(scratch.buffer);
const isLittleEndian = new Uint8Array(Uint32Array.of(1).buffer)[0] === 1;
const wordsAtOnce = words.length;
/** For shorter texts, `charCodeAt` is faster than copying them to the buffer. */
const longText = 64;

/** Returns the initial hash of all rows of `table`. */
export function tableSeed(table: string): Lanes {
  const seed = { low: 0x2c1b3c6d, high: 0x297a2d39 };
  absorb(seed, table);
  return seed;
}

/**
 * Writes the hash of a row to `into`. The lengths are included, so that moving characters between key and text changes
 * the hash.
 */
export function hashRow(into: Lanes, seed: Lanes, key: string, text: string): void {
  beginHash(into, seed, key);
  absorb(into, text);
  endHash(into);
}

/** Begins a hash that consists of several parts. */
export function beginHash(into: Lanes, seed: Lanes, key: string): void {
  into.low = seed.low;
  into.high = seed.high;
  absorb(into, key);
}

/** Completes a hash that was begun with `beginHash`, or a copy of it. */
export function endHash(into: Lanes): void {
  into.low = finish(into.low);
  into.high = finish(into.high ^ into.low);
}

/** Adds an integer from 0 to 2^53 to the hash. */
export function absorbNumber(into: Lanes, number: number): void {
  step(into, number | 0);
  step(into, Math.floor(number / 2 ** 32) | 0);
}

/**
 * Adds text to the hash, one character per step and without its length, so that the parts of a text give the same hash
 * as the whole.
 */
export function absorbPart(into: Lanes, text: string): void {
  for (let at = 0; at < text.length; at += 1) step(into, text.charCodeAt(at));
}

/**
 * Does the same as `absorbPart` with the text `,[sequence,index,request,version]`, without creating the text. This is
 * the reply to a put, as its row stores it. Without the hash of the request the text is
 * `,[sequence,index,{"version":version}]`.
 */
export function absorbPut(into: Lanes, sequence: number, index: number, request: number | null, version: number): void {
  let end = putDecimal(putText(0, ",["), sequence);
  end = putDecimal(putText(end, ","), index);
  if (request === null) end = putText(putDecimal(putText(end, ',{"version":'), version), "}]");
  else end = putText(putDecimal(putText(putDecimal(putText(end, ","), request), ","), version), "]");
  absorbWords(into, end);
}

/** Writes each character of the text as a word, from position `at` on. Returns the position after the last one. */
function putText(at: number, text: string): number {
  for (let index = 0; index < text.length; index += 1) words[at + index] = text.charCodeAt(index);
  return at + text.length;
}

function putDecimal(at: number, number: number): number {
  if (number > 0x7fffffff) return putText(at, String(number));
  let end = at + 1;
  for (let rest = number; rest >= 10; rest = (rest / 10) | 0) end += 1;
  for (let rest = number, offset = end - 1; offset >= at; offset -= 1) {
    const next = (rest / 10) | 0;
    words[offset] = 48 + rest - next * 10;
    rest = next;
  }
  return end;
}

/** Adds `part` to `sum`. */
export function addLanes(sum: Lanes, part: Lanes): void {
  sum.low = (sum.low + part.low) | 0;
  sum.high = (sum.high + part.high) | 0;
}

/** Subtracts `part` from `sum`. */
export function subtractLanes(sum: Lanes, part: Lanes): void {
  sum.low = (sum.low - part.low) | 0;
  sum.high = (sum.high - part.high) | 0;
}

/** Returns the hash as 16 hexadecimal digits. */
export function hexLanes(lanes: Lanes): string {
  return hex(lanes.high) + hex(lanes.low);
}

function hex(lane: number): string {
  return (lane >>> 0).toString(16).padStart(8, "0");
}

/** Adds text and its length to the hash, two characters per step. */
export function absorb(lanes: Lanes, text: string): void {
  const length = text.length;
  beginText(lanes, length);
  let at = 0;
  if (length >= longText && isLittleEndian) {
    for (; at + 1 < length; at += 2 * wordsAtOnce) {
      const part = at === 0 && length <= 2 * wordsAtOnce ? text : text.slice(at, at + 2 * wordsAtOnce);
      absorbWords(lanes, scratch.write(part, "utf16le") >> 2);
    }
    at = length & ~1;
  }
  for (; at + 1 < length; at += 2) step(lanes, text.charCodeAt(at) | (text.charCodeAt(at + 1) << 16));
  if (at < length) step(lanes, text.charCodeAt(at));
}

/** 1 for each byte that is not ASCII. */
export const beyondAscii = Uint8Array.from({ length: 256 }, (_, byte) => (byte < 128 ? 0 : 1));

/**
 * Does the same as `absorb` with the text of these ASCII bytes. Returns false, and absorbs nothing, if `refused` is 1
 * for one of the bytes; it must be 1 for all bytes that are not ASCII. The loop of `absorbWords` is repeated here
 * because building the words first takes twice as long, and so does a separate loop that looks for refused bytes.
 */
export function absorbAscii(
  lanes: Lanes,
  bytes: Uint8Array,
  from: number,
  end: number,
  refused = beyondAscii,
): boolean {
  const length = end - from;
  let low = lanes.low ^ length;
  let high = Math.imul(lanes.high ^ length, 0x85ebca6b);
  let seen = 0;
  for (let at = from; at + 1 < end; at += 2) {
    const first = bytes[at] as number;
    const second = bytes[at + 1] as number;
    const word = first | (second << 16);
    seen |= (refused[first] as number) | (refused[second] as number);
    low = Math.imul(low ^ word, 0x9e3779b1);
    low ^= low >>> 15;
    high = Math.imul((high + word) | 0, 0xc2b2ae3d);
    high ^= high >>> 13;
  }
  const isOdd = (length & 1) !== 0;
  const last = bytes[end - 1] as number;
  if (seen !== 0 || (isOdd && refused[last] !== 0)) return false;
  lanes.low = low;
  lanes.high = high;
  if (isOdd) step(lanes, last);
  return true;
}

function beginText(lanes: Lanes, length: number): void {
  lanes.low ^= length;
  lanes.high = Math.imul(lanes.high ^ length, 0x85ebca6b);
}

/**
 * Adds the first `count` words of the buffer to the hash. The body of `step` is inlined, because this is the hottest
 * loop of `apply`.
 */
function absorbWords(lanes: Lanes, count: number): void {
  let { low, high } = lanes;
  for (let at = 0; at < count; at += 1) {
    const word = words[at] as number;
    low = Math.imul(low ^ word, 0x9e3779b1);
    low ^= low >>> 15;
    high = Math.imul((high + word) | 0, 0xc2b2ae3d);
    high ^= high >>> 13;
  }
  lanes.low = low;
  lanes.high = high;
}

/** Adds a word to the hash. The step is a bijection in each lane, so that different states stay different. */
function step(lanes: Lanes, word: number): void {
  const low = Math.imul(lanes.low ^ word, 0x9e3779b1);
  const high = Math.imul((lanes.high + word) | 0, 0xc2b2ae3d);
  lanes.low = low ^ (low >>> 15);
  lanes.high = high ^ (high >>> 13);
}

/** Final step of MurmurHash3 (public domain): each input bit changes half of the output bits on average. */
function finish(lane: number): number {
  let mixed = lane;
  mixed = Math.imul(mixed ^ (mixed >>> 16), 0x85ebca6b);
  mixed = Math.imul(mixed ^ (mixed >>> 13), 0xc2b2ae35);
  return mixed ^ (mixed >>> 16);
}
