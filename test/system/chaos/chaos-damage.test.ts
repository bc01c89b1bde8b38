/**
 * No flushed data is lost after an admin has damaged files (row D2). These are fixed seeds of the search that
 * `npm run chaos -- --damage` runs for longer.
 */

import { readFileSync } from "node:fs";
import { afterAll, describe, expect, test } from "vitest";
import { excuses } from "../../chaos/damage-excuses.ts";
import { basicPlan, type Outage, type Role, type Setup, type Step, stepText } from "../../chaos/damage-plan.ts";
import { DamageSearch } from "../../chaos/damage-search.ts";
import { missingForSite } from "../../chaos/damage-site.ts";
import { DataLedger, type MarkedFile } from "../../chaos/data-ledger.ts";

/**
 * Each of these loses data in release 0.5.0, by the steps that are named. If a change of the plans gives a seed other
 * steps, take another seed that has them, and check that it fails with BLIXARD_UNDER_TEST set to that release.
 */
const sequences = [
  { seed: 4439, steps: "resize root; start; force off; admin: roll back all data directories (owner); resize root" },
  { seed: 675, steps: "stop; admin: enlarge (owner); resize root" },
  { seed: 556, steps: "stop; admin: delete (owner); restore a snapshot" },
  { seed: 167, steps: "stop; admin: delete (owner); restore in place" },
  { seed: 127, steps: "stop; admin: roll back the pool (owner); give up the replica" },
  { seed: 830, steps: "stop; admin: copy over (replica); fail over" },
];

const command = (name: "start" | "stop"): Step => ({ kind: "command", name, choice: 0 });
const copyOver = (role: Role, outage: Outage): Step => ({ kind: "damage", harm: "copy over", role, choice: 1, outage });

/** Each of these loses data in release 0.6.0. */
const copiesInPlace: readonly { title: string; setup: Partial<Setup>; damage: readonly Step[] }[] = [
  { title: "after end-vms", setup: { isPinned: true }, damage: [copyOver("owner", "after end-vms")] },
  { title: "after a reboot", setup: { isPinned: true }, damage: [copyOver("owner", "after a reboot")] },
  { title: "in a rescue system", setup: { isPinned: true }, damage: [copyOver("owner", "while its machine is off")] },
  {
    title: "over an excluded replica",
    setup: { isOnFirst: true },
    damage: [copyOver("replica", "with its daemon stopped")],
  },
  {
    title: "while the replica is behind a link",
    setup: {},
    damage: [
      command("stop"),
      { kind: "damage", harm: "move and link", role: "replica", choice: 1 },
      { kind: "damage", harm: "copy over", role: "owner", choice: 1 },
    ],
  },
];

describe.skipIf(missingForSite() !== null)("the search for lost data", () => {
  const search = new DamageSearch(() => undefined);
  afterAll(() => search.close());

  test.for(sequences)("finds no loss with seed $seed: $steps", async ({ seed, steps }) => {
    expect(basicPlan(seed).steps.map(stepText).join("; ")).toContain(steps);
    const { problem, loss, boots } = await search.play(seed, basicPlan(seed));
    expect(problem).toBeNull();
    // None of these cases has an excuse.
    expect(loss).toBeNull();
    expect(boots).toBeGreaterThan(0);
  });

  test.for(copiesInPlace)("finds no loss if a file is copied in place $title", async ({ setup, damage }) => {
    const usual = { workers: 2, replicas: 2, isInPool: true, hasDataDisk: false };
    const steps = [command("stop"), { kind: "save" } as const, command("start"), ...damage, command("start")];
    const { problem, loss } = await search.play(0, { setup: { ...usual, ...setup }, steps });
    expect([problem, loss]).toEqual([null, null]);
  });
});

test("the manual lists each case that the search excuses", () => {
  const manual = readFileSync(new URL("../../../docs/reference/damage.md", import.meta.url), "utf8");
  const [, section = ""] = manual.replaceAll(/\s+/g, " ").split("## What is not noticed");
  expect(excuses.map(({ listed }) => listed).filter((listed) => !section.includes(listed))).toEqual([]);
});

describe("the law", () => {
  const file = (rounds: Record<string, number>, kind: MarkedFile["kind"] = "disk"): MarkedFile => {
    const marks = Object.entries(rounds).map(([boot, round]) => ({ boot, round, disk: 0, area: 0 }));
    return { path: "disk.raw", worker: "n1", kind, marks };
  };
  const older = file({ monday: 5 });
  const newer = file({ monday: 5, tuesday: 9 });
  const ledgerOf = (...files: MarkedFile[]): DataLedger => {
    const ledger = new DataLedger();
    ledger.record(files);
    return ledger;
  };

  test("asks for each write but the last, which may not have been flushed", () => {
    const ledger = ledgerOf(newer);
    expect(ledger.missingIn([file({ monday: 5, tuesday: 8 })])).toEqual([]);
    expect(ledger.missingIn([file({ monday: 5, tuesday: 7 })])).toMatchObject([{ boot: "tuesday", round: 8 }]);
  });

  test("asks for both versions after a VM has continued with an older disk", () => {
    const other = file({ monday: 5, wednesday: 3 });
    expect(ledgerOf(newer, other).missingIn([other])).toMatchObject([{ boot: "tuesday" }]);
  });

  test("asks for what the admin has left in a copy, and again for what the admin puts back", () => {
    const ledger = ledgerOf(newer);
    ledger.acceptDamage([older, { ...newer, kind: "other" }]);
    expect(ledger.missingIn([])).toMatchObject([{ boot: "monday" }]);
    ledger.acceptDamage([newer]);
    expect(ledger.missingIn([older])).toMatchObject([{ boot: "tuesday" }]);
  });

  test("never asks again for what a command has discarded", () => {
    const ledger = ledgerOf(newer);
    ledger.discard([older]);
    ledger.record([newer]);
    ledger.acceptDamage([newer]);
    expect(ledger.missingIn([])).toMatchObject([{ boot: "monday" }]);
  });
});
