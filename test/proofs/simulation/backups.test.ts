/** The turns and the retention of scheduled backups in the simulator: no kept backup loses a file that it needs. */

import { expect, test } from "vitest";
import { bundled, type SourceMistake } from "./planted-sources.ts";

type Runs = typeof import("./backups.ts");

const entry = "test/proofs/simulation/backups.ts";
const seeds = Array.from({ length: Number(process.env["BLIXARD_BACKUP_SEEDS"] ?? 6) }, (_, at) => at + 1);

test("every VM has its latest backups, whatever happens to the turns", { timeout: 600_000 }, async () => {
  const { runWithBackups } = await bundled<Runs>(entry);
  let taken = 0;
  for (const seed of seeds) {
    const { result, facts } = runWithBackups(seed);
    expect(result.problems, `seed ${seed}`).toEqual([]);
    expect(facts.deleted, `seed ${seed}`).toBeGreaterThan(3);
    taken += facts.taken.size;
  }
  expect(taken).toBeGreaterThan(0);
});

const mistakes: Readonly<Record<string, SourceMistake>> = {
  "the base of a kept backup expires": {
    file: "core/retention/retention.ts",
    right: ".filter((file) => !needed.has(file))",
    wrong: "",
    caughtBy: ["has lost its base"],
  },
  "a base is deleted before the file that builds on it": {
    file: "core/retention/retention.ts",
    right: "other.length - one.length",
    wrong: "one.length - other.length",
    caughtBy: ["has lost its base"],
  },
  "nothing expires": {
    file: "core/retention/retention.ts",
    right: "rule.latest ?? 0",
    wrong: "files.length",
    caughtBy: [" backups$"],
  },
  "every backup gets a turn at once": {
    file: "core/state-machine/decisions/backups/backup-slots.ts",
    right: ".length >= parallel) return false",
    wrong: ".length > parallel) return false",
    caughtBy: ["have a turn"],
  },
  "a worker writes two backups of a schedule at once": {
    file: "core/state-machine/decisions/backups/backup-slots.ts",
    right: " && own.every(({ schedule }) => schedule !== name)",
    wrong: "",
    caughtBy: ["two turns of one schedule"],
  },
  "a good backup is not reported": {
    file: "core/loops/backup-loop.ts",
    right: "if (running.outcome !== null) reports",
    wrong: "if (running.outcome?.failure !== undefined) reports",
    caughtBy: ["without a whole backup"],
  },
};

test.each(Object.entries(mistakes))("the simulator finds that %s", { timeout: 600_000 }, async (_what, mistake) => {
  const { runWithBackups } = await bundled<Runs>(entry, mistake);
  let problem: string | undefined;
  for (const seed of seeds) problem ??= runWithBackups(seed).result.problems[0];
  expect(problem).toMatch(new RegExp(mistake.caughtBy.join("|")));
});
