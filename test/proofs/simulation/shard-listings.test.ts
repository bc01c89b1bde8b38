/** Consistent listings over several shards show whole batches, and do not starve (row G3). */

import { expect, test } from "vitest";
import { checkLinearizability } from "../../../src/checker/verify/history/linearizability.ts";
import type * as Race from "./listing-race.ts";
import { bundled, type SourceMistake } from "./planted-sources.ts";
import { listingMistakes, pagesAsRead } from "./shard-mistakes.ts";

const slowMs = 600_000;
const raceMs = 2_000;
const mostSeeds = 30;
const raceWith = async (mistake?: SourceMistake) =>
  (await bundled<typeof Race>("test/proofs/simulation/listing-race.ts", mistake)).listingRace;

test(
  "under constant batches, every listing is answered and whole",
  async () => {
    const race = await raceWith();
    for (const seed of [1, 2, 3]) {
      const { problems, history, batches, listings, starved } = race(seed, raceMs);
      expect({ problems, starved }, `seed ${seed}`).toEqual({ problems: [], starved: 0 });
      expect(Math.min(batches, listings)).toBeGreaterThan(50);
      expect(checkLinearizability(history)).toMatchObject({ kind: "linearizable" });
    }
  },
  slowMs,
);

test(
  "the check of histories finds half of a batch if pages are merged as they were read",
  async () => {
    const race = await raceWith(pagesAsRead);
    let verdict = checkLinearizability([]);
    for (let seed = 1; verdict.kind === "linearizable" && seed <= mostSeeds; seed += 1)
      verdict = checkLinearizability(race(seed, raceMs).history);
    expect(verdict).toMatchObject({ violation: { culprit: { result: { value: expect.stringContaining(" and ") } } } });
  },
  slowMs,
);

test.each(Object.entries(listingMistakes))(
  "the simulation finds it if %s",
  async (_, mistake) => {
    const race = await raceWith(mistake);
    let problem: string | undefined;
    for (let seed = 1; problem === undefined && seed <= mostSeeds; seed += 1) [problem] = race(seed, raceMs).problems;
    expect(problem).toMatch(new RegExp(`ms: (${mistake.caughtBy.join("|")}):`));
  },
  slowMs,
);
