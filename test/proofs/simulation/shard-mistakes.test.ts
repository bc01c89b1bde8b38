/** The simulation of shards finds each planted mistake (row G3). */

import { readdirSync } from "node:fs";
import { expect, test } from "vitest";
import type * as Simulator from "../../../src/sim/simulate-shards.ts";
import { bundled } from "./planted-sources.ts";
import { listingMistakes, mistakeRun, shardMistakes } from "./shard-mistakes.ts";

/** The known seed is the first. After a change of the code, a later one may be needed. */
const mostSeeds = 30;

test("each file that daemon and simulator share for shards has a mistake", () => {
  const files = readdirSync(new URL("../../../src/core/loops/shards", import.meta.url)).map(
    (name) => `core/loops/shards/${name}`,
  );
  expect(Object.values({ ...shardMistakes, ...listingMistakes }).map(({ file }) => file)).toEqual(
    expect.arrayContaining(files),
  );
});

test.each(Object.entries(shardMistakes))(
  "%s",
  async (name, mistake) => {
    const { simulateShards } = await bundled<typeof Simulator>("src/sim/simulate-shards.ts", mistake);
    const options = { ...mistakeRun, ...mistake };
    let problem: string | undefined;
    let { seed } = options;
    for (; problem === undefined && seed < options.seed + mostSeeds; seed += 1)
      [problem] = simulateShards({ ...options, seed }).problems;
    if (seed > options.seed + 1) console.log(`"${name}" shows first with seed ${seed - 1}`);
    expect(problem).toMatch(new RegExp(`ms: (${mistake.caughtBy.join("|")}):`));
  },
  900_000,
);
