/** A range counts as a hole only if it has no data. */

import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { open } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fc, test as property } from "@fast-check/vitest";
import { afterAll, afterEach, describe, expect, test, vi } from "vitest";
import { commonHoles, type FoundHoles, holesOfFile } from "../../../../src/base/os/holes.ts";

const mib = 2 ** 20;
const scratch = mkdtempSync(join(tmpdir(), "blixard-holes-"));
afterAll(() => rmSync(scratch, { recursive: true }));
afterEach(() => void vi.unstubAllEnvs());

/** Returns the MiB of a sparse file that must be read, if it has one byte at each of these positions. */
async function mibsToRead(sizeMib: number, positions: readonly number[]): Promise<readonly number[]> {
  const file = await open(join(scratch, "disk"), "w+");
  try {
    await file.truncate(sizeMib * mib);
    for (const position of positions) await file.write("x", position);
    const holes = holesOfFile(() => file);
    const found: number[] = [];
    for (let chunkIndex = 0; chunkIndex < sizeMib; chunkIndex += 1)
      if (!(await holes.cover(chunkIndex * mib, mib))) found.push(chunkIndex);
    return found;
  } finally {
    await file.close();
  }
}

describe.skipIf(spawnSync("perl", ["-e", "1"]).status !== 0)("with Perl, which finds the holes", () => {
  const position = fc.tuple(fc.nat(8_191), fc.oneof(fc.constantFrom(0, mib - 1), fc.nat(mib - 1)));

  property.prop([fc.array(position, { maxLength: 20 })], { seed: 1, numRuns: 20 })(
    "exactly the data is read",
    async (written) => {
      const positions = written.map(([chunkIndex, offset]) => chunkIndex * mib + offset);
      const chunkIndexes = [...new Set(written.map(([chunkIndex]) => chunkIndex))].sort((one, other) => one - other);
      expect(await mibsToRead(8_192, positions)).toEqual(chunkIndexes);
    },
  );

  test("also if there are more holes than one search returns", async () => {
    const chunkIndexes = Array.from({ length: 2_500 }, (_, count) => count * 2);
    const positions = chunkIndexes.map((chunkIndex) => chunkIndex * mib + 5_000);
    expect(await mibsToRead(5_000, positions)).toEqual(chunkIndexes);
  });
});

test("without Perl, everything is read", async () => {
  vi.stubEnv("PATH", scratch);
  expect(await mibsToRead(200, [5])).toHaveLength(200);
});

const found = fc.uniqueArray(fc.nat(40)).map((bounds): FoundHoles => {
  const sorted = bounds.toSorted((one, other) => one - other);
  const holes = sorted.flatMap((end, at) => (at % 2 === 1 ? [[sorted[at - 1]!, end] as const] : []));
  return { holes, until: sorted.at(-1) ?? 0 };
});

property.prop([found, found], { seed: 1 })("common holes are those of both", (one, other) => {
  const bytesOf = ({ holes }: FoundHoles): readonly number[] =>
    holes.flatMap(([start, end]) => Array.from({ length: end - start }, (_, at) => start + at));
  expect(bytesOf(commonHoles(one, other))).toEqual(bytesOf(one).filter((byte) => bytesOf(other).includes(byte)));
});
