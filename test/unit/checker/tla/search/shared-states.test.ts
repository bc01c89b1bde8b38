import { expect, test } from "vitest";
import { memoryForStates, capacityOf, SharedStates } from "../../../../../src/checker/tla/search/shared-states.ts";

const bytesPerSlot = 8;

/** Returns fingerprints that belong to only a few buckets. */
function print(n: number): { first: number; second: number } {
  return { first: n + 1, second: (n % 3) + 1 };
}

test("two threads add each fingerprint once, also if a bucket is full and the next part of the memory is used", () => {
  const memory = [16, 64, 1024].map((slots) => new SharedArrayBuffer(slots * bytesPerSlot));
  const one = new SharedStates(memory);
  const other = new SharedStates(memory);
  for (let n = 0; n < 1000; n++) {
    expect(one.has(print(n))).toBe(false);
    expect((n % 2 === 0 ? one : other).add(print(n))).toBe(true);
    expect((n % 2 === 0 ? other : one).add(print(n))).toBe(false);
  }
  for (let n = 0; n < 1000; n++) expect(other.has(print(n))).toBe(true);
  expect(one.has(print(1000))).toBe(false);
  // The first half is equal, the second one differs.
  expect(one.has({ first: 1, second: 2 })).toBe(false);
});

test("adding a state to a full table is an error", () => {
  const states = new SharedStates([new SharedArrayBuffer(8 * bytesPerSlot), new SharedArrayBuffer(16 * bytesPerSlot)]);
  for (let n = 0; n < 24; n++) expect(states.add(print(n))).toBe(true);
  expect(() => states.add(print(24))).toThrow(RangeError);
  expect(states.has(print(24))).toBe(false);
});

test("the allocated memory depends on the expected number of states", () => {
  expect(memoryForStates(1000)).toHaveLength(1);
  expect(memoryForStates(Number.POSITIVE_INFINITY).length).toBeGreaterThan(1);
  for (const most of [1, 500_000, 5_000_000])
    expect(capacityOf(memoryForStates(most))).toBeGreaterThanOrEqual(Math.min(most, 700_000));
});
