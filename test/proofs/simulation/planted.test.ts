/**
 * Tests the checks themselves: each planted bug must be detected by an expected check, and nothing may be detected
 * without one.
 */

import { afterAll, describe, expect, test } from "vitest";
import { plantedBug } from "../../../src/sim/planted/planted-bugs.ts";
import { simulate } from "../../../src/sim/simulate.ts";
import { verdictText } from "../../../src/checker/verify/report/report.ts";
import { verifyResult } from "./valid-result.ts";
import { specialNames } from "./planted-conditions.ts";
import { knownSeeds } from "./planted-known.ts";
import { checksFor, mistakeNames } from "./planted-mistakes.ts";
import { countOf, tableOf } from "./planted-report.ts";
import { Control, quickBounds, search } from "./planted-search.ts";
import type { Search } from "./planted-search.ts";

const known = knownSeeds();
const searches: Search[] = [];
const control = new Control();

afterAll(() => {
  // Every seed that does not show the bug is also repeated without it, which takes time.
  const moved = searches.filter(({ seeds }) => seeds > 1).length;
  const advice =
    moved > 0
      ? `; ${moved} not at the known seed, which takes time: npm run planted -- --quick --record notes others`
      : "";
  process.stdout.write(
    `${tableOf(searches)}\n${control.size} runs with nothing planted\n${countOf(searches)}${advice}\n`,
  );
});

describe("planted bugs are caught", () => {
  for (const name of mistakeNames) {
    test(`${name}: ${checksFor(name).join(", ")}`, { timeout: 300_000 }, async () => {
      const found = await search(name, quickBounds(known[name]), control);
      searches.push(found);
      expect(found.caught?.by ?? found.instead).toSatisfy((by) => checksFor(name).includes(String(by)));
      const { blame } = found.caught!;
      if (blame !== undefined) expect(blame.sentence).toMatch(new RegExp(`\\b${blame.node}\\b`));
    });
  }

  test("the same runs without planted bugs are accepted", { timeout: 1_200_000 }, async () => {
    expect(control.size).toBeGreaterThan(0);
    expect(await control.findings()).toEqual([]);
  });

  test("every planted bug has a known seed, and there are no other seeds", () => {
    expect(Object.keys(known)).toEqual(mistakeNames);
    expect(specialNames.filter((name) => !mistakeNames.includes(name))).toEqual([]);
  });
});

test("a verdict can be printed if a label of its diagram is wider than its column", async () => {
  const verdict = await verifyResult(
    simulate({ seed: 1, nodes: 5, seconds: 10, faults: "swarm", planted: plantedBug("commit-by-half") }),
  );
  expect(verdictText(verdict)).toMatch(/IsQuorum\(Holders\(i, n\), [^]*around it/);
});
