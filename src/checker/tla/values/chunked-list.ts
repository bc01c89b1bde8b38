import { equal, hashOf } from "./equality.ts";
import { mix } from "./hashing.ts";
import { power, radix } from "./rolling-hash.ts";
import { addRun, longSize, type Run, RunList, sameRuns, sizeOfRuns } from "./run-list.ts";
import type { Value } from "./value-kinds.ts";

const bits = 7;
const chunkSize = 1 << bits;
const mask = chunkSize - 1;

/** With this many chunks, the older half of them becomes runs. So the cost of a copy does not grow with the length. */
const mostChunks = 2048;

/** Up to `chunkSize` elements. It grows only at its end, and only through the one list that owns the end. */
class Chunk {
  readonly items: Value[];
  /** `hashes[i]` is the hash of the first i items. Computed on demand. */
  readonly #hashes: number[] = [0];

  constructor(items: Value[]) {
    this.items = items;
  }

  hashUpTo(end: number): number {
    const { items } = this;
    const hashes = this.#hashes;
    for (let i = hashes.length - 1; i < end; i++)
      hashes.push((Math.imul(hashes[i]!, radix) + mix(hashOf(items[i]!))) | 0);
    return hashes[end]!;
  }
}

/** Full chunks whose elements are all equal, by the hash of the element. */
const uniformChunks = new Map<number, Chunk>();
const mostUniform = 1024;

/**
 * Returns the common chunk for a full one with equal elements, as in a log with millions of ordinary commands. Other
 * chunks are returned as they are.
 */
function sharedChunk(chunk: Chunk): Chunk {
  const [first] = chunk.items as [Value];
  if (!chunk.items.every((item) => item === first || equal(item, first))) return chunk;
  const hash = hashOf(first);
  const known = uniformChunks.get(hash);
  if (known !== undefined && equal(known.items[0]!, first)) return known;
  if (uniformChunks.size >= mostUniform) uniformChunks.clear();
  const common = new Chunk(chunk.items.map(() => first));
  uniformChunks.set(hash, common);
  return common;
}

/**
 * An append-only list that sequences with the same beginning share. To continue from the middle, `branch` makes a copy
 * that shares all complete chunks before that position. The beginning of a long list is stored as runs.
 */
export class ChunkedList {
  /** The elements before the chunks. Their number, `#offset`, is a multiple of `chunkSize`. */
  #head: RunList;
  #offset: number;
  #chunks: Chunk[];
  length: number;
  /** `starts[i]` is the hash of all elements before chunk i. Computed on demand. */
  #starts: number[] = [];

  private constructor(head: RunList, chunks: Chunk[], length: number) {
    this.#head = head;
    this.#offset = head.length;
    this.#chunks = chunks;
    this.length = length;
  }

  static of(items: readonly Value[]): ChunkedList {
    const chunks: Chunk[] = [];
    for (let from = 0; from < items.length; from += chunkSize) {
      const chunk = new Chunk(items.slice(from, from + chunkSize));
      chunks.push(chunk.items.length === chunkSize ? sharedChunk(chunk) : chunk);
    }
    return new ChunkedList(RunList.empty, chunks, items.length);
  }

  static ofRuns(runs: readonly Run[]): ChunkedList {
    const size = sizeOfRuns(runs);
    if (size >= longSize) return ChunkedList.#prefixOf(RunList.empty.extended(runs), size);
    return ChunkedList.of(runs.flatMap(([count, value]) => Array.from({ length: count }, () => value)));
  }

  /** Returns a list with the first `length` elements of `all`. */
  static #prefixOf(all: RunList, length: number): ChunkedList {
    const whole = length - (length % chunkSize);
    const rest = Array.from({ length: length - whole }, (_, at) => all.at(whole + at));
    return new ChunkedList(all.prefix(whole), rest.length === 0 ? [] : [new Chunk(rest)], length);
  }

  at(index: number): Value {
    const position = index - this.#offset;
    return position < 0 ? this.#head.at(index) : this.#chunks[position >> bits]!.items[position & mask]!;
  }

  push(value: Value): void {
    const index = this.length - this.#offset;
    if ((index & mask) === 0) this.#chunks.push(new Chunk([value]));
    else this.#chunks[index >> bits]!.items.push(value);
    this.length += 1;
    if ((index & mask) !== mask) return;
    const last = this.#chunks.length - 1;
    this.#chunks[last] = sharedChunk(this.#chunks[last]!);
    if (this.#chunks.length < mostChunks) return;
    const end = this.length - (mostChunks / 2) * chunkSize;
    this.#setHead(this.#head.extended(this.runs(this.#offset, end)));
  }

  /** `head` has the first elements of this list, and at least as many as the present one. */
  #setHead(head: RunList): void {
    this.#chunks = this.#chunks.slice((head.length - this.#offset) >> bits);
    this.#head = head;
    this.#offset = head.length;
    this.#starts = [];
  }

  /** Returns a list of the first `length` elements that grows independently. */
  branch(length: number): ChunkedList {
    const index = length - this.#offset;
    if (index < 0) return ChunkedList.#prefixOf(this.#head, length);
    const whole = index >> bits;
    const chunks = this.#chunks.slice(0, whole);
    const rest = index & mask;
    if (rest > 0) chunks.push(new Chunk(this.#chunks[whole]!.items.slice(0, rest)));
    return new ChunkedList(this.#head, chunks, length);
  }

  /** Returns the first `length` elements with `value` at `index`. */
  with(index: number, value: Value, length: number): ChunkedList {
    const position = index - this.#offset;
    if (position < 0) return ChunkedList.ofRuns([...this.runs(0, index), [1, value], ...this.runs(index + 1, length)]);
    const result = this.branch(length);
    const items = [...result.#chunks[position >> bits]!.items];
    items[position & mask] = value;
    result.#chunks[position >> bits] = new Chunk(items);
    return result;
  }

  /** Returns the rolling hash of the first `end` elements. */
  hashUpTo(end: number): number {
    const inChunks = end - this.#offset;
    if (inChunks < 0) return this.#head.hashUpTo(end);
    const chunks = this.#chunks;
    const starts = this.#starts;
    if (starts.length === 0) starts.push(this.#head.hashUpTo(this.#offset));
    const index = inChunks >> bits;
    for (let i = starts.length - 1; i < index; i++)
      starts.push((Math.imul(starts[i]!, wholePower) + chunks[i]!.hashUpTo(chunkSize)) | 0);
    const rest = inChunks & mask;
    return rest === 0 ? starts[index]! : (Math.imul(starts[index]!, powers[rest]!) + chunks[index]!.hashUpTo(rest)) | 0;
  }

  /**
   * Whether the first `end` elements equal those of `other`. Equal runs and complete chunks are shared from then on,
   * which makes the next comparison fast.
   */
  agrees(other: ChunkedList, end: number): boolean {
    if (this.#head !== other.#head) {
      const [shorter, longer] = this.#offset <= other.#offset ? [this, other] : [other, this];
      const common = Math.min(end, longer.#offset);
      if (!sameRuns(this.runs(0, common), other.runs(0, common))) return false;
      if (end < longer.#offset) return true;
      shorter.#setHead(longer.#head);
    }
    const inChunks = end - this.#offset;
    for (let index = 0; index << bits < inChunks; index++) {
      const mine = this.#chunks[index]!;
      const theirs = other.#chunks[index]!;
      if (mine === theirs) continue;
      const count = Math.min(chunkSize, inChunks - (index << bits));
      for (let i = 0; i < count; i++) if (!equal(mine.items[i]!, theirs.items[i]!)) return false;
      if (count === chunkSize) this.#chunks[index] = theirs;
    }
    return true;
  }

  /** Returns the longest runs of equal elements from `from` up to, but without, `to`. */
  runs(from: number, to: number): Run[] {
    const runs = this.#head.runs(from, Math.min(to, this.#offset));
    for (let start = Math.max(from, this.#offset), end = start + 1; start < to; start = end++) {
      const value = this.at(start);
      while (end < to && this.at(end) === value) end++;
      addRun(runs, end - start, value);
    }
    return runs;
  }

  slice(from: number, to: number): Value[] {
    const result: Value[] = [];
    for (let i = from; i < to; i++) result.push(this.at(i));
    return result;
  }
}

const powers = Array.from({ length: chunkSize }, (_, index) => power(index));
const wholePower = power(chunkSize);
