/**
 * All ordered pairs of operations on one VM, with a death of the daemon at each step (row W17). CI plays every pair
 * without a death and with one; `BLIXARD_PAIR_SEEDS=all` plays each death, which takes some minutes.
 */

import { expect, test } from "vitest";
import {
  jobVerdict,
  type JobKind,
  type JobTable,
  jobTable,
  type Verdict,
  type WantedKind,
  wantedKinds,
} from "../../../src/core/worker/vms/job-table.ts";
import { operations, type Pair, playPair } from "./job-pairs.ts";

const isComplete = process.env["BLIXARD_PAIR_SEEDS"] === "all";

function pairsOf(first: Pair["first"], second: Pair["second"]): readonly Pair[] {
  const moments = [
    ["stopped", 5],
    ["stopped", 25],
    ["running", 5],
    ["running", 85],
    ["running", 105],
    ["crashing", 2],
  ] as const;
  return moments.map(([state, gapMs]) => ({ first, second, state, gapMs }));
}

test.each(operations)("%s is followed by each operation, and the daemon dies", { timeout: 600_000 }, (first) => {
  const problems: string[] = [];
  const play = (pair: Pair): number => {
    const played = playPair(pair);
    problems.push(...played.problems.map((problem) => `${JSON.stringify(pair)}: ${problem}`));
    return played.steps;
  };
  for (const [index, pair] of operations.flatMap((second) => pairsOf(first, second)).entries()) {
    const steps = Array.from({ length: play(pair) }, (_, at) => at);
    for (const deathAt of isComplete ? steps : [index % steps.length]) play({ ...pair, deathAt });
  }
  expect(problems).toEqual([]);
});

function planted(running: JobKind, wanted: WantedKind, verdict: Verdict): JobTable {
  const row = jobTable[running].map((right, at) => (wantedKinds[at] === wanted ? verdict : right));
  return { ...jobTable, [running]: row };
}

/** No client can request `adopt` or `run`, so the test begins these pairs with a harmless operation. */
const causes: Partial<Record<JobKind, readonly Pair["first"][]>> = { adopt: ["console"], run: ["console"] };

function isFound(running: JobKind, wanted: WantedKind, verdict: Verdict): boolean {
  const table = planted(running, wanted, verdict);
  const pairs = (causes[running] ?? [running as WantedKind]).flatMap((first) => pairsOf(first, wanted));
  const deaths = running === "adopt" ? [0, 1, 2, 3, 4] : [];
  return pairs.some((pair) =>
    [pair, ...deaths.map((deathAt) => ({ ...pair, deathAt }))].some((one) => playPair(one, table).problems.length > 0),
  );
}

test(
  "a cell that lets a job run wrongly is found, unless something else excludes the pair",
  { timeout: 300_000 },
  () => {
    const strict = (Object.keys(jobTable) as JobKind[]).flatMap((running) =>
      wantedKinds.filter((wanted) => jobVerdict(running, wanted) !== "run").map((wanted) => [running, wanted] as const),
    );
    const missed = strict.filter(([running, wanted]) => !isFound(running, wanted, "run")).map((cell) => cell.join(" "));
    // The worker starts nothing before the adoption, and runs one start or deletion of a VM at a time (`work.ts`).
    // It ends the guest before it starts or deletes the VM, and the log admits one migration, of a VM that has started.
    expect(missed).toEqual([
      "adopt start",
      "adopt delete",
      "adopt move",
      "run start",
      "run delete",
      "start start",
      "start delete",
      "start move",
      "delete start",
      "delete delete",
      "move move",
    ]);
  },
);

test.each([
  ["backup", "start", "wait"],
  ["read", "delete", "wait"],
  ["snapshot", "delete", "wait"],
  ["snapshot", "shutdown", "wait"],
  ["backup", "shutdown", "refuse"],
  ["fetch", "snapshot", "refuse"],
  ["fetch", "restore", "refuse"],
  ["run", "backup", "wait"],
  ["run", "resize", "wait"],
] as const)("a table in which %s lets %s %s is found", (running, wanted, verdict) => {
  expect(isFound(running, wanted, verdict)).toBe(true);
});
