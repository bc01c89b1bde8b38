/** Random runs of a VM in Ceph never have two writers, and the checks find each planted mistake (row D7). */

import { expect, test } from "vitest";
import { invariantTable } from "../../../src/checker/verify/invariant-table.ts";
import { filesOf, invariantBrokenBy } from "../verify/changed-run.ts";
import { cephMistakes } from "./ceph-mistakes.ts";
import { cephBySeed } from "./ceph-runs.ts";
import { shortEntryBySeed } from "./ceph-short-entry.ts";
import { bundled } from "./planted-sources.ts";
import { expectValidResult } from "./valid-result.ts";

const timeout = 900_000;
const shortMs = 8_000;
/** After a change of the code, a later seed than the known one may be needed. */
const mostSeeds = 300;

test("runs with failovers, recoveries and deletions are valid", { timeout }, async () => {
  const runs = [1, 2, 3, 4, 5, 6].map((seed) => cephBySeed(seed));
  for (const { result } of runs) await expectValidResult(result);
  expect(runs.some(({ counts }) => counts.failovers > 0)).toBe(true);
});

test.each([
  ["waits for its end", 1],
  ["renews it, if its key may", 2],
])("after an admin's short entry of the blocklist, the next owner %s", { timeout }, async (_what, seed) => {
  await expectValidResult(shortEntryBySeed(seed).result);
});

test.each(Object.entries(cephMistakes))("%s", { timeout }, async (title, mistake) => {
  const [file, right] =
    mistake.needsShortEntry === true ? ["ceph-short-entry", shortEntryBySeed] : ["ceph-runs", cephBySeed];
  const planted = await bundled<Record<string, typeof right>>(`test/proofs/simulation/${file}.ts`, mistake);
  const showsInTrace = mistake.caughtBy.some((check) => invariantTable.has(check));
  const expected = new RegExp(mistake.caughtBy.join("|"));
  for (let seed = mistake.seed; seed < mistake.seed + mostSeeds; seed++) {
    const { result } = planted[right.name]!(seed, shortMs);
    if (!expected.test(showsInTrace ? await invariantBrokenBy(filesOf(result)) : result.problems.join())) continue;
    if (seed > mistake.seed) console.log(`"${title}" shows first with seed ${seed}`);
    // The same run is valid without the mistake.
    return await expectValidResult(right(seed, shortMs).result);
  }
  expect.fail("no seed shows the mistake");
});
