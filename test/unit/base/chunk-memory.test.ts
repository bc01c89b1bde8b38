/** Memory for chunks of disks is used again only after its only user has returned it. */

import { expect, test } from "vitest";
import { freeMemory, keepMemory, returnMemory, takeMemory } from "../../../src/base/chunk-memory.ts";

const mib = 2 ** 20;

test("returned memory is used again, and only once", () => {
  const first = takeMemory(mib);
  expect(first.length).toBe(mib);
  expect(takeMemory(mib).buffer).not.toBe(first.buffer);
  // A message is returned by a part of it.
  returnMemory(first.subarray(100));
  returnMemory(first);
  expect([takeMemory(mib - 1).buffer === first.buffer, takeMemory(mib).buffer === first.buffer]).toEqual([true, false]);
});

test("memory that several users share is not used again, nor is that of others", () => {
  const shared = takeMemory(mib);
  keepMemory(shared);
  returnMemory(shared);
  const small = takeMemory(100);
  const foreign = Buffer.alloc(mib);
  for (const other of [small, foreign]) returnMemory(other);
  expect([shared.buffer, small.buffer, foreign.buffer]).not.toContain(takeMemory(mib).buffer);
});

test("a buffer is freed with all its views, but a small one leaves the pool of Node.js alone", () => {
  const large = Buffer.allocUnsafe(mib);
  freeMemory(large.subarray(0, 10));
  expect(large.length).toBe(0);
  const [small, neighbour] = [Buffer.from("small"), Buffer.from("neighbour")];
  freeMemory(small);
  expect(neighbour.toString()).toBe("neighbour");
});
