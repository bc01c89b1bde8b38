import type { Fingerprint } from "./fingerprint.ts";

/** Number of slots in one cache line of the processor. */
const bucket = 8;
const bytesPerSlot = 8;

/**
 * Slots of each part of the memory. Small models use only the first part, which fits into the caches better; the
 * largest models may have 75 million states.
 */
const partSizes: readonly number[] = [1 << 20, 1 << 23, 1 << 26];

/**
 * Allocates memory for about `most` states of `SharedStates`. The operating system provides only the pages that are
 * used.
 */
export function memoryForStates(most: number): readonly SharedArrayBuffer[] {
  const parts = partSizes.filter((_, index) => index === 0 || partSizes[index - 1]! / 2 < most);
  return parts.map((slots) => new SharedArrayBuffer(slots * bytesPerSlot));
}

/** Returns the number of states that this memory can certainly hold. */
export function capacityOf(memory: readonly SharedArrayBuffer[]): number {
  return (memory.at(-1)!.byteLength / bytesPerSlot) * 0.75;
}

/**
 * A hash table of fingerprints in memory that several threads share. The thread that first inserts a fingerprint owns
 * the state.
 *
 * A slot has two words: a thread claims it by an atomic exchange of the first word and then writes the second. A
 * fingerprint belongs to one bucket of the first part. If that is full, it goes to one bucket of the next part; in the
 * last part, it may be anywhere after its bucket. Slots are never freed, so all threads search the same slots in the
 * same order.
 */
export class SharedStates {
  readonly #parts: readonly Int32Array[];

  constructor(memory: readonly SharedArrayBuffer[]) {
    this.#parts = memory.map((part) => new Int32Array(part));
  }

  has(print: Fingerprint): boolean {
    return this.#find(print, false) === "there";
  }

  /** Inserts the fingerprint. Returns whether it is new. Throws `RangeError` if the memory is full. */
  add(print: Fingerprint): boolean {
    const found = this.#find(print, true);
    if (found === "full") throw new RangeError("there is no memory for more states");
    return found === "free";
  }

  /** Searches for `print`. With `claim`, inserts it into the first free slot. */
  #find({ first, second }: Fingerprint, claim: boolean): "there" | "free" | "full" {
    const parts = this.#parts;
    for (let part = 0; part < parts.length; part++) {
      const words = parts[part]!;
      const mask = words.length / 2 - 1;
      const start = second & mask & ~(bucket - 1);
      const most = part === parts.length - 1 ? mask + 1 : bucket;
      for (let tried = 0; tried < most; tried++) {
        const word = ((start + tried) & mask) * 2;
        let stored = Atomics.load(words, word);
        if (stored === 0) {
          if (claim) stored = Atomics.compareExchange(words, word, 0, first);
          if (stored === 0) {
            if (claim) Atomics.store(words, word + 1, second);
            return "free";
          }
        }
        if (stored === first && secondAt(words, word) === second) return "there";
      }
    }
    return "full";
  }
}

/** Waits until the owner of the slot has written the second word. */
function secondAt(words: Int32Array, word: number): number {
  for (;;) {
    const second = Atomics.load(words, word + 1);
    if (second !== 0) return second;
  }
}
