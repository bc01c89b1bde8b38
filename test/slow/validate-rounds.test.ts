/** A healthy cluster passes `cluster validate` ten times in a row (row O13). BLIXARD_ROUNDS sets another number. */

import { expect } from "vitest";
import { story } from "../system/support/story.ts";
import { expectFailures, reason, subjectsWith, ValidatedMachines } from "../system/support/validated-machines.ts";

const rounds = Number(process.env["BLIXARD_ROUNDS"] ?? 10);
const machines = new ValidatedMachines();
const step = story(`a healthy cluster passes ${rounds} validations`, { skip: reason !== null, stepMs: 3_600_000 });

step("three machines become a cluster", async () => {
  await machines.form();
  await machines.addPool(machines.n2);
});

for (let round = 1; round <= rounds; round += 1) {
  step(`round ${round}`, async () => {
    expectFailures(await machines.validate().ended, []);
    await machines.expectNothingLeft();
  });
}

step("a drained worker passes alone, with one partner in both directions", async () => {
  await machines.n1.json("worker", "drain", "n3", "--monitor");
  const validated = await machines.validate("--worker", "n3").ended;
  const passed = subjectsWith(validated, "passed").filter((subject) => !/^(kvm|clock|traces)/.test(subject));
  const own = [
    ...["boot", "confinement", "firewall", "freeze", "fence", "snapshot", "backup"].map((check) => `${check} n3`),
    "disk n3, pool default",
  ];
  const ofPairs = ["network", "replica", "live-migration", "disk-migration"].flatMap((check) => [
    `${check} n1 → n3`,
    `${check} n3 → n1`,
  ]);
  expect(passed, validated.output).toEqual([...own, ...ofPairs].sort());
  await machines.expectNothingLeft();
});
