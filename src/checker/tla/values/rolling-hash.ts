/** The hash of a sequence: that of `s` with `e` appended is `hash(s) * radix + mix(hashOf(e))`, modulo 2^32. */

import { hashOf } from "./equality.ts";
import { mix } from "./hashing.ts";
import type { Value } from "./value-kinds.ts";

export const radix = 0x01000193;

/** `radix ** exponent`, modulo 2^32. */
export function power(exponent: number): number {
  let result = 1;
  let base = radix;
  for (let n = exponent; n > 0; n = Math.floor(n / 2)) {
    if (n % 2 === 1) result = Math.imul(result, base);
    base = Math.imul(base, base);
  }
  return result;
}

/** Returns the hash of a sequence with the hash `before`, after `value` is appended `count` times. */
export function hashAfterRun(before: number, count: number, value: Value): number {
  let hash = before;
  // The hash of 1, 2, 4, … elements, and `radix` to the power of that number.
  let part = mix(hashOf(value));
  let base = radix;
  for (let n = count; n > 0; n = Math.floor(n / 2)) {
    if (n % 2 === 1) hash = (Math.imul(hash, base) + part) | 0;
    part = (Math.imul(part, base) + part) | 0;
    base = Math.imul(base, base);
  }
  return hash;
}
