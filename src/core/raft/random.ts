/** Random number generator (mulberry32). The same seed gives the same sequence. */
export interface Random {
  /** Returns a number in [0, 1). */
  next(): number;
}

/** Creates a generator. `seed` is an integer, of which only the lowest 32 bits count. */
export function seededRandom(seed: number): Random {
  let state = seed >>> 0;
  return {
    next() {
      state = (state + 0x6d2b79f5) >>> 0;
      let mixed = Math.imul(state ^ (state >>> 15), state | 1);
      mixed ^= mixed + Math.imul(mixed ^ (mixed >>> 7), mixed | 61);
      return ((mixed ^ (mixed >>> 14)) >>> 0) / 0x1_0000_0000;
    },
  };
}
