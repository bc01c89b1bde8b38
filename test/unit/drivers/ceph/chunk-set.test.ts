import { expect, test } from "vitest";
import { Chance } from "../../../../src/sim/world/chance.ts";
import { ChunkSet } from "../../../../src/drivers/ceph/chunk-set.ts";

const mebibyte = 1024 * 1024;
const seeds = Array.from({ length: 50 }, (_, seed) => seed);

function extentsOf(chance: Chance) {
  return Array.from({ length: chance.below(8) }, () => ({
    offset: chance.below(200) * (mebibyte / 2),
    length: 1 + chance.below(4 * mebibyte),
    exists: chance.happens(0.5) ? "true" : "false",
  }));
}

test("the output of `rbd diff` gives each chunk that an extent touches, and all others are holes", async () => {
  for (const seed of seeds) {
    const extents = extentsOf(new Chance(seed));
    const set = (await ChunkSet.ofDiff(`${JSON.stringify(extents)}\n`))!;
    const chunkIndexes = Array.from({ length: 120 }, (_, chunkIndex) => chunkIndex);
    const touched = chunkIndexes.filter((chunkIndex) =>
      extents.some(
        ({ offset, length }) => offset < (chunkIndex + 1) * mebibyte && offset + length > chunkIndex * mebibyte,
      ),
    );
    const holes = set.holes();
    for (const chunkIndex of chunkIndexes) {
      const found = [set.has(chunkIndex), !(await holes.cover(chunkIndex * mebibyte, mebibyte)), set.next(chunkIndex)];
      const has = touched.includes(chunkIndex);
      expect(found, `seed ${seed}`).toEqual([has, has, touched.find((one) => one >= chunkIndex) ?? Infinity]);
    }
    expect(set.size).toBe(touched.length);
  }
});

test("an output that is cut off or has another form is no list, so that no data counts as a hole", async () => {
  for (const seed of seeds) {
    const chance = new Chance(seed);
    const text = JSON.stringify(extentsOf(chance));
    expect(await ChunkSet.ofDiff(text.slice(0, chance.below(text.length))), `seed ${seed}`).toBeNull();
  }
  expect(await ChunkSet.ofDiff('[{"offset":0,"length":1,"exists":"true"},{"start":9}]')).toBeNull();
});
