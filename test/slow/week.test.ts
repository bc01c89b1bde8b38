/**
 * A week of a small site (row X2): VMs that have every feature at once go through every command, and through reboots,
 * a partition, a power cut and the death of a machine. `week/inspection.ts` says what must hold after each step.
 * The daemons have default settings. `week/conditions.ts` can make the machine busy or the disks slow.
 */

import { afterAll, expect } from "vitest";
import { registry } from "../../src/cli/program/registry.ts";
import { missingProgram } from "../optional-programs.ts";
import { missingForCeph } from "../system/support/ceph.ts";
import { missingForQemu } from "../system/support/qemu-here.ts";
import { useRun } from "../system/support/run.ts";
import { missingForSmallMachines } from "../system/support/small-machine.ts";
import { story } from "../system/support/story.ts";
import { cephWork } from "./week/ceph-work.ts";
import { audit, deleteEverything } from "./week/closing.ts";
import { clusterWork } from "./week/cluster-work.ts";
import { leastStretch, weekKind } from "./week/conditions.ts";
import { failures } from "./week/failures.ts";
import { founding } from "./week/founding.ts";
import { missingForShares } from "./week/guests.ts";
import { Inspection } from "./week/inspection.ts";
import { Site } from "./week/site.ts";
import { teamWork } from "./week/team-work.ts";
import { vmWork } from "./week/vm-work.ts";
import { idsNotInWeek } from "../command-rows.ts";

const reason =
  missingForQemu("qemu-nbd") ??
  missingProgram("ip", "nft", "busybox") ??
  (weekKind === "slow-disks" ? missingProgram("gcc") : null) ??
  missingForShares() ??
  missingForSmallMachines();
if (reason !== null) process.stdout.write(`no week is lived: ${reason}\n`);
const lacksCeph = reason === null && missingForCeph() !== null;
if (lacksCeph) process.stdout.write("the week has no VM in Ceph\n");

const run = useRun();
let site: Site;
let inspection: Inspection;

afterAll(() => site?.end());

const step = story("VMs with every feature live through a week", {
  skip: reason !== null,
  stepMs: 3_600_000 * leastStretch,
});

step("the machines are cabled", () => {
  site = new Site(run.directory);
  inspection = new Inspection(site);
});

for (const one of [...founding, ...teamWork, ...vmWork, ...cephWork, ...clusterWork, ...failures])
  step.skipIf(lacksCeph && cephWork.includes(one))(one.name, async () => {
    site.conditions.beginStep();
    await one.run(site, inspection);
    await inspection.after(one);
  });

step("everything is deleted, and leaves nothing behind", () => {
  site.conditions.beginStep();
  return deleteEverything(site);
});
step("the traces of the whole week are accepted", () => {
  site.conditions.beginStep();
  return audit(site);
});

step("BLIXARD_BUSY_STEPS has named a step", () => expect(site.conditions.hasApplied).toBe(true));

step.skipIf(lacksCeph)("every command has succeeded", () => {
  expect(
    Object.keys(registry)
      .filter((id) => !site.given.has(id))
      .sort(),
  ).toEqual([...idsNotInWeek].sort());
});
